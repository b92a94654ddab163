import { expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import { ACKS_LEADER, ACKS_NONE } from '../../../../src/broker/replica/partition.ts'
import { AppendRequest } from '../../../../src/broker/replica/produce/append-request.ts'
import { BackPressure } from '../../../../src/broker/replica/produce/back-pressure.ts'
import { senderInProcess } from '../../../../src/broker/replica/produce/checked-batch.ts'
import { MisplacedKeys } from '../../../../src/broker/replica/produce/misplaced-keys.ts'
import {
  appendChecked,
  ProducerChecks,
} from '../../../../src/broker/replica/produce/producer-checks.ts'
import { SchemaChecks } from '../../../../src/broker/replica/produce/schema-checks.ts'
import { ArrivalTime, MAX_BYTES_BEHIND } from '../../../../src/broker/server/arrival-time.ts'
import { ControllableClock } from '../../../../src/env/controllable/clock.ts'
import { type Env, NetworkError } from '../../../../src/env/env.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { pause } from '../../../../src/env/pause.ts'
import { quietLogger as logger } from '../../../../src/env/quiet-logger.ts'
import { BULK_BYTES } from '../../../../src/env/scheduler.ts'
import { partitionOfKey } from '../../../../src/records/key-partition.ts'
import { RawClient, requestFrame } from '../../../raw-client.ts'
import { startTestBroker } from '../../../start-broker.ts'
import { batchOf, TRANSACTION_SETTINGS, WireProducer } from '../../checked-topics.ts'
import { ManualClock, SettlingClock, turns } from '../../manual-clock.ts'

const { NONE, KAFKA_STORAGE_ERROR: RETRY } = ErrorCode
const THROTTLED = { 'ottla.backlog.groups': 'g', 'ottla.backlog.max.bytes': '0' }
const soon = { interval: 10 }

async function started(settings: Record<string, string>) {
  const clock = new ControllableClock(new NodeClock())
  const broker = await startTestBroker(TRANSACTION_SETTINGS, logger, clock)
  onTestFinished(() => {
    clock.resume()
    return broker.close()
  })
  const producer = await WireProducer.connect(broker.port)
  await producer.createTopic('t', settings, 2)
  return { broker, clock, producer, partition: broker.context.replicas.find('t', false, 0)! }
}

/** Keeps the scheduler busy, as replays do. Returns a function that ends them. */
function startBulkJobs({ scheduler }: ControllableClock, count: number) {
  let isRunning = true
  const jobs = Array.from({ length: count }, async () => {
    while (isRunning) await scheduler.turn(64 * BULK_BYTES)
  })
  const stop = async () => {
    isRunning = false
    await Promise.all(jobs)
  }
  onTestFinished(stop)
  return stop
}

it.each([
  [[10], 0],
  [[400_000], 0],
  // After a small request, a large one starts as soon as it is read, and the next read has to wait.
  [[400_000, 10], 10],
])('throttles pipelined requests of %j bytes once, beside %i bulk jobs', async (sizes, jobs) => {
  const { broker, clock, producer, partition } = await started(THROTTLED)
  await producer.code('t', batchOf([Buffer.alloc(1)]))
  const { backPressure } = broker.context.replicas.checks!
  const held = async () => (await backPressure.report([partition]))[0]?.heldBatches
  await held()
  clock.freeze()
  const frameOf = (baseSequence: number) => {
    // The first two are small, so that the broker reads them together.
    const value = Buffer.alloc(baseSequence < 2 ? 1 : sizes[baseSequence % sizes.length]!)
    const records = batchOf([value], { producerId: 7, producerEpoch: 0, baseSequence })
    const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
    const request = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData }
    return requestFrame('Produce', 9, baseSequence, request)
  }
  const connection = await RawClient.connect(broker.port)
  onTestFinished(() => connection.destroy())
  const numbers = [...Array(32).keys()]
  connection.send(Buffer.concat(numbers.map(frameOf)))
  await expect.poll(held, soon).toBe(1)
  await clock.advance(4_990)
  expect(partition.log.logEndOffset).toBe(1)
  const stopBulkJobs = startBulkJobs(clock, jobs)
  await clock.advance(20)
  await expect.poll(() => connection.correlationIds, soon).toEqual(numbers)
  expect(partition.log.logEndOffset).toBe(33)

  await stopBulkJobs()
  // The socket is read again before this turn, and is then found empty.
  await clock.scheduler.turn(0)
  await turns()
  connection.send(frameOf(32))
  await expect.poll(held, soon).toBe(33)
  await clock.advance(4_990)
  expect(partition.log.logEndOffset).toBe(33)
})

