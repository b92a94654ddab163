// Aims `redelivery` and `member-join` at the stock consumers of `consumers.ts`, which catch no
// error. CHAOS_ONLY is a pattern for the names of the checks.
import { deepEqual, equal, ok } from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { CHAOS_KINDS } from '../../src/config/chaos-kinds.ts'
import {
  type EmbeddedKafka,
  type Reports,
  startBroker,
  startCluster,
} from '../../src/embed/index.ts'
import { check, print } from '../runner/check.ts'
import { kafkaVersion } from '../runner/toolchains.ts'
import {
  type Client,
  CONSUMER_MODES,
  endConsumers,
  type Mode,
  prepareConsumers,
  type StockConsumer,
  startConsumer,
} from './consumers.ts'

const ONLY = process.env['CHAOS_ONLY'] ?? ''
const LIMIT_MS = 40_000
/** The checks mostly wait, so this many run at once. */
const SIDE_BY_SIDE = 16
/** Several libraries hand an eviction to their application as an error. */
const MOST = 'all kinds but rebalance'
const MOST_KINDS = CHAOS_KINDS.filter((kind) => kind !== 'rebalance')
/** The partitions of the records that each test of an imagined suite sends. */
const TESTS = [[0], [1], [0, 1, 2, 0, 1, 2], [2]]

/** The modes in which no record can come again, with what the report must say. */
const REASONS: { readonly [Name in Mode]?: RegExp } = {
  transaction: /spared: group "billing": it commits its offsets in transactions/,
  streams: /spared: group "billing": Kafka Streams/,
  assign: /spared: group "billing": offsets were committed from outside/,
  seek: /warning: group "billing": it did not read from its committed offsets/,
}

interface Scene {
  readonly kafka: EmbeddedKafka & Reports
  readonly consumer: StockConsumer
  until(what: string, holds: () => boolean): Promise<void>
  /** Sends a record to each partition, and returns functions that tell when each has come. */
  send(partitions: readonly number[]): Promise<(() => number[])[]>
}

async function inScene(
  kind: string,
  client: Client,
  mode: Mode,
  brokers: number,
  play: (scene: Scene) => Promise<void>,
) {
  const options = {
    chaos: { only: kind === MOST ? MOST_KINDS : [kind], on: ['billing'] },
    check: true,
    seed: brokers + mode.length,
    topics: [{ name: 'orders', partitions: 3 }, 'out'],
  }
  const kafka = await (brokers === 1 ? startBroker(options) : startCluster({ brokers, ...options }))
  const consumer = startConsumer(client, mode, kafka.bootstrapServers)
  const until = async (what: string, holds: () => boolean) => {
    for (const endMs = performance.now() + LIMIT_MS; !holds(); await setTimeout(20)) {
      equal(consumer.error, undefined)
      ok(performance.now() < endMs, `timed out before ${what}`)
    }
  }
  const send = async (partitions: readonly number[]) => {
    const sent = await kafka.produce(
      'orders',
      partitions.map((partition) => ({ partition, value: 'order' })),
    )
    return sent.map(
      ({ partition, offset }) =>
        () =>
          consumer.records
            .filter((it) => it.partition === partition && it.offset === offset)
            .map(({ atMs }) => atMs),
    )
  }
  try {
    // A consumer that starts at the end must first have found it.
    const isFetching = () =>
      kafka.recorder.requests.some(({ api }) => /Fetch$/.test(api) && api !== 'OffsetFetch')
    if (mode === 'latest' || mode === 'share') await until('its first fetch', isFetching)
    await play({ kafka, consumer, until, send })
    await consumer.stop()
    equal(consumer.error, undefined)
    const expected = /^(no-commits|no-idempotence|acks-one|unread-topic|unsafe-idempotence)$/
    deepEqual(
      (await kafka.findings()).filter(({ kind }) => !expected.test(kind)),
      [],
    )
  } catch (error) {
    const got = consumer.records.map(({ partition, offset }) => `${partition}@${offset}`)
    await Promise.race([consumer.stop(), setTimeout(10_000)])
    await kafka.findings()
    throw new Error(`${error}\nIt got ${got.join(' ')}\n${kafka.chaos()?.text}`)
  } finally {
    await kafka.close()
  }
}

