import { text } from 'node:stream/consumers'
import { Kafka, logLevel } from 'kafkajs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { exposition } from '../../../../src/broker/metrics/exposition.ts'
import { groupFamilies } from '../../../../src/broker/metrics/group-families.ts'
import type { BrokerConnection } from '../../../../src/client/broker-connection.ts'
import { commitOffsets } from '../../../../src/client/committed-offsets.ts'
import { listOffsets, OffsetTime } from '../../../../src/client/offsets.ts'
import { readOffsets, sampleOf } from '../../../../src/services/console/sample.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { connected } from '../../../connected.ts'
import { HOST } from '../../../host.ts'
import { startNode } from '../../../start-node.ts'
import { tool } from '../../cli/tools/tool-run.ts'

const HOUR_MS = 3_600_000

/**
 * A broker with the topics `t`, of two partitions, and `u`. The group `g` has a member that never
 * fetches, and that has joined after `t-0` got two records.
 */
async function stuck(protocol: 'consumer' | 'streams') {
  const { context, listeners } = await startNode({
    listeners: `PLAINTEXT://${HOST}:0`,
    'offsets.topic.num.partitions': '1',
    'ottla.metrics.port': '0',
  })
  const address = `${HOST}:${listeners[0]?.port}`
  const kafka = new Kafka({
    brokers: [address],
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30_000,
  })
  const topics = [{ topic: 't', numPartitions: 2 }, { topic: 'u' }]
  const admin = await connected(kafka.admin())
  await admin.createTopics({ topics, timeout: 30_000 })
  const producer = await connected(kafka.producer())
  const write = (topic: string, partition: number, count: number, timeMs = Date.now()) => {
    const message = { partition, value: 'v', timestamp: `${timeMs}` }
    return producer.send({ topic, messages: Array.from({ length: count }, () => message) })
  }
  await write('t', 0, 2, Date.now() - HOUR_MS)
  const client = await clusterClient(address, { timeoutMs: 30_000 })
  onTestFinished(() => client.close())
  const member = await join(await client.coordinator('g'), protocol)
  const json = async (...args: string[]) =>
    JSON.parse((await tool(['group', ...args, '-o', 'json', '-b', address])).stdout)
  return {
    context,
    write,
    /** Asks for an offset of `t-0` as the member does. */
    ask: (time: number) => listOffsets(client, [{ topic: 't', partition: 0, time }]),
    admin,
    ofKafkaTool: async () => {
      const args = ['--describe', '--group', 'g', '--bootstrap-server', address]
      return (await tool(['kafka-consumer-groups', ...args])).stdout
    },
    commit: (partition: number, offset: number) =>
      commitOffsets(client, { groupId: 'g', ...member }, [{ topic: 't', partition, offset }]),
    /** The lag in `group list`, in `group describe` and in the console's overview. */
    shown: async () => [
      (await json('list'))[0].lag,
      (await json('describe', 'g'))[0].group.lag,
      sampleOf(await readOffsets(client, '_schemas')).groups[0]?.lag,
    ],
    metric: async (name: string) => {
      const page = await text(exposition(context.clock, await groupFamilies(context)))
      const lines = page.split('\n').filter((line) => line.startsWith(`${name}{`))
      return lines.filter((line) => line.includes('"t"')).map((line) => Number(line.split(' ')[1]))
    },
  }
}

async function join(coordinator: BrokerConnection, protocol: string) {
  const member = { groupId: 'g', memberId: 'm', memberEpoch: 0, rebalanceTimeoutMs: 60_000 }
  if (protocol === 'consumer') {
    const request = { ...member, subscribedTopicNames: ['t', 'u'], topicPartitions: [] }
    const { memberEpoch } = await coordinator.request('ConsumerGroupHeartbeat', request)
    return { memberId: 'm', generationId: memberEpoch }
  }
  const none = { sourceTopicRegex: [], repartitionSinkTopics: [], copartitionGroups: [] }
  const inner = { stateChangelogTopics: [], repartitionSourceTopics: [] }
  const subtopologies = [{ subtopologyId: '0', sourceTopics: ['t'], ...none, ...inner }]
  const { memberEpoch } = await coordinator.request('StreamsGroupHeartbeat', {
    ...member,
    ...{ endpointInformationEpoch: -1, processId: 'p', clientTags: [] },
    ...{ activeTasks: [], standbyTasks: [], warmupTasks: [] },
    topology: { epoch: 0, subtopologies },
  })
  return { memberId: 'm', generationId: memberEpoch }
}

