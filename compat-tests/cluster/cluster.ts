import { equal, match, ok } from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { check, print } from '../runner/check.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import { startCluster } from '../servers/cluster.ts'
import { until } from '../servers/until.ts'
import { failOver } from './failover.ts'
import { type Tool, Tools } from './tools.ts'

// Tests a cluster of three nodes with Kafka's admin tools, and with clients while nodes are killed.

print({ client: 'clusters: Kafka tools, kafkajs, Java client', version: kafkaVersion })
const cluster = await startCluster({
  'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector',
})
const tools = new Tools(cluster.address)
const [PLAN, TOPICS] = [join(cluster.folder, 'plan.json'), join(cluster.folder, 'topics.json')]

async function createTopic(topic: string, partitions: number, replicas: number): Promise<void> {
  const size = ['--partitions', String(partitions), '--replication-factor', String(replicas)]
  match(await tools.call('kafka-topics', '--create', '--topic', topic, ...size), /Created topic/)
}

/**
 * Returns the output of the tool once it matches `expected`. The tool asks any node, and nodes
 * learn of a change at different times.
 */
function shown(expected: RegExp, tool: Tool, ...parameters: string[]): Promise<string> {
  return until(`${tool} ${parameters.join(' ')} shows ${expected}`, async () => {
    const { code, printed } = await tools.run(tool, ...parameters)
    return code === 0 && expected.test(printed) && printed
  })
}

/** Returns leader, replicas and in-sync replicas of each partition. */
async function partitionsOf(topic: string) {
  const described = await shown(/Leader: /, 'kafka-topics', '--describe', '--topic', topic)
  const lines = described.matchAll(/Leader: (\S+)\s+Replicas: (\S+)\s+Isr: (\S*)/g)
  return [...lines].map(([, leader = '', replicas = '', inSync = '']) => ({
    leader,
    replicas,
    inSync: inSync.split(',').sort().join(','),
  }))
}

try {
  await check('metadata', 'kafka-metadata-quorum describes the quorum', async () => {
    const status = await tools.call('kafka-metadata-quorum', 'describe', '--status')
    match(status, /LeaderId:\s+[123]\n/)
    match(status, /CurrentVoters:.*"id": 1.*"id": 2.*"id": 3/)
    match(status, /CurrentObservers:\s+\[\]/)
    const table = await tools.call('kafka-metadata-quorum', 'describe', '--replication')
    equal(table.match(/\sLeader\s/g)?.length, 1)
    equal(table.match(/\sFollower\s/g)?.length, 2)
  })

  await check('metadata', 'kafka-cluster and kafka-features show all nodes', async () => {
    for (const { id, process } of cluster.nodes) {
      const port = process.address.split(':')[1]
      const line = new RegExp(`${id}\\s+127.0.0.1\\s+${port}\\s+rack-${id}`)
      await shown(line, 'kafka-cluster', 'list-endpoints')
    }
    const features = await tools.call('kafka-features', 'describe')
    match(features, /metadata\.version\s.*FinalizedVersionLevel: 4\./)
  })

  await check('admin', 'kafka-topics distributes replicas, kafka-log-dirs lists them', async () => {
    await createTopic('spread', 3, 3)
    for (const { replicas } of await partitionsOf('spread')) {
      equal(replicas.split(',').sort().join(','), '1,2,3')
    }
    await until('each node has its three replicas', async () => {
      const printed = await tools.call('kafka-log-dirs', '--describe', '--topic-list', 'spread')
      return printed.match(/"partition":"spread-\d"/g)?.length === 9
    })
  })

  await check('admin', 'kafka-configs changes the settings of one broker or of all', async () => {
    const [one, all] = [['--entity-name', '2'], ['--entity-default']]
    for (const [which, rate] of [
      [one, '1000'],
      [all, '2000'],
    ] as const) {
      const entity = ['--entity-type', 'brokers', ...which]
      const key = 'leader.replication.throttled.rate'
      await tools.call('kafka-configs', '--alter', ...entity, '--add-config', `${key}=${rate}`)
      const setting = new RegExp(`${key.replaceAll('.', '\\.')}=${rate}`)
      await shown(setting, 'kafka-configs', '--describe', ...entity)
      await tools.call('kafka-configs', '--alter', ...entity, '--delete-config', key)
    }
  })

  await check('admin', 'kafka-reassign-partitions moves replicas under a throttle', async () => {
    await createTopic('moving', 2, 2)
    writeFileSync(TOPICS, JSON.stringify({ version: 1, topics: [{ topic: 'moving' }] }))
    const generate = ['--generate', '--topics-to-move-json-file', TOPICS, '--broker-list', '1,3']
    await shown(/Proposed partition reass/, 'kafka-reassign-partitions', ...generate)
    const partitions = [0, 1].map((partition) => ({ topic: 'moving', partition, replicas: [3, 1] }))
    writeFileSync(PLAN, JSON.stringify({ version: 1, partitions }))
    const plan = ['--reassignment-json-file', PLAN]
    const started = await tools.call(
      'kafka-reassign-partitions',
      ...['--execute', ...plan, '--throttle', '50000000'],
    )
    match(started, /throttle limit was set to 50000000 B\/s[\s\S]*Successfully started/)
    await until('both have moved', async () => {
      const verified = await tools.call('kafka-reassign-partitions', '--verify', ...plan)
      return verified.match(/is completed/g)?.length === 2 && /Clearing topic-level/.test(verified)
    })
    await until('the replicas are where they were sent', async () =>
      (await partitionsOf('moving')).every(
        ({ replicas, inSync }) => `${replicas} ${inSync}` === '3,1 1,3',
      ),
    )
    match(await tools.call('kafka-reassign-partitions', '--list'), /No partition reassignments/)
  })

  await check('restart', 'no record is lost or duplicated while nodes die', async () => {
    await createTopic('of-kafkajs', 3, 3)
    await createTopic('of-java', 3, 3)
    const deaths = cluster.nodes.map(({ id, process }) => ({
      what: `node ${id} is dead`,
      begin: () => process.kill(),
      end: () => process.start(),
    }))
    const followers = await failOver(cluster.address, ['of-kafkajs', 'of-java'], deaths)
    ok(followers > 0, 'the consumer has read nothing from the follower in its rack')
  })

  await check('admin', 'kafka-leader-election restores the preferred leaders', async () => {
    await until('all are in sync', async () =>
      (await partitionsOf('spread')).every(({ inSync }) => inSync === '1,2,3'),
    )
    const troubled = ['--describe', '--under-replicated-partitions']
    await until('nothing lacks replicas', async () => {
      return (await tools.call('kafka-topics', ...troubled)).trim() === ''
    })
    const all = ['--election-type', 'preferred', '--all-topic-partitions']
    await tools.call('kafka-leader-election', ...all)
    await until('the first replicas lead', async () =>
      (await partitionsOf('spread')).every(
        ({ leader, replicas }) => leader === replicas.split(',')[0],
      ),
    )
  })
} finally {
  tools.end()
  await cluster.dispose()
}
process.exit()
