import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { InFlight } from '../../../../src/broker/share/in-flight.ts'
import { MAX_PARKED_KEYS } from '../../../../src/broker/share/parked-keys.ts'
import { shareStateCodec } from '../../../../src/broker/share/state-records.ts'
import { MAX_WAITING, Window } from '../../../../src/broker/share/window.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { groupKeyRows } from '../../../../src/config/keys.ts'

const OPTIONS = { deliveryLimit: () => 5, writesDeadLetters: () => false }
const BATCH = 4

interface Logged {
  /** Undefined for a record that compaction has removed. */
  key: string | null | undefined
  dueMs: number
}

/** A log in batches of four, read as `SharePartition` reads it. */
class Partition {
  nowMs = 1
  records = new InFlight(0, [], OPTIONS)

  constructor(
    readonly log: readonly Logged[],
    readonly room: (records: InFlight) => number,
  ) {
    this.records.startInspecting(true)
  }

  failOver() {
    this.records = new InFlight(this.records.startOffset, this.records.toBatches(), OPTIONS)
    this.records.wake(this.nowMs)
    this.records.startInspecting(true)
  }

  lease(maxRecords: number) {
    const { records, log, nowMs } = this
    const limits = { lockedUntilMs: 1, maxRecords, isStrict: true }
    const acquisition = { memberId: 1, count: 0, isOver: false, ...limits }
    const leased = []
    for (let at = records.nextToRead(0); at < log.length && !acquisition.isOver;) {
      if (at >= records.endOffset && this.room(records) <= 0) break
      const firstOffset = at - (at % BATCH)
      const batch = { firstOffset, lastOffset: Math.min(firstOffset + BATCH, log.length) - 1 }
      const from = (first: number) =>
        log.slice(first, batch.lastOffset + 1).flatMap(({ key, dueMs }, index) => {
          if (key === undefined) return []
          const notBeforeMs = dueMs > nowMs ? dueMs : 0
          return [
            { offset: first + index, key: key === null ? null : Buffer.from(key), notBeforeMs },
          ]
        })
      expect(records.inspect(batch, from, () => this.room(records))).toBe(true)
      for (const { deliveryCount, ...range } of records.acquire(batch, acquisition, 0)) {
        for (let offset = range.firstOffset; offset <= range.lastOffset; offset++) {
          leased.push({ offset, deliveryCount, leaseEpoch: 1, lockedUntilMs: 0 })
        }
      }
      at = records.nextToRead(batch.lastOffset + 1)
    }
    return leased
  }
}

const logs = fc.array(
  fc.record({
    key: fc.constantFrom('a', 'b', 'c', 'x'.repeat(100), null, undefined),
    dueMs: fc.constantFrom(0, 0, 0, 5, 20),
  }),
  { minLength: 10, maxLength: 40 },
)
const steps = fc.array(
  fc.tuple(
    fc.constantFrom('lease', 'lease', 'accept', 'accept', 'release', 'return', 'wait', 'failOver'),
    fc.nat(9),
  ),
  { minLength: 20, maxLength: 120 },
)

