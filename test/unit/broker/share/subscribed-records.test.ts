import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { LeaseOutcome } from '#protocol'
import {
  type LeaseRange,
  type RangeSettlement,
  SubscribedRecords,
} from '../../../../src/broker/share/subscribed-records.ts'
import { MAX_STORED, Window } from '../../../../src/broker/share/window.ts'

const BATCH = 4

/** A partition whose records have these keys, and a leader that can be replaced. */
function partitionOf(keys: readonly string[], isExactlyOnce: boolean) {
  const terms = { isOrderedByKey: true, minBackoffMs: 0, maxBackoffMs: 0, lastAttempt: 0 }
  const load = (from?: SubscribedRecords) => {
    const start = from?.startOffset ?? 0
    const loaded = new SubscribedRecords(
      start,
      from?.toBatches() ?? [],
      () => ({ isExactlyOnce, ...terms }),
      { now: () => 1, monotonicMs: () => 1 },
    )
    loaded.startInspecting(true)
    return loaded
  }
  let records = load()
  const window = new Window({ count: 0 }, () => {
    throw new Error('a subscription needs no config')
  })
  window.subscribe()
  let leaseEpoch = 0
  function pick(maxRecords: number): LeaseRange[] {
    leaseEpoch++
    const limits = { lockedUntilMs: 10, maxRecords, isStrict: true, count: 0, isOver: false }
    const acquisition = { memberId: String(leaseEpoch), ...limits }
    const picker = records.picker(acquisition)
    const leases: LeaseRange[] = []
    for (let at = picker.nextToRead(0); at < keys.length && !acquisition.isOver;) {
      if (at >= records.endOffset && window.room(records) <= 0) break
      const firstOffset = at - (at % BATCH)
      const batch = { firstOffset, lastOffset: Math.min(keys.length, firstOffset + BATCH) - 1 }
      const from = (first: number) =>
        keys
          .slice(first, batch.lastOffset + 1)
          .map((key, index) => ({ offset: first + index, key: Buffer.from(key), notBeforeMs: 0 }))
      records.inspect(batch, from, () => window.room(records))
      for (const { firstOffset: first, lastOffset, deliveryCount } of picker.acquire(batch, 0)) {
        for (let offset = first; offset <= lastOffset; offset++) {
          leases.push({ firstOffset: offset, lastOffset: offset, deliveryCount, leaseEpoch })
        }
      }
      at = picker.nextToRead(batch.lastOffset + 1)
    }
    return leases.length === 0 && picker.beginsLater ? pick(maxRecords) : leases
  }
  return {
    pick,
    settle: (lease: LeaseRange, type: RangeSettlement['type']) =>
      records.settle([lease], { type, lockedUntilMs: () => 10 }, keys.length)[0],
    expire: () => {
      records.expire(10)
      records.wake(10)
    },
    failOver: () => {
      records = load(records)
    },
    startOffset: () => records.startOffset,
    storedCount: () => records.toBatches().length,
  }
}

const steps = fc.array(
  fc.tuple(
    fc.constantFrom('pick', 'pick', 'accept', 'accept', 'accept', 'release', 'expire', 'failOver'),
    fc.nat(30),
  ),
  { maxLength: 80, size: 'max' },
)

it('delivers no record before an open one of its key, and none that was accepted exactly once', async () => {
  const keysOf = fc.array(fc.constantFrom('a', 'a', 'b', 'c'), { minLength: 1, maxLength: 20 })
  const property = fc.property(keysOf, fc.boolean(), steps, (keys, isExactlyOnce, all) => {
    const partition = partitionOf(keys, isExactlyOnce)
    const leases: LeaseRange[] = []
    const accepted = new Set<number>()
    const accept = (lease: LeaseRange) => {
      if (partition.settle(lease, 'accept') === LeaseOutcome.applied)
        accepted.add(lease.firstOffset)
    }
    const pick = (count: number) => {
      const picked = partition.pick(count)
      const offsets = picked.map(({ firstOffset }) => firstOffset)
      for (const offset of offsets) {
        if (isExactlyOnce) expect(accepted).not.toContain(offset)
        const earlier = [...keys.keys()].filter((it) => it < offset && keys[it] === keys[offset])
        expect(earlier.filter((it) => !accepted.has(it) && !offsets.includes(it))).toEqual([])
      }
      leases.push(...picked)
      return picked
    }
    for (const [step, number] of all) {
      const lease = leases.at(-1 - (number % leases.length))
      if (step === 'pick') pick(1 + (number % 7))
      else if (step === 'expire' || step === 'failOver') partition[step]()
      else if (lease !== undefined && step === 'accept') accept(lease)
      else if (lease !== undefined) partition.settle(lease, 'release')
    }
    partition.expire()
    for (let picked = pick(5); picked.length > 0; picked = pick(5)) picked.forEach(accept)
    expect(accepted.size).toBe(keys.length)
    expect(partition.startOffset()).toBe(keys.length)
  })
  await fc.assert(property, { numRuns: 200 })
})

it('a new leader honours the lease of its predecessor, until it has leased the record again', () => {
  const partition = partitionOf(['a', 'b'], true)
  const [first, second] = partition.pick(2)
  partition.failOver()
  expect(partition.settle(first!, 'accept')).toBe(LeaseOutcome.applied)
  partition.failOver()
  expect(partition.pick(2)).toEqual([])
  partition.expire()
  expect(partition.pick(2)).toMatchObject([{ firstOffset: 1 }])
  expect(partition.settle(second!, 'accept')).toBe(LeaseOutcome.stale)
})

it('refuses the id of an expired lease, however many records were accepted since', () => {
  const partition = partitionOf(Array(2 * MAX_STORED + 10).fill('a'), true)
  const [expired] = partition.pick(1)
  partition.expire()
  const [again] = partition.pick(1)
  for (let picked = [again!]; picked.length > 0; picked = partition.pick(1_000)) {
    for (const lease of picked) partition.settle(lease, 'accept')
  }
  expect(partition.settle(expired!, 'accept')).toBe(LeaseOutcome.stale)
  expect(partition.settle(again!, 'accept')).toBe(LeaseOutcome.applied)
})

it('reads past the adjoining records of a stuck key, while their gaps can be stored', () => {
  const stretch = ['stuck', 'stuck', 'stuck', 'other']
  const keys = Array.from({ length: MAX_STORED }, () => stretch).flat()
  const partition = partitionOf(keys, false)
  partition.pick(1)
  for (let picked = partition.pick(1_000); picked.length > 0; picked = partition.pick(1_000)) {
    for (const lease of picked) partition.settle(lease, 'accept')
  }
  expect(partition.storedCount()).toBeGreaterThan(0.85 * MAX_STORED)
  expect(partition.storedCount()).toBeLessThan(MAX_STORED)
  partition.expire()
  expect(partition.pick(1_000)).toHaveLength(1_000)
})
