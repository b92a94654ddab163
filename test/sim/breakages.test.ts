import { expect, test } from 'vitest'
import {
  acknowledgementsLost,
  decisionsLost,
  droppedNames,
  lyingSync,
  lyingWalSync,
  markersLost,
  noDeduplication,
  noReplay,
  noTimeouts,
  nothingHeldBack,
  positionsLost,
  staleReads,
} from './breakages.ts'
import type { FaultName } from './faults.ts'
import { type Breakage, simulate } from './simulate.ts'
import type { Cast } from './workload/cast.ts'
import { everyday } from './workload/everyday.ts'
import { groups } from './workload/groups.ts'
import { transactions } from './workload/transactions.ts'

/**
 * Number of seeds within which the checks must detect a breakage, so that `npm test` would detect
 * it too.
 */
const FEW_SEEDS = 8

const CUTS: FaultName[] = ['power cut']

const LOSS = /^(nothing-lost|acked-is-durable|end-offset-never-back|one-value-per-offset) /

const worlds: readonly [string, Cast, Breakage, FaultName[], RegExp][] = [
  ['an fdatasync that stores nothing', everyday, lyingSync, CUTS, LOSS],
  ['a write-ahead log that is not synced', everyday, lyingWalSync, CUTS, LOSS],
  ['a write-ahead log that is not replayed', everyday, noReplay, CUTS, LOSS],
  [
    'directory changes lost in a power cut',
    everyday,
    droppedNames,
    CUTS,
    /^(nothing-lost|end-offset-never-back|acked-is-durable|topic-lifetime|log-start-never-back|no-lag-at-the-end) /,
  ],
  [
    'producers that resend under a new producer id',
    everyday,
    noDeduplication,
    ['resets', 'process crash'],
    /^no-duplicates /,
  ],
  ['outdated committed offsets', everyday, staleReads, [], /^committed-offsets /],
  [
    'a last stable offset that is ignored',
    transactions,
    nothingHeldBack,
    [],
    /^nothing-before-commit /,
  ],
  [
    'markers lost in a power cut',
    transactions,
    markersLost,
    CUTS,
    /^(ended-as-acked|last-stable-offset) /,
  ],
  [
    'transaction outcomes reported before they are durable',
    transactions,
    decisionsLost,
    CUTS,
    /^(one-outcome|ended-as-acked) /,
  ],
  ['committed offsets lost in a power cut', transactions, positionsLost, CUTS, /^copied-once /],
  ['acknowledgements lost in a power cut', groups, acknowledgementsLost, CUTS, /^done-once /],
  ['abandoned transactions that never time out', transactions, noTimeouts, [], /^ended-as-acked /],
]

test.each(worlds)('the checks detect %s', async (_name, cast, breakage, faults, check) => {
  const found: string[] = []
  for (let seed = 1; seed <= FEW_SEEDS && found.length === 0; seed++) {
    const settings = { 'log.segment.bytes': '4000' }
    const { broken } = await simulate({ seed, cast, settings, faults, breakage, durationMs: 8_000 })
    found.push(...broken.filter((line) => check.test(line)))
  }
  expect(found).not.toEqual([])
})

test.each(worlds)('the checks find nothing without %s', async (_name, cast, _breakage, faults) => {
  const settings = { 'log.segment.bytes': '4000' }
  const { broken } = await simulate({ seed: 1, cast, settings, faults, durationMs: 8_000 })
  expect(broken).toEqual([])
})
