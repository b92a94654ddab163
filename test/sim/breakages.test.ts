import { expect, onTestFinished, test, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import { Run } from '../../src/broker/log/keys/run.ts'
import { Log } from '../../src/broker/log/log.ts'
import { MetadataDelta } from '../../src/broker/metadata/metadata-delta.ts'
import { FetchResponseBuilder } from '../../src/broker/replica/fetch/fetch-response-builder.ts'
import { FollowerHealing } from '../../src/broker/replica/follower/follower-healing.ts'
import { LogComparison } from '../../src/broker/replica/leader/log-comparison.ts'
import { RemoteReader } from '../../src/broker/tiered/reading/remote-reader.ts'
import {
  acknowledgementsLost,
  decisionsLost,
  droppedNames,
  lostUploads,
  lyingSync,
  lyingWalSync,
  markersLost,
  noDeduplication,
  noReplay,
  noTimeouts,
  nothingHeldBack,
  positionsLost,
  removeAtOnce,
  staleReads,
  syncWaitsForBucket,
} from './breakages.ts'
import type { FaultName } from './faults.ts'
import { type Breakage, simulate } from './simulate.ts'
import { simulateCluster } from './simulate-cluster.ts'
import type { Cast } from './workload/cast.ts'
import { counters } from './workload/counters.ts'
import { everyday } from './workload/everyday.ts'
import { groups } from './workload/groups.ts'
import { light } from './workload/light.ts'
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
    const options = { seed, cast, settings, faults, breakage, tiered: false, durationMs: 8_000 }
    const { broken } = await simulate({ like: null, ...options })
    found.push(...broken.filter((line) => check.test(line)))
  }
  expect(found).not.toEqual([])
})

test.each(worlds)('the checks find nothing without %s', async (_name, cast, _breakage, faults) => {
  const settings = { 'log.segment.bytes': '4000' }
  const { broken } = await simulate({ seed: 1, cast, settings, faults, durationMs: 8_000 })
  expect(broken).toEqual([])
})

test('the checks detect a key index that forgets what it has written to disk', async () => {
  const spy = vi.spyOn(Run.prototype, 'walk').mockReturnValue(true)
  onTestFinished(() => spy.mockRestore())
  const options = { seed: 1, cast: counters, settings: {}, faults: [], durationMs: 1_500 }
  const broken = (await simulate(options)).broken.join('\n')
  expect(broken).toMatch(/^one-chain /m)
  expect(broken).toMatch(/^key-reads-are-current /m)
})

async function brokenWithBucket(cast: Cast, breakage: Breakage = {}): Promise<string> {
  const options = { seed: 1, cast, settings: {}, faults: [], tiered: true, durationMs: 3_000 }
  return (await simulate({ breakage, ...options })).broken.join('\n')
}

test('the checks detect a bucket that loses segments', async () => {
  const broken = await brokenWithBucket(everyday, lostUploads)
  expect(broken).toMatch(/^bucket-has-the-rest /m)
  expect(broken).toMatch(/^nothing-lost /m)
})

test('the checks detect a disk that waits for the bucket', async () => {
  const broken = await brokenWithBucket(everyday, syncWaitsForBucket())
  expect(broken).toMatch(/^nothing-waits-for-the-bucket /m)
})

test('the checks detect old records that are out of range while the bucket is asked', async () => {
  const spy = vi.spyOn(FetchResponseBuilder.prototype, 'addAwaited')
  spy.mockImplementation(function (this: FetchResponseBuilder, target) {
    this.addError(target, ErrorCode.OFFSET_OUT_OF_RANGE)
  })
  onTestFinished(() => spy.mockRestore())
  expect(await brokenWithBucket(everyday)).toMatch(/^never-out-of-range /m)
})

test('the checks detect aborted transactions that the bucket does not list', async () => {
  const { take } = RemoteReader.prototype
  const spy = vi.spyOn(RemoteReader.prototype, 'take')
  spy.mockImplementation(function (this: RemoteReader, wanted) {
    const slice = take.call(this, wanted)
    return slice && { ...slice, aborted: [] }
  })
  onTestFinished(() => spy.mockRestore())
  expect(await brokenWithBucket(transactions)).toMatch(/^only-committed /m)
})

async function earlyLossIn(options: {
  damage?: boolean
  crashes?: boolean
}): Promise<string | undefined> {
  for (let seed = 1; seed <= FEW_SEEDS; seed++) {
    const { broken } = await simulateCluster({
      seed,
      cast: counters,
      tiered: false,
      durationMs: 5_000,
      ...options,
    })
    const found = broken.find((line) => line.includes('no-copy-goes-early'))
    if (found !== undefined) return found
  }
  return undefined
}

test('the checks detect a move to fewer replicas that does not wait', async () => {
  const { finish } = MetadataDelta.prototype
  const spy = vi.spyOn(MetadataDelta.prototype, 'finish')
  spy.mockImplementation(function (this: MetadataDelta, endOffset) {
    const result = finish.call(this, endOffset)
    for (const { partitions } of result.image.topicsById.values()) partitions.forEach(removeAtOnce)
    return result
  })
  onTestFinished(() => spy.mockRestore())
  expect(await earlyLossIn({ crashes: true })).toMatch(/moved from/)
}, 300_000)

test('the checks detect a damaged replica that discards its log to fetch it again', async () => {
  const spy = vi.spyOn(FollowerHealing.prototype, 'heal')
  spy.mockImplementation(async ({ partition: { isElectable, truncation, log } }) => {
    if (isElectable) return
    await Promise.allSettled([
      truncation.follow({ type: 'goes on at', offset: log.logStartOffset }),
    ])
  })
  onTestFinished(() => spy.mockRestore())
  expect(await earlyLossIn({ damage: true })).toMatch(/cut its log/)
}, 300_000)

test('the checks detect a leader that trusts its log after a blackout', async () => {
  vi.spyOn(LogComparison.prototype, 'report').mockReturnValue(false)
  vi.spyOn(LogComparison.prototype, 'next').mockReturnValue({ type: 'serve', startLater: [] })
  onTestFinished(() => void vi.restoreAllMocks())
  const options = { cast: light, tiered: false, blackouts: true, durationMs: 1_300 }
  let [seed, broken] = [0, '']
  // The bad disk must hide its loss, and its node must be elected.
  while (seed < 4 * FEW_SEEDS && broken === '') {
    broken = (await simulateCluster({ seed: ++seed, ...options })).broken.join('\n')
  }
  // An idempotent producer may be the first to notice the loss, as a gap in its sequence numbers.
  expect(broken).toMatch(/nothing-lost|committed-offsets|no-copy-goes-early|OUT_OF_ORDER_SEQUENCE/)
  vi.restoreAllMocks()
  expect((await simulateCluster({ seed, ...options })).broken).toEqual([])
}, 300_000)

test('the checks detect a change that does not end the idleness of a partition', async () => {
  const { attach } = Log.prototype
  const spy = vi.spyOn(Log.prototype, 'attach')
  spy.mockImplementation(function (this: Log, owner) {
    attach.call(this, { ...owner, onChange: undefined })
  })
  onTestFinished(() => spy.mockRestore())
  const options = { cast: light, upkeep: true, tiered: false, durationMs: 5_000 }
  expect((await simulateCluster({ seed: 1, ...options })).broken.join()).toMatch(/idle-is-quiet/)
}, 300_000)