async function getsAllTwice(name: string, { kafka, until, send }: Scene, mode: Mode) {
  const [waits, gaps]: [number[], number[]] = [[], []]
  let most = 0
  for (const partitions of TESTS) {
    const [sentMs, records] = [performance.now(), await send(partitions)]
    if (mode === 'never' || mode === 'share') {
      await until('each record came twice', () => records.every((times) => times().length > 1))
    } else {
      // This is how the guide says to wait. A client reports a record before it commits it.
      await kafka.caughtUp('billing', { timeoutMs: LIMIT_MS })
      deepEqual(kafka.chaos()?.warnings, [], 'the group had caught up, and still owed a repeat')
      const caughtUpMs = performance.now()
      await until('each record came twice', () => records.every((times) => times().length > 1))
      ok(
        performance.now() - caughtUpMs < 2_000,
        'the group had caught up before the second delivery',
      )
    }
    waits.push(Math.round(Math.max(...records.map((times) => times()[0]! - sentMs))))
    gaps.push(Math.round(Math.max(...records.map((times) => times()[1]! - times()[0]!))))
    most = Math.max(most, ...records.map((times) => times().length))
  }
  const count = TESTS.flat().length
  const delivery = { group: 'billing', topic: 'orders', records: count, repeated: count }
  await until('the report had all', () => kafka.chaos()?.deliveries[0]?.repeated === count)
  deepEqual([kafka.chaos()?.deliveries, kafka.chaos()?.warnings], [[delivery], []])
  console.log(`${name}: first after ${waits} ms, again after ${gaps} ms, at most ${most} times`)
}

async function getsAll({ until, send }: Scene) {
  for (const partitions of TESTS) {
    const records = await send(partitions)
    await until('each record came', () => records.every((times) => times().length > 0))
  }
}

async function getsAllOnce(scene: Scene, mode: Mode, reason: RegExp) {
  const { kafka, consumer, until } = scene
  await getsAll(scene)
  await until('the report had a reason', () => reason.test(kafka.chaos()?.summary ?? ''))
  if (mode !== 'streams' && mode !== 'never')
    await kafka.caughtUp('billing', { timeoutMs: LIMIT_MS })
  const all = { isolationLevel: 'read_uncommitted' } as const
  const results = mode === 'transaction' ? await kafka.records('out', all) : consumer.records
  equal(results.length, TESTS.flat().length)
}

async function sharesPartitions({ kafka, consumer, until, send }: Scene) {
  const sendToAll = async () => {
    const records = await send([0, 1, 2])
    await until('each record came', () => records.every((times) => times().length > 0))
  }
  await sendToAll()
  await until('a member joined', () => kafka.chaos()?.counts['member-join'] !== undefined)
  await sendToAll()
  const sizes = () => consumer.assignments.map(({ partitions }) => partitions.length).join('')
  const tellsChanges = consumer.assignments.length > 1
  if (tellsChanges) await until('it had all partitions again', () => /3.*[12].*3/.test(sizes()))
}

print({ client: 'stock consumers under redelivery', version: kafkaVersion })
const checks: (() => Promise<void>)[] = []
for (const [client, modes] of Object.entries(CONSUMER_MODES) as [Client, readonly Mode[]][]) {
  const add = (kind: string, mode: Mode, brokers: number) => {
    const name = `${kind}, ${client}, ${mode}, nodes: ${brokers}`
    const mustCommit = client === '@platformatic/kafka' && mode === 'never'
    const reason = mustCommit ? /only after they have committed/ : REASONS[mode]
    const play = (scene: Scene) => {
      if (kind === MOST) return getsAll(scene)
      if (kind === 'member-join' && mode !== 'transaction') return sharesPartitions(scene)
      return reason ? getsAllOnce(scene, mode, reason) : getsAllTwice(name, scene, mode)
    }
    if (name.search(ONLY) === -1) return
    // A build would block the brokers of this process.
    prepareConsumers(client)
    const area = mode === 'transaction' ? 'transactions' : 'groups'
    checks.push(() => check(area, name, () => inScene(kind, client, mode, brokers, play)))
  }
  for (const brokers of [1, 2, 3]) add(MOST, 'auto', brokers)
  for (const mode of modes) {
    add('redelivery', mode, 1)
    if (mode === 'auto' || mode === 'manual') add('redelivery', mode, 3)
    if (!['share', 'streams', 'assign', 'never'].includes(mode))
      add('member-join', mode, mode === 'manual' ? 3 : 1)
  }
}
const waiting = checks.values()
await Promise.all(
  Array.from({ length: SIDE_BY_SIDE }, async () => {
    for (const next of waiting) await next()
  }),
)
endConsumers()
process.exit()
