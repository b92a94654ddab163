import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { Acquirer } from '../../../../src/broker/share/acquirer.ts'
import { isDone } from '../../../../src/broker/share/delivery.ts'
import { InFlight } from '../../../../src/broker/share/in-flight.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { baseOffsetOf, lastOffsetOf, sizeOf } from '../../../../src/records/batch.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { NOW_MS } from '../../manual-clock.ts'

const OPTIONS = { deliveryLimit: () => 5, writesDeadLetters: () => false }
const config = new BrokerConfig()

interface Batch {
  readonly kind: 'data' | 'aborted' | 'marker' | 'compacted'
  readonly keys: readonly string[]
}

/** A partition whose reads return two batches, and end when the test says so. */
class Partition {
  /** The keys of the records to deliver, by offset. */
  readonly keys = new Map<number, string>()
  readonly batches: Buffer[] = []
  readonly suspended: (() => void)[] = []
  readonly log = {
    logStartOffset: 0,
    read: async (offset: number) => {
      expect(offset).toBeGreaterThanOrEqual(this.log.logStartOffset)
      await new Promise<void>((resolve) => this.suspended.push(resolve))
      const chunks = this.batches.filter((each) => lastOffsetOf(each, 0) >= offset).slice(0, 2)
      return { chunks, sizeBytes: 1, nextOffset: lastOffsetOf(chunks.at(-1)!, 0) + 1 }
    },
    abortedTransactions: () => [{ producerId: 1, firstOffset: 0 }],
  }
  endOffset = 0
  records = new InFlight(0, [], OPTIONS)
  acquirer: Acquirer
  #lastEpoch = 0

  constructor(
    batches: readonly Batch[],
    readonly locks: number,
    /** If they use up the limit of the broker, `locks` is all that can be in flight. */
    readonly waitingElsewhere = 0,
  ) {
    for (const { kind, keys } of [...batches, { kind: 'data', keys: ['last'] }]) {
      const baseOffset = this.endOffset
      this.endOffset += keys.length
      if (kind === 'compacted') continue
      if (kind === 'data')
        for (const [at, key] of keys.entries()) this.keys.set(baseOffset + at, key)
      const records = keys.map((key) => ({ key: Buffer.from(key), value: null }))
      const marks = { control: kind === 'marker', transactional: kind !== 'data' }
      const producerId = kind === 'aborted' ? 1 : 2
      this.batches.push(buildBatch({ records, baseOffset, timestampMs: 0, producerId, ...marks }))
    }
    this.acquirer = this.#newAcquirer()
  }

  #newAcquirer(): Acquirer {
    const group = {
      ...config.groupConfig(undefined),
      'share.partition.max.record.locks': this.locks,
    }
    const topic = config.topicConfig(undefined)
    const options = {
      key: { groupId: 'g', topicId: 't', partition: 0 },
      source: { log: this.log, config: topic, readableUpTo: () => this.endOffset },
      config: () => group,
      waitingRecords: { count: this.waitingElsewhere },
      clock: { now: () => NOW_MS, endOfTick: (run: () => void) => this.suspended.push(run) },
      logger: quietLogger,
    }
    return new Acquirer(options, () => undefined)
  }

  async failOver(): Promise<void> {
    await this.finishRequests()
    const { startOffset, parked, lostCount } = this.records
    this.records = new InFlight(startOffset, this.records.toBatches(), OPTIONS, parked.toStored())
    this.records.lostCount = lostCount
    this.acquirer = this.#newAcquirer()
  }

  /** Throws unless the response has each of its records once, and in order. */
  async lease(maxRecords: number, isOrderedByKey = true) {
    const leaseEpoch = ++this.#lastEpoch
    const limits = { lockedUntilMs: 1, maxRecords, isStrict: true }
    const acquisition = { memberId: leaseEpoch, count: 0, isOver: false, ...limits }
    this.acquirer.lease(isOrderedByKey)
    const taken = await this.acquirer.take(this.records, acquisition, 1e6, () => true)
    const bytes = Buffer.concat(taken.records)
    const sent = []
    for (let at = 0; at < bytes.length; at += sizeOf(bytes, at)) {
      sent.push(...range(baseOffsetOf(bytes, at), lastOffsetOf(bytes, at)))
    }
    expect(sent).toEqual([...new Set(sent)].sort((left, right) => left - right))
    return taken.acquired.flatMap(({ firstOffset, lastOffset, deliveryCount }) => {
      expect(sent).toEqual(expect.arrayContaining(range(firstOffset, lastOffset)))
      return range(firstOffset, lastOffset).map((offset) => ({ offset, deliveryCount, leaseEpoch }))
    })
  }

  async resume(index = 0): Promise<void> {
    this.suspended.splice(index % this.suspended.length, 1)[0]?.()
    for (let step = 0; step < 10; step++) await undefined
  }

  async finishRequests(): Promise<void> {
    for (let steps = 0; this.suspended.length > 0; steps++) {
      if (steps > 5_000) throw new Error('a request does not end')
      await this.resume()
    }
  }
}

function range(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, index) => first + index)
}

const logs = fc.array(
  fc.record<Batch>({
    kind: fc.constantFrom('data', 'data', 'data', 'aborted', 'marker', 'compacted'),
    keys: fc.array(fc.constantFrom(...'abcdef'), { minLength: 1, maxLength: 4 }),
  }),
  { minLength: 4, maxLength: 12 },
)
const STEPS = ['lease', 'resume', 'resume', 'resume', 'accept', 'release', 'rare']
const steps = fc.array(fc.tuple(fc.constantFrom(...STEPS), fc.nat(9)), {
  minLength: 30,
  maxLength: 100,
})

