import { expect, it } from 'vitest'
import { voteOn } from '../../../../../src/services/sql/continuous/input/early-records.ts'
import { LateShare } from '../../../../../src/services/sql/continuous/input/late-share.ts'

/** The event time and the timestamp of a record, in minutes. */
type Times = readonly [time: number, timestamp: number]
const at = (time: number, timestamp: number): Times => [time, timestamp]
const repeated = (count: number, ...records: Times[]) => Array(count).fill(records).flat()
const MONTH = 43_200

it.each<[string, boolean, Times, Times[]]>([
  ['a time ahead of its timestamp', true, at(0, 0), [at(120, 0), at(1, 1)]],
  ['a burst of such times', true, at(0, 0), [...repeated(500, at(120, 0)), at(1, 1)]],
  [
    'a producer whose clock also stamps its records',
    true,
    at(0, 0),
    [at(120, 120), ...repeated(3, at(1, 1))],
  ],
  [
    'one of four records from such a producer',
    true,
    at(0, 0),
    repeated(9, at(120, 120), at(1, 1), at(1, 1), at(1, 1)),
  ],
  [
    'a fast clock in records that are copied later',
    true,
    at(0, MONTH),
    [at(120, MONTH), ...repeated(3, at(1, MONTH))],
  ],
  ['a weekend', false, at(0, 0), repeated(200, at(3_000, 3_000))],
  [
    'a weekend, and then what a device has kept from Friday',
    false,
    at(0, 0),
    [at(3_000, 3_000), ...repeated(200, at(1, 3_000))],
  ],
  ['a weekend in a copy, with a straggler', false, at(0, MONTH), [at(3_000, MONTH), at(1, MONTH)]],
  [
    'a gap, and then records that were late before it',
    false,
    at(0, MONTH),
    [at(120, MONTH), ...repeated(9, at(-1, MONTH))],
  ],
  [
    'a gap, and older records long after it',
    false,
    at(0, MONTH),
    [at(120, MONTH), ...repeated(9, at(1, MONTH + 1))],
  ],
  ['a night in local times east of UTC', false, at(120, 0), repeated(200, at(720, 600))],
])('%s is early: %s', (_, isEarly, [time, timestamp], records) => {
  const arrivals = records.map(([time, timestamp], offset) => ({
    offset,
    time: time * 60_000,
    timestampMs: timestamp * 60_000,
    sizeBytes: 10,
  }))
  const past = { time: time * 60_000, leadMs: (time - timestamp) * 60_000 }
  expect(voteOn(arrivals, 0, past, { delayMs: 5_000, maxAheadMs: 300_000 }).isEarly).toBe(isEarly)
})

it('a month of stragglers is no loss, and does not hide one', () => {
  const share = new LateShare()
  for (let minute = 0; minute < MONTH; minute++) share.add(1_000, 50, minute * 60_000)
  expect(share.wasLarge).toBe(false)
  share.add(1_000, 330, MONTH * 60_000)
  expect(share.wasLarge).toBe(true)
})