it('leases each record in the order of its key, never early, and all in the end', {
  tags: 'system',
}, async () => {
  const property = fc.property(logs, steps, fc.constantFrom(3, 100), (log, steps, limit) => {
    const partition = new Partition(log, ({ openCount }) => limit - openCount)
    const model = log.map(({ key, dueMs }) => ({
      key,
      dueMs: key === undefined ? 0 : dueMs,
      attempts: 0,
      isDone: false,
    }))
    let held = []
    const isFree = (offset: number) => {
      const { key, dueMs, isDone } = model[offset]!
      const isFirst = key == null || model.slice(0, offset).every((m) => m.key !== key || m.isDone)
      const isHeld = held.some((each) => each.offset === offset)
      return isFirst && !isDone && !isHeld && dueMs <= partition.nowMs
    }
    const lease = (count: number) => {
      const free = [...model.keys()].filter(isFree)
      const leased = partition.lease(count)
      const offsets = leased.map(({ offset }) => offset)
      if (limit > log.length) expect(offsets).toEqual(free.slice(0, count))
      else expect(free).toEqual(expect.arrayContaining(offsets))
      for (const each of leased) expect(each.deliveryCount).toBe(model[each.offset]!.attempts + 1)
      held.push(...leased)
    }
    const settle = (type: string, index: number) => {
      const [each] = held.splice(index % held.length, 1)
      if (each === undefined) return
      const notBeforeMs = type === 'release' ? partition.nowMs + 3 : undefined
      expect(partition.records.settleLease({ type, notBeforeMs, ...each })).toBe(true)
      expect(partition.records.settleLease({ type: 'accept', ...each })).toBe(false)
      const record = model[each.offset]!
      record.isDone = type === 'accept'
      if (type === 'release')
        Object.assign(record, { dueMs: notBeforeMs, attempts: each.deliveryCount })
    }
    const wait = (ms: number) => {
      partition.nowMs += ms
      if (partition.records.nextDueMs <= partition.nowMs) partition.records.wake(partition.nowMs)
    }
    for (const [step, number] of steps) {
      if (step === 'lease') lease(number + 1)
      else if (step === 'wait') wait(number)
      else if (step !== 'failOver') settle(step, number)
      else {
        partition.failOver()
        held = []
      }
    }
    wait(100)
    for (lease(5); held.length > 0; lease(5)) settle('accept', 0)
    expect(model.filter(({ isDone }) => !isDone)).toEqual([])
    expect(partition.records.startOffset).toBe(log.length)
    expect(partition.records.waitingCount).toBe(0)
  })
  await fc.assert(property, { numRuns: 150 })
})

it('the longest state fits into a batch, and is read back', { tags: 'system' }, () => {
  const locks = groupKeyRows.get('share.partition.max.record.locks')!.max!
  const batches = Array.from(
    { length: 2 * (locks + MAX_WAITING + MAX_PARKED_KEYS + 1) },
    (_, offset) => ({
      firstOffset: offset,
      lastOffset: offset,
      deliveryCount: 1,
      ...(offset % 2 === 0
        ? { deliveryState: 0, notBeforeMs: 2e12 + offset }
        : { deliveryState: 2 }),
    }),
  )
  const parked = { key: Buffer.alloc(64), firstOffset: 1, lastOffset: 2, count: 2 }
  const own = { lostCount: 1, parkedKeys: Array(MAX_PARKED_KEYS).fill(parked) }
  const epochs = { stateEpoch: 1, leaderEpoch: 1, snapshotEpoch: 1 }
  const value = { startOffset: 0, completeCount: 1, createdMs: 1, writtenMs: 1, batches, ...epochs }
  const key = { groupId: 'g', topicId: Buffer.alloc(16, 1).toString('base64url'), partition: 0 }
  const stored = shareStateCodec.encode({ value: { ...value, ...own }, ...key })
  // With room for the longest id of a new group.
  expect(stored.value!.length + 4_096).toBeLessThan(new BrokerConfig().get('message.max.bytes'))
  expect(shareStateCodec.decode(stored)?.value?.batches.slice(-2)).toEqual(batches.slice(-2))
  expect(shareStateCodec.decode(stored)?.value).toMatchObject(own)
})

it('records that wait need no lock, up to a limit for the partition and one for the broker', () => {
  const all = { count: 0 }
  const windows = Array.from(
    { length: 51 },
    () => new Window(all, () => new BrokerConfig().groupConfig(undefined)),
  )
  const waiting = (count: number) => ({ openCount: count, waitingCount: count })
  expect(windows[0]!.room(waiting(MAX_WAITING + 500))).toBe(1_500)
  const rooms = windows.map((each) => each.room(waiting(MAX_WAITING)))
  expect(rooms.slice(-2)).toEqual([2_000, 2_000 - MAX_WAITING])
  windows[0]!.close()
  // A request may still be at work on a closed partition.
  windows[0]!.room(waiting(MAX_WAITING))
  expect(windows[50]!.room(waiting(MAX_WAITING))).toBe(2_000)
})
