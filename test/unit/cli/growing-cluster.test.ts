import { Kafka, logLevel } from 'kafkajs'
import { expect, it } from 'vitest'
import type { Broker } from '../../../src/broker/broker.ts'
import { clusterFamilies } from '../../../src/broker/metrics/cluster-families.ts'
import { MemoryDisk } from '../../../src/env/memory/memory-disk.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { SimLogger } from '../../sim/logger.ts'
import { freePort, startNode } from '../../start-node.ts'
import { tool } from './tools/tool-run.ts'

const OFFSETS = '__consumer_offsets'
const ACLS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}

/** Starts a cluster whose controller, node 9, is no broker and has no settings for topics. */
async function newCluster(ofController = {}) {
  const quorum = `${HOST}:${await freePort()}`
  const voters = { 'controller.quorum.voters': `9@${quorum}` }
  const listeners = `CONTROLLER://${quorum}`
  const controller = await startNode({
    'node.id': '9',
    'process.roles': 'controller',
    listeners,
    ...voters,
    ...ofController,
  })
  const brokers: Broker[] = []
  const disks = Array.from({ length: 4 }, () => new MemoryDisk())
  const logger = new SimLogger(() => 0)
  const address = () => `${HOST}:${brokers[0].listeners[0].port}`
  const ottla = (line: string) => tool(line.split(' '), { variables: { KAFKA_BROKERS: address() } })
  const image = () => brokers[0].context.metadata.current
  return {
    brokers,
    ottla,
    metric: (name: string) =>
      [...clusterFamilies(controller.context).find((it) => it.name === name)!.samples][0]!.value,
    log: () => logger.lines.join('\n'),
    info: async () => JSON.parse((await ottla('cluster info -o json')).stdout),
    admin: () => connected(new Kafka({ brokers: [address()], logLevel: logLevel.NOTHING }).admin()),
    /** Returns the different sets of in-sync replicas that the partitions of a topic have. */
    inSync(topic: string) {
      const { partitions = [] } = image().topicsByName.get(topic) ?? {}
      return [...new Set(partitions.map((each) => each.inSyncReplicas.toSorted().join()))].sort()
    },
    async start(id: number, settings = {}) {
      await brokers[id]?.stop()
      const own = {
        'node.id': `${id}`,
        'process.roles': 'broker',
        listeners: `PLAINTEXT://${HOST}:0`,
      }
      brokers[id] = await startNode({ ...own, ...voters, ...settings }, { logger, disk: disks[id] })
      // A start ends with the controller's answer, and a command may ask any broker in service.
      const isInService = ({ context }: Broker, id: number) =>
        context.metadata.current.brokers.get(id)?.fenced === false
      const running = () => brokers.filter((_, other) => isInService(controller, other))
      await expect
        .poll(() => [controller, ...running()].every((node) => isInService(node, id)))
        .toBe(true)
    },
  }
}

async function withEarlyClient(settings = {}) {
  const cluster = await newCluster()
  await cluster.start(0, settings)
  await cluster.ottla('kafka-topics --create --topic orders --replica-assignment 0')
  const admin = await cluster.admin()
  await admin.describeGroups(['shop'])
  expect(cluster.inSync(OFFSETS)).toEqual(['0'])
  return cluster
}

it('internal topics gain replicas as the brokers come, in other racks first', async () => {
  const settings = { 'default.replication.factor': '3' }
  const cluster = await withEarlyClient({ ...settings, 'broker.rack': 'a' })
  await cluster.brokers[0].context.controller.topics.ensureInternalTopic('__transaction_state')
  await cluster.start(1, { ...settings, 'broker.rack': 'b' })
  await expect.poll(() => cluster.inSync(OFFSETS)).toEqual(['0,1'])
  // With node 1 away, the third replica is due only when there are two brokers to choose from.
  await cluster.brokers[1].stop()
  await cluster.start(2, { ...settings, 'broker.rack': 'a' })
  await cluster.start(3, { ...settings, 'broker.rack': 'c' })
  await expect.poll(() => cluster.inSync(OFFSETS)).toEqual(['0,3'])
  await expect.poll(() => cluster.inSync('__transaction_state')).toEqual(['0,3'])
  expect(cluster.inSync('orders')).toEqual(['0'])
})

it('without settings, a cluster names its single copies, and can grow and shrink again', async () => {
  const cluster = await withEarlyClient()
  await cluster.start(1)
  expect((await cluster.info()).singleCopyTopics).toEqual([OFFSETS, 'orders'])
  expect(cluster.log()).toMatch(/warn topics have only one copy.*"orders"/)
  await cluster.start(2)
  expect(await cluster.ottla('cluster rebalance --yes')).toMatchObject({ code: 0 })
  await expect.poll(() => cluster.inSync(OFFSETS)).toEqual(['0,1,2'])
  const { stdout } = await cluster.ottla('cluster info')
  expect(stdout).toMatch(/1 topic has only one copy.*\n +orders\n.*rebalance --replicas 3/)
  expect(await cluster.ottla('cluster drain 1 2 --yes')).toMatchObject({ code: 0 })
  expect(cluster.inSync(OFFSETS)).toEqual(['0'])
})

