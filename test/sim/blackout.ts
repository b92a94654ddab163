import type { SimBroker } from './broker.ts'
import type { SimCluster } from './cluster.ts'
import type { SimulatedDisk } from './disk.ts'
import type { FileDamage } from './file-damage.ts'
import type { World } from './world.ts'

/**
 * What one disk does wrong when all nodes lose power. With `lost writes`, it has confirmed syncs
 * from its cache. With `lost write`, it has dropped one write and stored the later ones.
 */
const BAD_DISKS = [
  'lost writes',
  'lost writes',
  'lost write',
  'old copy',
  'old copy',
  'copy of a stopped node',
  'any file',
  'any file',
  'segment',
  'derived files',
  'one new disk',
  'new disks',
] as const
const CACHED_FILES = [/./, /\.wal$/, /\.(wal|log)$/, /__cluster_metadata/] as const
const IN_THE_WAY = /"([^"]+)\/[\w.-]+ does not belong to this partition; move it away/g
/** All nodes are back within `ottla.unclean.recovery.timeout.ms`. */
const MAX_START_GAP_MS = 1_500

/**
 * Cuts the power of all nodes of a whole cluster, of which `bad` has a bad disk, and starts them in
 * any order. Half of the time one node lags, so that only two disks have the last records.
 * Resolves when all replicas are in sync again.
 */
export async function blackout(
  world: World,
  cluster: SimCluster,
  { bad, damage }: { readonly bad: SimBroker; readonly damage: FileDamage },
  note: (text: string) => void,
): Promise<void> {
  const { random } = world
  const { disk } = bad
  const fault = random.pick(BAD_DISKS)
  let copy: SimulatedDisk | undefined
  if (fault === 'old copy') copy = random.oneIn(2) ? disk.copy(0) : damage.older
  if (fault === 'copy of a stopped node') {
    await bad.stop()
    copy = disk.copy(0)
    bad.start()
    while (!cluster.isWhole) await world.sleep(100)
  }
  const path = random.pick(CACHED_FILES)
  if (fault === 'lost writes') disk.falseSyncs = { path, kind: 'cached' }
  if (fault === 'lost write') disk.falseSyncs = { path, kind: 'dropped once' }
  const lagging = random.oneIn(2) ? [random.pick(cluster.brokers)] : []
  note(`${bad.name}, ${fault} ${disk.falseSyncs?.path ?? ''}; ${lagging[0]?.name ?? 'none'} lags`)
  await cluster.separate(lagging, 'cut off', random.between(20, lagging.length ? 5_000 : 1_000))

  for (const broker of cluster.brokers) broker.crash('power')
  disk.falseSyncs = undefined
  if (copy !== undefined) {
    disk.takeOver(copy)
    disk.cutPower('kept')
  }
  if (fault === 'any file') note(damage.strikeAny())
  if (fault === 'segment') note(damage.strikeSegment())
  if (fault === 'derived files') damage.strikeDerived()
  if (fault === 'one new disk' || fault === 'new disks') disk.loseMount('more')
  if (fault === 'new disks') disk.loseMount('data')

  let seen = bad.logger.lines.length
  for (const down = [...cluster.brokers]; down.length > 0;) {
    await world.sleep(random.between(1, random.oneIn(2) ? 50 : MAX_START_GAP_MS))
    const next = down.splice(random.below(down.length), 1)[0]!
    note(`${next.name} starts`)
    next.start()
  }
  // A new folder may be damaged beyond recognition. The operator then does as the error says.
  while (!cluster.isWhole) {
    await world.sleep(100)
    const news = bad.logger.lines.slice(seen)
    seen += news.length
    for (const [, folder] of news.join().matchAll(IN_THE_WAY)) await disk.remove(folder!)
  }
}
