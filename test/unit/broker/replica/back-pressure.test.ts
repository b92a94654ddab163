import { Kafka, logLevel, Partitioners } from 'kafkajs'
import { expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { exposition } from '../../../../src/broker/metrics/exposition.ts'
import { producerCheckFamilies } from '../../../../src/broker/metrics/producer-check-families.ts'
import {
  type GroupPosition,
  PartitionBacklog,
} from '../../../../src/broker/replica/backlog/partition-backlog.ts'
import { commitOffsets } from '../../../../src/client/committed-offsets.ts'
import { TransactionalProducer } from '../../../../src/client/transactional-producer.ts'
import { ControllableClock } from '../../../../src/env/controllable/clock.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { connected } from '../../../connected.ts'
import { RawClient, requestFrame } from '../../../raw-client.ts'
import { startTestBroker } from '../../../start-broker.ts'
import { batchOf, TRANSACTION_SETTINGS, WireProducer } from '../../checked-topics.ts'
import { ManualClock, turns } from '../../manual-clock.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'
import { waitedMs } from '../../waited-ms.ts'

const { NONE, KAFKA_STORAGE_ERROR: HELD } = ErrorCode
const kilobyte = (options = {}) => batchOf([Buffer.alloc(1_000)], options)
const BATCH_BYTES = kilobyte().length
const THROTTLE = { 'ottla.backlog.policy': 'throttle' }
const soon = { interval: 10 }

async function started(settings: Record<string, string> = {}) {
  const lines: LogLine[] = []
  const clock = new ControllableClock(new NodeClock())
  const broker = await startTestBroker(TRANSACTION_SETTINGS, recordingLogger(lines), clock)
  onTestFinished(() => broker.close())
  const client = await clusterClient(`127.0.0.1:${broker.port}`, { timeoutMs: 30_000 })
  onTestFinished(() => client.close())
  const producer = await WireProducer.connect(broker.port)
  const limit = { 'ottla.backlog.max.bytes': '2500', 'ottla.backlog.policy': 'refuse' }
  await producer.createTopic('t', { 'ottla.backlog.groups': 'g', ...limit, ...settings }, 2)
  const commit = (offset: number) =>
    commitOffsets(client, { groupId: 'g' }, [{ topic: 't', partition: 0, offset }])
  const partition = broker.context.replicas.find('t', false, 0)!
  const backlogs = async () => {
    const [report] = await broker.context.replicas.checks!.backPressure.report([partition])
    return report?.groups.map(({ bytes }) => bytes)
  }
  const codes = async (count: number) => {
    const all: number[] = []
    while (all.length < count) all.push(await producer.code('t', kilobyte()))
    return all
  }
  const goesOn = () => expect.poll(() => producer.code('t', kilobyte()), soon).toBe(NONE)
  return { broker, clock, client, producer, partition, lines, commit, backlogs, codes, goesOn }
}

it('refuses a partition from the batch behind the limit on, until the group has caught up', async () => {
  const { broker, producer, lines, commit, codes, goesOn } = await started()
  await commit(0)
  expect(await codes(4)).toEqual([NONE, NONE, NONE, HELD])
  expect((await producer.send('t', kilobyte())).errorMessage).toBe(
    `the group g has ${3 * BATCH_BYTES} bytes left to read, more than ottla.backlog.max.bytes (2500)`,
  )
  expect(await producer.code('t', kilobyte(), 1)).toBe(NONE)
  let metrics = ''
  const families = await producerCheckFamilies(broker.context)
  for await (const chunk of exposition(broker.context.clock, families)) metrics += chunk
  expect(metrics).toContain(
    `ottla_backlog_bytes{topic="t",partition="0",group="g"} ${3 * BATCH_BYTES}\n`,
  )
  expect(metrics).toContain('ottla_backlog_holding{topic="t",partition="0",group="g"} 1\n')
  expect(metrics).toContain('ottla_backlog_holding{topic="t",partition="1",group="g"} 0\n')
  expect(metrics).toContain('ottla_backlog_held_batches_total{topic="t",partition="0"} 2\n')

  await commit(1)
  await goesOn()
  expect(await codes(1)).toEqual([HELD])
  expect(lines.filter(({ message }) => message.includes(' held')).slice(0, 2)).toMatchObject([
    { level: 'warn', fields: { topic: 't', partition: 0, groups: [{ groupId: 'g', offset: 0 }] } },
    { level: 'info', message: 'producers are no longer held' },
  ])
})

it('counts the whole log for a group that does not exist, and follows the slowest group', async () => {
  const { producer, commit, codes, backlogs, goesOn } = await started({
    'ottla.backlog.groups': 'g,late',
  })
  expect(await codes(4)).toEqual([NONE, NONE, NONE, HELD])
  await commit(3)
  await expect.poll(backlogs, soon).toEqual([0, 3 * BATCH_BYTES])
  expect((await producer.send('t', kilobyte())).errorMessage).toMatch(
    /group late has no offset yet/,
  )
  await producer.configure('t', 'ottla.backlog.groups', 'g')
  expect(await codes(4)).toEqual([NONE, NONE, NONE, HELD])
  await producer.configure('t', 'ottla.backlog.max.bytes', '-1')
  await goesOn()
})

it('lets one batch at a time through a limit below its size, and forgets deleted records', async () => {
  const { partition, commit, codes, goesOn } = await started({
    'ottla.backlog.max.bytes': '0',
    'segment.bytes': '1100',
  })
  expect(await codes(2)).toEqual([NONE, HELD])
  await commit(1)
  await goesOn()
  expect(await codes(1)).toEqual([HELD])
  await partition.leaderState.deleteRecordsBefore(2)
  await goesOn()
})

it('answers a retry as stored, and keeps the order of batches behind a refused one', async () => {
  const { producer, commit, backlogs } = await started({ 'ottla.backlog.max.bytes': '0' })
  const numbered = (baseSequence: number) =>
    kilobyte({ producerId: 7, producerEpoch: 0, baseSequence })
  const sent = await Promise.all([0, 1, 0].map((each) => producer.send('t', numbered(each))))
  const stored = { errorCode: NONE, baseOffset: 0 }
  expect(sent).toMatchObject([stored, { errorCode: HELD }, stored])
  await commit(1)
  await expect.poll(backlogs, soon).toEqual([0])
  expect(await producer.code('t', numbered(2))).toBe(HELD)
  expect(await producer.send('t', numbered(1))).toMatchObject({ errorCode: NONE, baseOffset: 1 })
})

it('counts neither open nor aborted transactions, nor markers at the end', async () => {
  const { client, partition, commit, backlogs, codes, goesOn } = await started({
    'ottla.backlog.max.bytes': '0',
  })
  const writer = new TransactionalProducer(client, { transactionalId: 'x' })
  await writer.init()
  const write = async () => {
    await writer.begin()
    for (let count = 0; count < 3; count++) {
      const record = { topic: 't', partition: 0, key: null, value: Buffer.alloc(1_000) }
      await (await writer.send(record)).delivery
    }
  }
  await write()
  await writer.abort()
  await expect.poll(() => partition.lastStableOffset, soon).toBe(4)
  expect(await backlogs()).toEqual([0])
  await write()
  await writer.commit()
  await expect.poll(() => partition.lastStableOffset, soon).toBe(8)
  expect(await codes(1)).toEqual([HELD])
  await commit(7)
  await goesOn()
})

it('lets a throttled batch wait until the group has caught up, on any connection', async () => {
  const { broker, producer, partition, commit, codes } = await started(THROTTLE)
  await codes(3)
  const [second, third] = [
    await WireProducer.connect(broker.port),
    await WireProducer.connect(broker.port),
  ]
  const sent = Promise.all([producer.send('t', kilobyte()), second.send('t', kilobyte())])
  const { backPressure } = broker.context.replicas.checks!
  await expect
    .poll(async () => (await backPressure.report([partition]))[0]?.heldBatches, soon)
    .toBe(2)
  expect(await third.send('t', kilobyte(), 1)).toMatchObject({ errorCode: NONE, throttleTimeMs: 0 })
  expect(partition.log.logEndOffset).toBe(3)
  await commit(3)
  expect(await sent).toMatchObject(Array(2).fill({ errorCode: NONE, throttleTimeMs: 0 }))
})

it('stores a throttled request before its timeout, and makes the next wait for its pause', async () => {
  const { clock, producer, partition, codes } = await started(THROTTLE)
  await codes(3)
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: kilobyte() }] }]
  const send = () => producer.client.send('Produce', 9, { acks: 1, timeoutMs: 300, topicData })
  let throttleTimeMs = 0
  const bothMs = await waitedMs(clock, async () => {
    throttleTimeMs = (await send()).throttleTimeMs
    await send()
  })
  expect(throttleTimeMs).toBeGreaterThanOrEqual(250)
  expect(bothMs).toBeGreaterThanOrEqual(300 / 6 + throttleTimeMs)
  expect(partition.log.logEndOffset).toBe(5)
})

