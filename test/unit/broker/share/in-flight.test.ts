import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import type { Acquisition } from '../../../../src/broker/share/acquisition.ts'
import { Acknowledge } from '../../../../src/broker/share/delivery.ts'
import { InFlight } from '../../../../src/broker/share/in-flight.ts'
import { codeOf } from '../../code-of.ts'
import { RecordByRecord } from './record-by-record.ts'

const LIMIT = 3
const options = { deliveryLimit: () => LIMIT, writesDeadLetters: () => false }
const batch = (firstOffset: number, lastOffset: number) => ({ firstOffset, lastOffset })

function by(memberId: string, more: Partial<Acquisition> = {}): Acquisition {
  const limits = { maxRecords: 500, isStrict: false, count: 0, isOver: false }
  return { memberId, lockedUntilMs: 100, ...limits, ...more }
}

const accept = (firstOffset: number, lastOffset: number, ...types: number[]) => ({
  firstOffset,
  lastOffset,
  acknowledgeTypes: types.length === 0 ? [Acknowledge.accept] : types,
})

describe('records in flight', () => {
  it('are locked by one member until it acknowledges them', async () => {
    const records = new InFlight(10, [], options)
    expect(records.acquire(batch(10, 14), by('a'), 100)).toEqual([
      { firstOffset: 10, lastOffset: 14, deliveryCount: 1 },
    ])
    expect(records.acquire(batch(10, 14), by('b'), 100)).toEqual([])
    expect(await codeOf(() => records.acknowledge('b', [accept(10, 10)], 0))).toBe(
      ErrorCode.INVALID_RECORD_STATE,
    )
    records.acknowledge('a', [accept(11, 12)], 0)
    expect([records.startOffset, records.openCount, records.completeCount]).toEqual([10, 3, 2])
    records.acknowledge('a', [accept(10, 10)], 0)
    expect([records.startOffset, records.openCount, records.completeCount]).toEqual([13, 2, 0])
  })

  it('are delivered in fewer numbers after some failures, but still across batches of the log', () => {
    const records = new InFlight(0, [], { ...options, deliveryLimit: () => 10 })
    const batches = [batch(0, 45), batch(46, 46), batch(47, 511), batch(512, 600)]
    const acquire = (acquisition: Acquisition) =>
      batches.flatMap((each) =>
        acquisition.isOver ? [] : records.acquire(each, acquisition, 1_000),
      )
    const counts: number[] = []
    for (let delivery = 1; delivery <= 10; delivery++) {
      const acquisition = by('a', { maxRecords: 512 })
      acquire(acquisition)
      counts.push(acquisition.count)
      records.release('a')
    }
    expect(counts).toEqual([512, 512, 512, 512, 512, 256, 128, 64, 32, 1])
    const next = by('a', { maxRecords: 512 })
    acquire(next)
    expect(next.count, 'the last delivery is alone').toBe(1)
  })

  it('are acknowledged all or not at all', async () => {
    const records = new InFlight(0, [], options)
    records.acquire(batch(0, 4), by('a'), 100)
    records.acknowledge('a', [accept(2, 2)], 0)
    const before = records.toBatches()
    expect(await codeOf(() => records.acknowledge('a', [accept(0, 0), accept(1, 3)], 0))).toBe(
      ErrorCode.INVALID_RECORD_STATE,
    )
    expect(await codeOf(() => records.acknowledge('a', [accept(0, 5)], 0))).toBe(
      ErrorCode.INVALID_REQUEST,
    )
    expect(records.toBatches()).toEqual(before)
  })

  it('accept one acknowledgement type for each record, or one for all', async () => {
    const records = new InFlight(0, [], options)
    records.acquire(batch(0, 5), by('a'), 100)
    const { accept: yes, release, reject, renew, gap } = Acknowledge
    records.acknowledge('a', [accept(0, 5, yes, release, release, reject, renew, gap)], 500)
    expect(records.startOffset).toBe(1)
    expect(records.acquire(batch(0, 5), by('b'), 100)).toEqual([
      { firstOffset: 1, lastOffset: 2, deliveryCount: 2 },
    ])
    expect(records.expire(400)).toBe(true)
    expect(await codeOf(() => records.acknowledge('a', [accept(4, 4)], 0))).toBe(ErrorCode.NONE)
  })

  it('are available again when their lock expires', async () => {
    const records = new InFlight(0, [], options)
    records.acquire(batch(0, 1), by('a', { lockedUntilMs: 50 }), 100)
    expect(records.nextExpiryMs()).toBe(50)
    expect([records.expire(49), records.expire(50)]).toEqual([false, true])
    expect(records.nextAvailable(0)).toBe(0)
    expect(await codeOf(() => records.acknowledge('a', [accept(0, 1)], 0))).toBe(
      ErrorCode.INVALID_RECORD_STATE,
    )
  })

  it('are given up after the maximum number of deliveries, the last of which contains a single record', () => {
    const records = new InFlight(0, [], options)
    for (const delivered of [
      [0, 4],
      [0, 4],
      [0, 0],
    ] as const) {
      const [first] = records.acquire(batch(0, 4), by('a'), 100)
      expect([first?.firstOffset, first?.lastOffset]).toEqual(delivered)
      records.release('a')
    }
    expect(records.startOffset).toBe(1)
  })

  it('stay with the member that has them when the delivery limit falls during a fetch', () => {
    let deliveryLimit = 10
    const records = new InFlight(0, [], { ...options, deliveryLimit: () => deliveryLimit })
    for (let delivery = 1; delivery <= 5; delivery++) {
      records.acquire(batch(0, 19), by('a'), 100)
      records.release('a')
    }
    const acquisition = by('a')
    records.acquire(batch(0, 9), acquisition, 100)
    deliveryLimit = 6
    expect(records.acquire(batch(10, 19), acquisition, 100)).toEqual([])
    expect([acquisition.count, acquisition.isOver]).toEqual([10, true])
    expect(records.nextAvailable(0)).toBe(10)
  })

  it('are delivered together both times when the delivery limit is 2', () => {
    const records = new InFlight(0, [], { ...options, deliveryLimit: () => 2 })
    for (const deliveryCount of [1, 2]) {
      const acquired = records.acquire(batch(0, 4), by('a'), 100)
      expect(acquired).toEqual([{ firstOffset: 0, lastOffset: 4, deliveryCount }])
      records.release('a')
    }
    expect(records.startOffset).toBe(5)
  })

  it('are acquired in whole batches, or in the exact number requested', () => {
    const records = new InFlight(0, [], options)
    const loose = by('a', { maxRecords: 3 })
    expect(records.acquire(batch(0, 9), loose, 100)[0]?.lastOffset).toBe(9)
    expect(loose).toMatchObject({ count: 10, isOver: true })
    const strict = by('b', { maxRecords: 3, isStrict: true })
    expect(records.acquire(batch(10, 19), strict, 100)[0]?.lastOffset).toBe(12)
    expect(strict).toMatchObject({ count: 3, isOver: true })
  })

  it('are limited in number', () => {
    const records = new InFlight(0, [], options)
    expect(records.acquire(batch(0, 9), by('a'), 4)[0]?.lastOffset).toBe(3)
    expect([records.endOffset, records.openCount]).toEqual([4, 4])
    expect(records.acquire(batch(0, 9), by('a'), 0)).toEqual([])
  })

  it('wait until their dead letter is written', () => {
    const records = new InFlight(0, [], { ...options, writesDeadLetters: () => true })
    records.acquire(batch(0, 2), by('a'), 100)
    records.acknowledge('a', [accept(0, 2, Acknowledge.reject)], 0)
    const dead = [{ firstOffset: 0, lastOffset: 2, deliveryCount: 1, isRejected: true }]
    expect(records.takeDead()).toEqual(dead)
    expect(records.takeDead()).toEqual([])
    expect(records.acquire(batch(0, 2), by('b'), 100)).toEqual([])
    expect(records.expire(Number.MAX_SAFE_INTEGER)).toBe(false)
    // The next leader writes the dead letter.
    const next = new InFlight(0, records.toBatches(), { ...options, writesDeadLetters: () => true })
    expect(next.takeDead()).toEqual(dead)
    next.deadLettersWritten(dead)
    expect([next.startOffset, next.openCount]).toEqual([3, 0])
  })

  it('are archived when the log start offset passes them', async () => {
    const records = new InFlight(0, [], options)
    records.acquire(batch(0, 9), by('a'), 100)
    records.beginAt(5)
    expect([records.startOffset, records.openCount]).toEqual([5, 5])
    expect(await codeOf(() => records.acknowledge('a', [accept(0, 9)], 0))).toBe(ErrorCode.NONE)
    expect(records.startOffset).toBe(10)
    records.beginAt(50)
    expect([records.startOffset, records.endOffset]).toEqual([50, 50])
  })

  it('exclude control batches and offsets that are not in the log', () => {
    const records = new InFlight(0, [], options)
    records.skip(0, 1)
    expect(records.startOffset).toBe(2)
    expect(records.acquire(batch(5, 6), by('a'), 100)).toHaveLength(1)
    expect([records.startOffset, records.openCount]).toEqual([5, 2])
  })

  it('include records before a marker that did not fit within the limit', () => {
    const records = new InFlight(0, [], options)
    records.acquire(batch(0, 9), by('a'), 4)
    records.skip(10, 10)
    expect([records.endOffset, records.openCount]).toEqual([4, 4])
    records.acknowledge('a', [accept(0, 3)], 0)
    expect(records.acquire(batch(0, 9), by('a'), 100)).toEqual([
      { firstOffset: 4, lastOffset: 9, deliveryCount: 1 },
    ])
  })

  it('behave as if each record were tracked separately', async () => {
    const offset = fc.nat(40)
    const member = fc.constantFrom('a', 'b', 'c')
    const types = fc.array(fc.nat(4), { minLength: 1, maxLength: 6 })
    const step = fc.oneof(
      fc.record({
        do: fc.constant('acquire' as const),
        member,
        at: offset,
        size: fc.nat(6),
        max: fc.integer({ min: 1, max: 8 }),
        isStrict: fc.boolean(),
        room: fc.nat(12),
      }),
      fc.record({
        do: fc.constant('acknowledge' as const),
        member,
        at: offset,
        types,
        isOneForAll: fc.boolean(),
      }),
      fc.record({ do: fc.constant('release' as const), member }),
      fc.record({ do: fc.constant('wait' as const), ms: fc.nat(60) }),
      fc.record({ do: fc.constant('skip' as const), at: offset, size: fc.nat(3) }),
      fc.record({ do: fc.constant('bury' as const) }),
      fc.record({ do: fc.constant('begin' as const), at: offset }),
      fc.record({ do: fc.constant('restart' as const) }),
    )
    await fc.assert(
      fc.property(fc.boolean(), fc.array(step, { maxLength: 60 }), (writesDeadLetters, steps) => {
        const both = new RecordByRecord(LIMIT, writesDeadLetters)
        for (const each of steps) both.take(each)
      }),
      { numRuns: 100 },
    )
  })
})