it('--replicas adds copies in other racks, takes none away, and says what is left to do', async () => {
  const settings = { 'min.insync.replicas': '1' }
  const cluster = await withEarlyClient({ ...settings, 'broker.rack': 'a' })
  const rebalance = (words: string) => cluster.ottla(`cluster rebalance --replicas ${words}`)
  const start = (id: number, rack: string) =>
    cluster.start(id, { ...settings, 'broker.rack': rack })
  await start(1, 'a')
  expect((await rebalance('3 --yes')).stderr).toContain('3 replicas need 3 nodes, and only 2')
  await start(2, 'b')
  await start(3, 'c')
  const planned = JSON.parse((await rebalance('3 --dry-run -o json')).stdout)
  expect(planned.settings).toEqual({ 'default.replication.factor': 3 })
  const { code, stdout, stderr } = await rebalance('3 --yes')
  expect(stdout.replaceAll('\n', ' ')).toContain('config min.insync.replicas=2')
  expect([code, stderr]).toEqual([0, expect.stringContaining('only 1 voter')])
  expect(await rebalance('2 --yes')).toMatchObject({ code: 0 })
  await cluster.ottla('topic create later')
  for (const topic of ['orders', 'later'])
    expect(cluster.inSync(topic).join()).toMatch(/^[01],2,3$/)
})

/** Nodes 0 and 1 are in rack a. Node 2, in rack b, has stopped before `orders` was created. */
async function withAbsentRack() {
  const cluster = await newCluster()
  const start = (id: number) =>
    cluster.start(id, { 'broker.rack': 'aab'[id], 'min.insync.replicas': '2' })
  for (const id of [0, 1, 2]) await start(id)
  await cluster.brokers[2].stop()
  await cluster.ottla('kafka-topics --create --topic orders --partitions 2 --replication-factor 2')
  expect(cluster.inSync('orders')).toEqual(['0,1'])
  return { ...cluster, start }
}

it('a topic that began without a rack moves there when the rack is back', async () => {
  const cluster = await withAbsentRack()
  await cluster.start(2)
  await expect.poll(() => cluster.inSync('orders')).toEqual(['0,2', '1,2'])
})

it('an absent rack can be drained, and what lacks it is shown while it could be used', async () => {
  const cluster = await withAbsentRack()
  const counts = async () => [
    (await cluster.info()).partitionsInTooFewRacks.length,
    cluster.metric('ottla_partitions_in_too_few_racks'),
  ]
  expect((await cluster.ottla('cluster rebalance --yes')).stderr).toContain('node 2 is down')
  expect(await cluster.ottla('cluster drain 2 --yes')).toMatchObject({ code: 0 })
  await cluster.ottla('kafka-topics --alter --topic orders --partitions 3')
  expect(await counts()).toEqual([0, 0])
  await cluster.start(2)
  expect(await counts()).toEqual([3, 3])
  expect((await cluster.ottla('cluster info')).stdout).toMatch(
    /3 partitions have .*\n +orders\n.*cluster rebalance/,
  )
  expect(await cluster.ottla('cluster rebalance --yes')).toMatchObject({ code: 0 })
  expect(await counts()).toEqual([0, 0])
  expect(await cluster.ottla('cluster drain 2 --yes')).toMatchObject({ code: 0 })
  expect(await counts()).toEqual([0, 0])
})

it('a replication factor that is set stays as it is', async () => {
  const settings = {
    'offsets.topic.replication.factor': '1',
    'transaction.state.log.replication.factor': '3',
  }
  const cluster = await withEarlyClient(settings)
  for (const id of [1, 2]) await cluster.start(id, settings)
  expect((await cluster.info()).singleCopyTopics).toContain(OFFSETS)
  await cluster.brokers[0].context.controller.topics.ensureInternalTopic('__transaction_state')
  expect((await cluster.ottla('cluster drain 2 --yes')).stderr).toContain('add a node first')
})

it('nodes say that they differ during a rolling change, and that they agree after it', async () => {
  const cluster = await newCluster()
  for (const id of [0, 1]) await cluster.start(id)
  await cluster.start(0, { 'log.retention.hours': '-1' })
  await expect.poll(cluster.log).toMatch(/warn nodes differ.*-1 on node 0; 604800000 on node 1/)
  expect((await cluster.ottla('cluster info')).stdout).toMatch(/log.retention.ms +1 +604800000/)
  await cluster.start(1, { 'log.retention.ms': '-1' })
  expect((await cluster.info()).differingSettings).toEqual([])
  expect(cluster.log()).toContain('agree in their cluster-wide settings')
  await cluster.ottla('config set --broker 1 log.retention.bytes=5000')
  await expect.poll(cluster.log).toContain('log.retention.bytes: -1 on node 0; 5000 on node 1')
})

