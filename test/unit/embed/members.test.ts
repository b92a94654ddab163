import { describe, expect, it, onTestFinished } from 'vitest'
import { commitOffsets } from '../../../src/client/committed-offsets.ts'
import { listOffsets, OffsetTime } from '../../../src/client/offsets.ts'
import { KnownConsumers } from '../../../src/embed/consumers/known-consumers.ts'
import { memberWatches } from '../../../src/embed/consumers/member-watch.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { apiDefinitions } from '../../api-definitions.ts'
import { clusterClient } from '../../cluster-client.ts'
import { failureOfNot, PATIENT, repeatedDuring, started, warnings } from './billing.ts'
import { JOINS, memberOf } from './members.ts'

const hasField = (message, name) => message.fields.some((field) => field.name === name)
/** A member joins where it is told its id, and else has a heartbeat. */
const ofMembers = apiDefinitions.filter(
  ({ name, request, response }) =>
    hasField(request, 'MemberId') && (hasField(response, 'MemberId') || /Heartbeat/.test(name)),
)
const joins = ofMembers.filter(({ response }) => hasField(response, 'MemberId'))

it('the waits watch each API by which a member joins or heartbeats', () => {
  const watched = Object.keys(memberWatches(new KnownConsumers(new NodeClock())))
  expect(watched).toEqual(expect.arrayContaining(ofMembers.map(({ name }) => name)))
  expect(Object.keys(JOINS).sort()).toEqual(joins.map(({ name }) => name).sort())
})

it.each(joins)('waitForIdle waits for a member that has joined by $name', async ({ name }) => {
  const broker = await started()
  await broker.produce('orders', ['tea'])
  await memberOf(broker, name)
  await expect(broker.waitForIdle({ quietMs: 0, timeoutMs: 0 })).rejects.toThrow(
    /group billing has not (finished|acknowledged) orders-0/,
  )
})

it.each(joins)('waitForGroup and caughtUp know a member that has joined by $name', async (api) => {
  const broker = await started()
  await broker.produce('orders', ['tea'])
  await memberOf(broker, api.name)
  expect((await broker.waitForGroup('billing', 'Stable', PATIENT)).members).toHaveLength(1)
  await expect(broker.caughtUp('billing', { topic: 'orders', timeoutMs: 0 })).rejects.toThrow(
    /orders-0 at -?\d of 1/,
  )
})

const AT_ONCE = { quietMs: 0, timeoutMs: 0 }
const REMEDY = 'Lower commit.interval.ms'

/** Like Kafka Streams between two commits: it has got a record, and fetches behind it. */
async function streamsWithRecord(api: string) {
  const broker = await started()
  const member = await memberOf(broker, api, { assignor: 'stream' })
  // On the member's connection, a commit would wait for a fetch, and end in the gap before the next.
  const fetcher = await clusterClient(broker.bootstrapServers, PATIENT)
  onTestFinished(() => fetcher.close())
  const leader = await fetcher.anyBroker()
  const fetch = (fetchOffset: number, maxWaitMs: number) => {
    const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1_000 }]
    const request = { maxWaitMs, minBytes: 1, topics: [{ topic: 'orders', partitions }] }
    return leader.requestIn(12, 'Fetch', request)
  }
  const first = fetch(0, 30_000)
  await broker.waitForConsumer('orders', PATIENT)
  await broker.produce('orders', ['gift'])
  await first
  const keepFetching = async () => {
    for (;;) await fetch(1, 20_000)
  }
  void Promise.allSettled([keepFetching()])
  await expect.poll(() => broker.waitForIdle(AT_ONCE).catch(String)).toContain('not committed')
  return { broker, ...member }
}

it.each(['JoinGroup', 'StreamsGroupHeartbeat'])(
  'each wait names commit.interval.ms until Kafka Streams has committed, after %s',
  async (api) => {
    const { broker, client, ...member } = await streamsWithRecord(api)
    await broker.waitForGroup('billing', 'Stable', PATIENT)
    await expect(broker.waitForIdle(AT_ONCE)).rejects.toThrow(REMEDY)
    await expect(broker.caughtUp('billing', { timeoutMs: 0 })).rejects.toThrow(REMEDY)
    await expect(broker.waitForRecords('orders', { count: 2, timeoutMs: 0 })).rejects.toThrow(
      REMEDY,
    )
    await commitOffsets(client, member, [{ topic: 'orders', partition: 0, offset: 1 }])
    await broker.waitForIdle({ quietMs: 0, ...PATIENT })
  },
)