it('makes a producer that never pauses wait again after a limited amount', () => {
  const clock = new ManualClock()
  const arrival = new ArrivalTime(clock, {})
  arrival.fallBehind()
  clock.advance(5_000)
  const times = [1, 2, 3, 4].map(() => arrival.ofNext(MAX_BYTES_BEHIND / 2))
  expect(times).toEqual([0, 0, 5_000, 5_000])
})

/**
 * The checks of a broker whose coordinators never answer, whose validator takes four seconds, and
 * which reaches no other leader. `send` resolves to the error code, and the second of the result.
 */
async function withSlowChecks(settings: Record<string, string>) {
  const { broker } = await started(settings)
  const { config, metadata, replicas } = broker.context
  const clock = new SettlingClock()
  const find = () => undefined
  const unreachable = () => {
    throw new NetworkError('ECONNREFUSED', 'away')
  }
  const validate = () => pause(clock, 4_000).then(() => ({ kind: 'valid' }) as const)
  const start = async () => ({ validate, accepts: () => false, outdate() {}, close() {} })
  const host = { env: {} as Env, incarnationId: find }
  const checks = new ProducerChecks(
    clock,
    new BackPressure({ clock, logger, findPosition: () => new Promise(() => undefined) }),
    new SchemaChecks({ config, clock, logger, start, find, ...host }),
    new MisplacedKeys({ clock, config, brokerId: 99, metadata, find, peer: unreachable }),
  )
  checks.schemas.start({ connect: unreachable })
  const sender = senderInProcess('test')
  const request = (acks = ACKS_LEADER) => new AppendRequest(acks, 30_000, clock)
  const send = async (batch: Buffer, index = 0, of = request()) => {
    const partition = replicas.find('t', false, index)!
    const { errorCode } = await appendChecked(of, checks, partition, batch, sender)
    return [errorCode, clock.monotonicMs() / 1_000]
  }
  return { clock, request, send }
}

it('waits once for a silent coordinator, however many partitions a request has', async () => {
  const { clock, request, send } = await withSlowChecks(THROTTLED)
  const both = request()
  const sent = send(batchOf([null]), 0, both).then(() => send(batchOf([null]), 1, both))
  await clock.advance(6_000)
  expect(await sent).toEqual([NONE, 3])
})

it('refuses what has waited long for the validation of earlier batches, unless acks=0', async () => {
  const { clock, request, send } = await withSlowChecks({ 'ottla.schema.validation': 'content' })
  const framed = () => batchOf([Buffer.from([0, 0, 0, 0, 1, 0])])
  const sent = [1, 2, 3, 4].map(() => send(framed()))
  sent.push(send(framed(), 0, request(ACKS_NONE)))
  await clock.advance(20_000)
  sent.push(send(framed()))
  await clock.advance(4_000)
  const results = await Promise.all(sent)
  expect(results.map(([code]) => code)).toEqual([NONE, NONE, NONE, RETRY, NONE, NONE])
  expect(results.map(([, second]) => second)).toEqual([4, 8, 12, 12, 16, 24])
})

it('answers conditional appends within their timeout while another leader is away', async () => {
  const { clock, send } = await withSlowChecks({ 'ottla.key.index': 'true' })
  const key = Buffer.from('ann')
  const headers = [{ key: 'ottla-expected-offset', value: Buffer.from('-1') }]
  const index = partitionOfKey(key, 0, key.length, 2)
  const sent = Array.from({ length: 30 }, () => send(batchOf([{ key, headers }]), index))
  await clock.advance(15_000)
  expect((await Promise.all(sent)).at(-1)).toEqual([RETRY, 10])
})
