import { expect, onTestFinished, test, vi } from 'vitest'
import { LogWalClient } from '../../src/broker/log/wal/client.ts'
import {
  lostUploads,
  lyingSync,
  lyingWalSync,
  noErase,
  noReplay,
  noRevocation,
} from './breakages.ts'
import type { LostWrite } from './disk-nodes.ts'
import { logPoints } from './enumeration/all-points.ts'
import { brokenCompactionBy, compactionPoints } from './enumeration/compaction.ts'
import { brokenMetadataLogBy, metadataLogPoints } from './enumeration/metadata-log.ts'
import { brokenBy, pointsOfRecovery, VARIANTS } from './enumeration/recovered-log.ts'
import { brokenTieringBy, tieredPoints } from './enumeration/tiered-log.ts'
import type { WalPoint } from './enumeration/wal/machine.ts'
import { brokenWalBy, STARTS, walPoints, walPointsOfStart } from './enumeration/wal/points.ts'
import { SCRIPTS } from './enumeration/wal/scripts.ts'

// A test that takes a second on an idle machine may take a minute on a busy one.
vi.setConfig({ testTimeout: 180_000 })

const points = await logPoints()
const metadata = await metadataLogPoints()
const compaction = await compactionPoints()

/** In CI it follows from the commit. */
const SEED = Number(process.env['OTTLA_TEST_SEED'] ?? 0)

/**
 * Returns a different sample of the points for each variant and seed.
 * `npm run sim -- --crash-points` tests all of them.
 */
function some<Point>(all: readonly Point[], variant: LostWrite, oneIn = 6): Point[] {
  const first = (VARIANTS.indexOf(variant) + SEED) % oneIn
  return all.filter((_, index) => index % oneIn === first)
}

test('the workload covers every kind of operation on a log', () => {
  expect(points.length).toBeGreaterThan(150)
  const parts = new Set(points.map(({ promises }) => promises.doing))
  const all = ['create', 'append and flush', 'roll', 'checkpoint', 'delete records', 'retention']
  for (const part of [...all, 'truncate', 'move', 'delete the topic']) expect(parts).toContain(part)
})

test.each(VARIANTS)(
  'a log survives a crash at any disk operation, unsynced writes %s',
  async (variant) => {
    const broken: string[] = []
    for (const point of some(points, variant)) broken.push(...(await brokenBy(point, variant)))
    expect(broken).toEqual([])
  },
)

test('a log survives a crash during the recovery from a crash', async () => {
  const broken: string[] = []
  // Recovery would create a topic again that is being deleted.
  const living = points.filter(({ promises }) => !promises.isDeleted)
  for (const point of living.filter((_, index) => index % 60 === SEED % 60)) {
    for (const again of some(await pointsOfRecovery(point, 'torn'), 'torn')) {
      broken.push(...(await brokenBy(again, 'torn')))
    }
  }
  expect(broken).toEqual([])
})

test('a sync that stores nothing is detected', async () => {
  const broken: string[] = []
  for (const point of some(await logPoints(lyingSync.diskSeenBy), 'lost')) {
    broken.push(...(await brokenBy(point, 'lost')))
  }
  expect(broken.join('\n')).toContain('was durable')
})

test.each(VARIANTS)(
  'the metadata survives a crash at any disk operation, unsynced writes %s',
  async (variant) => {
    expect(metadata.length).toBeGreaterThan(100)
    const broken: string[] = []
    for (const point of some(metadata, variant)) {
      broken.push(...(await brokenMetadataLogBy(point, variant)))
    }
    expect(broken).toEqual([])
  },
)

test.each(VARIANTS)(
  'a compacted log survives a crash at any disk operation, unsynced writes %s',
  async (variant) => {
    const swaps = compaction.filter(({ doing }) => doing.startsWith('clean'))
    expect(swaps.length).toBeGreaterThan(100)
    const broken: string[] = []
    // The other operations are covered by the tests of the log.
    for (const point of some(swaps, variant, 12)) {
      broken.push(...(await brokenCompactionBy(point, variant)))
    }
    expect(broken).toEqual([])
  },
)

async function brokenWal(all: readonly WalPoint[], variant: LostWrite): Promise<string[]> {
  const broken: string[] = []
  for (const point of all) broken.push(...(await brokenWalBy(point, variant)))
  return broken
}

/** Returns the last point of each step, where its promises are in force. */
function ends(all: readonly WalPoint[]): WalPoint[] {
  return all.filter(({ doing }, index) => doing !== all[index + 1]?.doing)
}

test.each(Object.keys(SCRIPTS))(
  'logs that share a write-ahead log survive a crash at any disk operation: %s',
  async (script) => {
    const all = await walPoints({ scripts: [script] })
    expect(all.length).toBeGreaterThan(40)
    const broken = await brokenWal(ends(all), 'lost')
    for (const variant of VARIANTS)
      broken.push(...(await brokenWal(some(all, variant, 40), variant)))
    expect(broken).toEqual([])
  },
)

test.each(STARTS)('replay survives a crash during the start %s', async (start) => {
  // The log that was restarted has no segment yet, the other one lacks the end of its own.
  const point = (await walPoints({ scripts: ['restarts'] })).at(-1)!
  const again = await walPointsOfStart(point, start)
  expect(again.length).toBeGreaterThan(10)
  expect(await brokenWal(again, 'zeroed')).toEqual([])
})

test.each([
  ['a write-ahead log that is not synced', lyingWalSync, 'truncation', /was durable/],
  ['a write-ahead log that is not replayed', noReplay, 'truncation', /was durable/],
  [
    'entries that outlast a truncation',
    noRevocation,
    'truncations and starts',
    /truncate\).*is truncated/,
  ],
  ['entries that outlast a checkpoint', noErase, 'truncation in a checkpoint', /is truncated/],
  [
    'entries that outlast a replica',
    noRevocation,
    'deletions without a checkpoint',
    /new replica\).*is truncated, deleted/,
  ],
  [
    'entries that outlast a move',
    noRevocation,
    'moves without a checkpoint',
    /move back\).*is truncated/,
  ],
])('the enumeration detects %s', async (_name, { diskSeenBy }, script, message) => {
  const all = await walPoints({ scripts: [script], seenBy: diskSeenBy })
  expect((await brokenWal(ends(all), 'lost')).join('\n')).toMatch(message)
})

test.each([
  ['checkpoint', 'appends', /was durable/],
  ['truncation', 'truncation', /truncate\).*is damaged/],
])(
  'the enumeration detects a %s that does not sync the segments',
  async (_name, script, message) => {
    const sync = vi.spyOn(LogWalClient.prototype, 'sync').mockResolvedValue()
    onTestFinished(() => sync.mockRestore())
    const all = await walPoints({ scripts: [script] })
    expect((await brokenWal(ends(all), 'lost')).join('\n')).toMatch(message)
  },
)

test('a tiered log survives a crash at any change of its disk or its bucket', async () => {
  const all = await tieredPoints()
  expect(new Set(all.map(({ doing }) => doing)).size).toBe(5)
  const broken: string[] = []
  for (const variant of VARIANTS) {
    for (const point of some(all, variant, 48)) {
      broken.push(...(await brokenTieringBy(point, variant)))
    }
  }
  expect(broken).toEqual([])
})

test('the enumeration detects a bucket that loses segments', async () => {
  const all = await tieredPoints(lostUploads.tamper)
  const last = all.findLast(({ doing }) => doing === 'upload')!
  expect((await brokenTieringBy(last, 'lost')).join('\n')).toMatch(/offset 0 is unreadable/)
})