it('refuses only the held batch of another client with the versions of kafkajs', async () => {
  const { producer, codes } = await started()
  await codes(3)
  const partitionData = [0, 1].map((index) => ({ index, records: kilobyte() }))
  const request = { acks: 1, timeoutMs: 30_000, topicData: [{ name: 't', partitionData }] }
  const { responses } = await producer.client.send('Produce', 7, request)
  expect(responses[0]?.partitionResponses.map(({ errorCode }) => errorCode)).toEqual([HELD, NONE])
})

it('throttles a producer with acks=0 instead of losing its records', async () => {
  const { broker, clock, partition, codes } = await started()
  await codes(3)
  const connection = await RawClient.connect(broker.port)
  onTestFinished(() => connection.destroy())
  const topicData = [{ name: 't', partitionData: [{ index: 0, records: kilobyte() }] }]
  const frame = requestFrame('Produce', 9, 0, {
    transactionalId: null,
    acks: 0,
    timeoutMs: 1,
    topicData,
  })
  const bothMs = await waitedMs(clock, async () => {
    for (const end of [4, 5]) {
      connection.send(frame)
      while (partition.log.logEndOffset < end) await turns()
    }
  })
  expect(bothMs).toBeGreaterThanOrEqual(250)
})

it('keeps the last position of a group for a moment when its coordinator cannot tell', async () => {
  const { partition, codes } = await started()
  await codes(3)
  const clock = new ManualClock()
  const backlog = new PartitionBacklog(partition, clock)
  const holders = async (position?: GroupPosition) => {
    await backlog.measure(async () => position)
    return backlog.holders.length
  }
  expect([
    await holders(),
    await holders({ offset: 0, hasMembers: false }),
    await holders(),
  ]).toEqual([0, 1, 1])
  await clock.advance(3_000)
  expect([await holders(), backlog.mayBeOver]).toEqual([0, false])
})