describe('a streams group that has not committed', () => {
  it('gets a warning from clearRecords', async () => {
    const [{ broker }, warned] = [await streamsWithRecord('StreamsGroupHeartbeat'), warnings()]
    await broker.clearRecords({ quietMs: 0, ...PATIENT })
    expect(await broker.records('orders')).toEqual([])
    await expect.poll(warned).toMatch(/removes records, but .* not committed .*commit.interval.ms/)
  })

  it('keeps clearRecords waiting for a quiet time, also after its commit', async () => {
    const { broker, client, ...member } = await streamsWithRecord('StreamsGroupHeartbeat')
    await commitOffsets(client, member, [{ topic: 'orders', partition: 0, offset: 1 }])
    await expect(broker.clearRecords({ timeoutMs: 0 })).rejects.toThrow('quiet for 1200 ms')
  })

  it('fails the matcher', async () => {
    const { broker } = await streamsWithRecord('StreamsGroupHeartbeat')
    expect(await failureOfNot(broker, 'orders', { value: 'x' })).toContain(REMEDY)
  })

  it('fails both waits when it has gone', async () => {
    const { broker, coordinator, memberId } = await streamsWithRecord('StreamsGroupHeartbeat')
    const leaving = { groupId: 'billing', memberId, memberEpoch: -1, endpointInformationEpoch: -1 }
    await coordinator.request('StreamsGroupHeartbeat', leaving)
    await expect(broker.waitForIdle(AT_ONCE)).rejects.toThrow('has gone without finishing')
    expect(await failureOfNot(broker, 'orders', { value: 'x' })).toContain('has gone without')
  })
})

it('produce does not wait for a streams group that lacks a source topic', async () => {
  const broker = await started()
  const options = { sourceTopics: ['orders', 'prices'] }
  const { coordinator } = await memberOf(broker, 'StreamsGroupHeartbeat', options)
  const stayAlive = () => JOINS.StreamsGroupHeartbeat(coordinator, options)
  await repeatedDuring(broker.produce('orders', ['tea']), stayAlive)
  await expect(broker.waitForGroup('billing', 'Stable', { timeoutMs: 0 })).rejects.toThrow(
    'it is PreparingRebalance with 1 members',
  )
}, 9_000)

it('caughtUp counts each source topic of a streams group', async () => {
  const broker = await started({ topics: ['orders', 'prices'] })
  await broker.produce('prices', ['3'])
  const options = { sourceTopics: ['orders', 'prices'] }
  const { client, ...member } = await memberOf(broker, 'StreamsGroupHeartbeat', options)
  await commitOffsets(client, member, [{ topic: 'orders', partition: 0, offset: 0 }])
  await expect(broker.caughtUp('billing', { timeoutMs: 0 })).rejects.toThrow('prices-0 at 0 of 1')
})

it('the admin client of Kafka Streams is not taken for a reader in batches', async () => {
  const topic = 'billing-counts-changelog'
  const broker = await started({ topics: ['orders', topic] })
  await memberOf(broker, 'StreamsGroupHeartbeat', { clientId: 'app-StreamThread-1-consumer' })
  const clientNamed = async (clientId: string) => {
    const client = await clusterClient(broker.bootstrapServers, { clientId, ...PATIENT })
    onTestFinished(() => client.close())
    return client
  }
  const restoring = await (await clientNamed('app-StreamThread-1-restore-consumer')).anyBroker()
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }]
  await restoring.requestIn(12, 'Fetch', {
    maxWaitMs: 0,
    minBytes: 1,
    topics: [{ topic, partitions }],
  })
  for (const client of [await clientNamed('app-admin'), await clientNamed('spark-admin')]) {
    const askForEnd = () => listOffsets(client, [{ topic, partition: 0, time: OffsetTime.latest }])
    await askForEnd().then(askForEnd)
  }
  await broker.produce(topic, ['1'])
  const complaint = await broker.waitForIdle(AT_ONCE).catch(String)
  expect(complaint.match(/\S+(?= keeps asking)/g)).toEqual(['spark-admin'])
})

it('the restore consumer of Kafka Streams may stop with records', { tags: 'system' }, async () => {
  const broker = await started()
  await broker.produce('orders', ['1'])
  const clientId = 'app-StateUpdater-1-restore-consumer'
  const client = await clusterClient(broker.bootstrapServers, { clientId, ...PATIENT })
  onTestFinished(() => client.close())
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }]
  const request = { maxWaitMs: 0, minBytes: 1, topics: [{ topic: 'orders', partitions }] }
  await (await client.anyBroker()).requestIn(12, 'Fetch', request)
  await broker.clearRecords()
  expect(await broker.records('orders')).toEqual([])
})