it('concurrent requests lease each committed record, in the order of its key', async () => {
  const run = async (log: Batch[], steps: [string, number][], locks: number) => {
    const partition = new Partition(log, locks)
    const open = new Map(partition.keys)
    const held = []
    const requests: Promise<unknown>[] = []
    const lease = async (count: number) => {
      for (const each of await partition.lease(count)) {
        held.push(each)
        if (each.offset < partition.log.logStartOffset) continue
        const first = [...open].find(([, key]) => key === partition.keys.get(each.offset))
        expect(first?.[0]).toBe(each.offset)
      }
    }
    const settle = (type: string, index: number) => {
      const [each] = held.splice(index % held.length, 1)
      if (each === undefined) return
      if (type === 'accept') open.delete(each.offset)
      expect(partition.records.settleLease({ type, ...each })).toBe(true)
    }
    for (const [step, number] of steps) {
      if (step === 'lease') requests.push(lease(number + 1).catch((error) => error))
      else if (step === 'resume') await partition.resume(number)
      else if (step !== 'rare') settle(step, number)
      else if (number < 3) {
        await partition.failOver()
        held.length = 0
      } else if (number < 6 && partition.log.logStartOffset < partition.endOffset - 1) {
        open.delete(partition.log.logStartOffset++)
      }
    }
    for (let rounds = 0; ; rounds++) {
      await partition.finishRequests()
      while (held.length > 0) settle('accept', 0)
      if (!partition.acquirer.hasMore(partition.records)) break
      expect(rounds).toBeLessThan(200)
      requests.push(lease(5).catch((error) => error))
    }
    expect((await Promise.all(requests)).filter(Boolean)).toEqual([])
    expect([...open.keys()]).toEqual([])
    expect(partition.records.startOffset).toBe(partition.endOffset)
  }
  await fc.assert(fc.property(logs, steps, fc.constantFrom(2, 5, 100), run), { numRuns: 100 })
})

it('a response stays in order when another request begins to ask for order by key', async () => {
  const batches = [...'abcdef'].map((key) => ({ kind: 'data' as const, keys: [key] }))
  const partition = new Partition(batches, 100)
  const first = partition.lease(1, false)
  await partition.finishRequests()
  const second = partition.lease(100, false)
  await partition.resume()
  partition.records.settleLease({ type: 'release', lockedUntilMs: 0, ...(await first)[0]! })
  partition.acquirer.lease(true)
  await partition.finishRequests()
  expect((await second).map(({ offset }) => offset)).toEqual([1, 2, 3, 4])
})

const FAILING = ['x', 'y'.repeat(100)]
const longLogs = fc.array(
  fc.record<Batch>({
    kind: fc.constantFrom('data', 'data', 'data', 'data', 'aborted', 'compacted'),
    keys: fc.array(fc.constantFrom('x', 'x', ...FAILING, 'a', 'b'), {
      minLength: 8,
      maxLength: 16,
    }),
  }),
  { minLength: 50, maxLength: 60 },
)

it('failing keys hold up no others, and their records come in order or count as lost', async () => {
  const run = async (log: Batch[], dice: number[], removes: boolean) => {
    // Unread offsets without a record would count as lost too.
    const partition = new Partition(
      removes ? log.map(({ keys }) => ({ kind: 'data', keys })) : log,
      110,
      500_000,
    )
    const open = new Map(partition.keys)
    let removedCount = 0
    let round = 0
    const deliver = async (fails: (key: string) => boolean) => {
      const die = dice[round++ % dice.length]!
      const requests = [partition.lease(3), partition.lease(1)]
      await partition.resume(die)
      await partition.finishRequests()
      const leases = (await Promise.all(requests)).flat()
      for (const { offset } of leases) {
        expect([...open].find(([, key]) => key === open.get(offset))?.[0]).toBe(offset)
      }
      for (const lease of leases) {
        const type = fails(open.get(lease.offset)!) ? 'release' : 'accept'
        partition.records.settleLease({ type, ...lease })
        if (type === 'accept') open.delete(lease.offset)
      }
      expect(partition.records.openCount).toBeLessThanOrEqual(110 + FAILING.length)
      expect(round).toBeLessThan(3_000)
      if (die % 10 === 0) await partition.failOver()
      if (!removes || round % 40 > 0) return
      const { log, endOffset } = partition
      for (const to = Math.min(endOffset, log.logStartOffset + die); log.logStartOffset < to;) {
        if (open.delete(log.logStartOffset++)) removedCount++
      }
    }
    const isFailing = (key: string) => FAILING.includes(key)
    while (![...open.values()].every(isFailing)) await deliver(isFailing)

    // What a release without parked keys takes for done.
    const { records } = partition
    const done = records.toBatches().filter(({ deliveryState }) => isDone(deliveryState))
    const offsets = done.flatMap(({ firstOffset, lastOffset }) => range(firstOffset, lastOffset))
    expect([...range(0, records.startOffset - 1), ...offsets].filter((it) => open.has(it))).toEqual(
      [],
    )
    const lag = partition.endOffset - records.startOffset - records.completeCount
    expect(lag + records.lostCount).toBe(open.size + removedCount)

    while (open.size > 0) await deliver(() => round % 7 === 0)
    await deliver(isFailing)
    expect(partition.records.startOffset).toBe(partition.endOffset)
    expect(partition.records.lostCount).toBe(removedCount)
  }
  const dice = fc.array(fc.nat(50), { minLength: 23, maxLength: 23 })
  await fc.assert(fc.property(longLogs, dice, fc.boolean(), run), {
    numRuns: 8,
    endOnFailure: true,
  })
})