it('counts batches that still wait for the followers', async () => {
  const { partition, codes } = await started()
  await codes(3)
  const lagging = new Proxy(partition, {
    get: (target, key) =>
      key === 'highWatermark' || key === 'lastStableOffset' ? 0 : Reflect.get(target, key),
  })
  const backlog = new PartitionBacklog(lagging, new ManualClock())
  await backlog.measure(async () => ({ offset: 0, hasMembers: true }))
  expect(backlog.holders).toMatchObject([{ bytes: 3 * BATCH_BYTES }])
})

it('refuses a request of kafkajs as a whole, which would send its other batches again', async () => {
  const { broker, commit, codes } = await started()
  await codes(3)
  const kafka = new Kafka({
    brokers: [`127.0.0.1:${broker.port}`],
    logLevel: logLevel.NOTHING,
    connectionTimeout: 30_000,
  })
  const retry = { retries: 10_000, initialRetryTime: 5, maxRetryTime: 10 }
  const producer = await connected(
    kafka.producer({ retry, createPartitioner: Partitioners.DefaultPartitioner }),
  )
  const other = { topic: 'other', messages: [{ value: 'once' }] }
  const sent = producer.sendBatch({
    topicMessages: [other, { topic: 't', messages: [{ value: 'a', partition: 0 }] }],
  })
  const { replicas } = broker.context
  await expect
    .poll(() => replicas.find('t', false, 0)?.failedProduceRequests, soon)
    .toBeGreaterThan(2)
  await commit(3)
  await sent
  expect(['other', 't'].map((topic) => replicas.find(topic, false, 0)?.log.logEndOffset)).toEqual([
    1, 4,
  ])
})
