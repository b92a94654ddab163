import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { commitOffsets } from '../../../../src/client/committed-offsets.ts'
import type { KafkaClient } from '../../../../src/client/kafka-client.ts'
import { moveShareGroup, shareProgress } from '../../../../src/client/share-offsets.ts'
import { type EmbeddedCluster, startCluster } from '../../../../src/embed/index.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { HostileClient } from '../../../hostile/hostile-client.ts'
import { produce } from '../../client/with-client.ts'
import { visitorOf } from '../../services/console/visitor.ts'
import { tool } from './tool-run.ts'

const PATIENT = { timeout: 20_000 }

let cluster: EmbeddedCluster
let client: KafkaClient
let servers: string
let visitor: ReturnType<typeof visitorOf>

/** Stops the node that has the only replica of `split-1` and of the state of share groups. */
beforeAll(async () => {
  cluster = await startCluster({
    console: true,
    topics: ['whole'],
    properties: {
      'share.coordinator.state.topic.num.partitions': '1',
      'share.coordinator.state.topic.replication.factor': '1',
      'share.coordinator.state.topic.min.isr': '1',
    },
  })
  client = await clusterClient(cluster.bootstrapServers, { timeoutMs: 20_000 })
  await moveShareGroup(client, 'workers', [{ topic: 'whole', partition: 0, offset: 0 }])
  const down = await cluster.leaderOf('__share_group_state')
  const up = cluster.nodes.find((node) => node !== down)!
  servers = up.bootstrapServers
  const placed = ['--topic', 'split', '--replica-assignment', `${up.id},${down.id}`]
  await tool(['kafka-topics', '--bootstrap-server', servers, '--create', ...placed])
  await produce(client, 'split', ['a', 'b', 'c', 'd'], 2)
  const positions = [0, 1].map((partition) => ({ topic: 'split', partition, offset: 1 }))
  await commitOffsets(client, { groupId: 'both' }, positions)
  await down.stop()
  visitor = visitorOf(`${up.consoleUrl}`)
  await vi.waitUntil(async () => {
    const [group, { leaderless }] = [await visitor.get('groups/both'), await visitor.get('cluster')]
    return group.state === 'Empty' && leaderless === 2
  }, PATIENT)
}, 60_000)

afterAll(async () => {
  client.close()
  await cluster.close()
})

describe('while a partition has no leader', () => {
  it('the console shows no total that would lack the partition', async () => {
    expect(await visitor.get('topic-sizes?topic=split&topic=whole')).toEqual([
      { name: 'split' },
      { name: 'whole', records: 0, bytes: 0 },
    ])
    const topics: { name: string }[] = await visitor.get('topics')
    expect(topics.find(({ name }) => name === 'split')).not.toHaveProperty('records')
    expect(await visitor.get('topics/split/rate')).toMatch(/^503 .* has no leader/)
  })

  it('ottla group describe shows no total lag', async () => {
    const { stdout } = await tool(['group', 'describe', 'both', '-b', servers])
    expect(stdout).toMatch(/^ *lag +-$/m)
  })

  it('kafka-streams-groups shows no lag in the partition', async () => {
    const { endpoint } = await client.withRetries(() => client.coordinator('app'))
    const connection = await HostileClient.connect(endpoint.port)
    const none = { sourceTopicRegex: [], repartitionSinkTopics: [], copartitionGroups: [] }
    const inner = { stateChangelogTopics: [], repartitionSourceTopics: [] }
    const reads = { subtopologyId: '0', sourceTopics: ['split'], ...none, ...inner }
    await connection.send('StreamsGroupHeartbeat', 0, {
      ...{ groupId: 'app', memberId: 'm', memberEpoch: 0, endpointInformationEpoch: -1 },
      ...{ rebalanceTimeoutMs: 1_000, processId: 'p', clientTags: [] },
      ...{ activeTasks: [], standbyTasks: [], warmupTasks: [] },
      topology: { epoch: 0, subtopologies: [reads] },
    })
    const words = ['--describe', '--group', 'app', '--bootstrap-server', servers]
    const { stdout } = await tool(['kafka-streams-groups', ...words])
    expect(stdout).toMatch(/\napp +split +0 +2\napp +split +1 +-\n$/)
  })

  it('a share group without its state holds up no other request to its coordinator', async () => {
    const others = async () => {
      // By the last of these round trips, the request for the progress has been sent.
      for (let count = 0; count < 20; count++)
        await client.sendToCoordinator('workers', 'Metadata', { topics: [] })
      return 'the others'
    }
    const progress = shareProgress(client, 'workers').catch(() => 'the progress')
    expect(await Promise.race([progress, others()])).toBe('the others')
    expect(await progress).toBe('the progress')
  })

  it("a group's progress is not given in part", async () => {
    // Both requests wait until the node gives up on the state of the share group.
    const [groups] = await Promise.all([
      visitor.get('groups'),
      expect(shareProgress(client, 'workers')).rejects.toMatchObject({ name: 'BrokerError' }),
    ])
    expect(groups).toContainEqual({
      groupId: 'both',
      type: expect.any(String),
      state: 'Empty',
      members: 0,
    })
  })
})