it.each(['consumer', 'streams'] as const)(
  'a %s group without an offset lags by the records since it has joined',
  async (protocol) => {
    const { write, ofKafkaTool, commit, shown, metric } = await stuck(protocol)
    // The group may have started at the end, or be stuck on the old records.
    expect(await shown()).toEqual([null, null, undefined])
    expect(await metric('ottla_consumergroup_lag_seconds')).toEqual([])
    expect(await metric('ottla_consumergroup_lag_records')).toEqual([])

    await write('t', 0, 3)
    await write('t', 1, 1)
    expect(await shown()).toEqual([4, 4, 4])
    expect(await metric('ottla_consumergroup_lag_records')).toEqual([4])
    await expect
      .poll(async () => (await metric('ottla_consumergroup_lag_seconds'))[0])
      .toBeGreaterThan(0)
    expect((await metric('ottla_consumergroup_lag_seconds'))[0]).toBeLessThan(HOUR_MS / 1_000)
    expect(await metric('kafka_consumergroup_lag_sum')).toEqual([])

    await commit(0, 5)
    expect(await shown()).toEqual([1, 1, 1])
    expect(await metric('ottla_consumergroup_lag_records')).toEqual([1])
    expect(await metric('kafka_consumergroup_lag')).toEqual([0])
    if (protocol === 'consumer') {
      expect(await ofKafkaTool()).toMatch(/^g +t +1 +- +1 +- /m)
    }

    await commit(1, 1)
    expect(await shown()).toEqual([0, 0, undefined])
    expect(await metric('ottla_consumergroup_lag_seconds')).toEqual([0])
  },
)

it.each(['consumer', 'streams'] as const)(
  'a %s group that has started at the beginning lags by the old records',
  async (protocol) => {
    const { admin, ask, metric } = await stuck(protocol)
    await ask(OffsetTime.earliest)
    // What other clients ask says nothing about the group.
    await admin.fetchTopicOffsets('t')
    expect(await metric('ottla_consumergroup_lag_records')).toEqual([2])
    expect((await metric('ottla_consumergroup_lag_seconds'))[0]).toBeGreaterThanOrEqual(3_600)

    await ask(OffsetTime.latest)
    expect(await metric('ottla_consumergroup_lag_records')).toEqual([])
  },
)

it('a group that has started at the end lags only by later records, however old', async () => {
  const { ask, write, metric } = await stuck('consumer')
  await ask(OffsetTime.latest)
  expect(await metric('ottla_consumergroup_lag_records')).toEqual([0])
  expect(await metric('ottla_consumergroup_lag_seconds')).toEqual([0])
  await write('t', 0, 3, Date.now() - HOUR_MS)
  expect(await metric('ottla_consumergroup_lag_records')).toEqual([3])
})

it('a negative offset counts as none', async () => {
  const { commit, metric } = await stuck('consumer')
  await commit(0, -1)
  expect(await metric('ottla_consumergroup_lag_seconds')).toEqual([])
  expect(await metric('kafka_consumergroup_lag')).toEqual([])
})

it('the lag is unknown, not 0, if the coordinator does not tell since when a group reads', async () => {
  const { context, write, commit, shown } = await stuck('consumer')
  vi.spyOn(context.groups, 'subscribedSince').mockResolvedValue(new Map())
  await commit(0, 2)
  expect(await shown()).toEqual([0, 0, undefined])
  await write('u', 0, 1)
  expect(await shown()).toEqual([null, null, undefined])
  await write('t', 0, 2)
  expect(await shown()).toEqual([2, 2, 2])
})
