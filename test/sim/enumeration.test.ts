import { expect, test, vi } from 'vitest'
import { lyingSync } from './breakages.ts'
import type { LostWrite } from './disk-nodes.ts'
import { logPoints } from './enumeration/all-points.ts'
import { brokenCompactionBy, compactionPoints } from './enumeration/compaction.ts'
import { brokenMetadataLogBy, metadataLogPoints } from './enumeration/metadata-log.ts'
import { brokenBy, pointsOfRecovery, VARIANTS } from './enumeration/recovered-log.ts'

// A test that takes a second on an idle machine may take a minute on a busy one.
vi.setConfig({ testTimeout: 180_000 })

const points = await logPoints()
const metadata = await metadataLogPoints()
const compaction = await compactionPoints()

/**
 * Returns a different sample of the points for each variant. `npm run sim -- --crash-points` tests
 * all of them.
 */
function some<Point>(all: readonly Point[], variant: LostWrite, oneIn = 6): Point[] {
  const first = VARIANTS.indexOf(variant)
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
  for (const point of living.filter((_, index) => index % 60 === 0)) {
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