it('cluster info compares brokers that cannot ask each other', async () => {
  const cluster = await newCluster()
  const listeners = `PLAINTEXT://${HOST}:0,NODES://${HOST}:0`
  await cluster.start(0, { listeners, 'inter.broker.listener.name': 'NODES' })
  await cluster.start(1, { 'num.partitions': '2' })
  expect((await cluster.info()).differingSettings).toMatchObject([{ key: 'num.partitions' }])
})

it("the users in JAAS are compared, but not a node's own login", async () => {
  const cluster = await newCluster()
  const users = ['user_ann="a" user_bob="b"', 'user_bob="b" user_ann="a"', 'user_ann="a"']
  for (const [id, list] of users.entries()) {
    await cluster.start(id, {
      listeners: `PLAINTEXT://${HOST}:0,SASL_PLAINTEXT://${HOST}:0`,
      'sasl.enabled.mechanisms': 'PLAIN',
      'sasl.jaas.config': `PlainLoginModule required username="n${id}" password="p" ${list};`,
    })
  }
  expect((await cluster.info()).differingSettings).toMatchObject([
    { key: 'sasl.jaas.config', values: [{ nodeIds: [0, 1] }, { nodeIds: [2] }] },
  ])
})

it('secrets and controllers are compared too, for those who may see configs', async () => {
  const cluster = await newCluster({ ...ACLS, 'delete.topic.enable': 'false' })
  await cluster.start(0, { ...ACLS, 'ottla.sasl.users': 'ann:one,bob:two' })
  await cluster.start(1, { ...ACLS, 'ottla.sasl.users': 'bob:two,ann:one' })
  await cluster.start(2, { ...ACLS, 'ottla.sasl.users': 'ann:one,bob:old' })
  const { stdout } = await cluster.ottla('cluster info')
  expect(stdout).toMatch(/delete.topic.enable +9 +false/)
  expect(stdout).toMatch(/users +0,1 +\[secret 1\]\n.*users +2 +\[secret 2\]/)
  await cluster.ottla(
    'kafka-acls --add --allow-principal User:* --operation ClusterAction --cluster',
  )
  await expect.poll(async () => (await cluster.info()).differingSettings).toBeNull()
})

it.each(['rebalance', 'drain 0'])(
  '%s needs --force for a node that keeps less',
  async (command) => {
    const cluster = await newCluster()
    await cluster.start(0, { 'log.retention.ms': '-1' })
    await cluster.start(1)
    await cluster.ottla('kafka-topics --create --topic ledger --replica-assignment 0,0')
    const { code, stderr } = await cluster.ottla(`cluster ${command} --yes`)
    expect(stderr).toContain(
      'log.retention.ms is 604800000 on node 1, but -1 on node 0 (for ledger)',
    )
    expect([code, cluster.inSync('ledger')]).toEqual([1, ['0']])
    expect(await cluster.ottla(`cluster ${command} --yes --force`)).toMatchObject({ code: 0 })
    expect(cluster.inSync('ledger')).toContain('1')
  },
)

it('a node that keeps less gets no leadership either, unless the topic has its own value', async () => {
  const cluster = await newCluster()
  await cluster.start(0, { 'log.retention.ms': '-1' })
  await cluster.start(1)
  await cluster.ottla('kafka-topics --create --topic ledger --replica-assignment 0:1,0:1')
  expect((await cluster.ottla('cluster rebalance --yes')).stderr).toContain('log.retention.ms')
  await cluster.ottla('config set -t ledger retention.ms=-1')
  expect(await cluster.ottla('cluster rebalance --yes')).toMatchObject({ code: 0 })
})

it('each broker takes the partitions that its own memory holds, and cluster info shows its bound', async () => {
  const small = { 'ottla.memory.bytes': `${2 ** 27}` }
  const cluster = await newCluster(small)
  await cluster.start(0, { 'ottla.memory.bytes': `${2 ** 30}` })
  await cluster.start(1, small)
  const count = cluster.brokers[1].context.config.memory.maxPartitions! + 1
  const admin = await cluster.admin()
  const createOn = (id: number) => {
    const replicaAssignment = Array.from({ length: count }, (_, partition) => ({
      partition,
      replicas: [id],
    }))
    return admin.createTopics({
      topics: [{ topic: 't', replicaAssignment }],
      validateOnly: true,
      waitForLeaders: false,
    })
  }
  await expect(createOn(1)).rejects.toMatchObject({ errors: [{ type: 'INVALID_PARTITIONS' }] })
  await createOn(0)
  expect((await cluster.ottla('cluster info')).stdout).toMatch(
    /^ *1 +128 MiB +from ottla.memory.bytes$/m,
  )
})
