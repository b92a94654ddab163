import type { PartitionImage } from '../../src/broker/metadata/image.ts'
import { type Disk, DiskError, type DiskFile } from '../../src/env/env.ts'
import type { ObjectStore } from '../../src/env/object-store.ts'
import type { SimulatedDisk } from './disk.ts'
import type { SimulatedBucket } from './object-store.ts'
import type { Breakage } from './simulate.ts'

/** Logs of the workload's topics, without metadata and offsets. */
const BATCHES = /\/(steady|trimmed|enumerated)-\d+\/\d+\.log$/
const WAL = /\.wal$/

/**
 * Breakages inject faults from outside the broker that break a promise. A simulation must detect
 * each of them.
 */

/** fdatasync returns without storing anything, so that acknowledgements precede durability. */
export const lyingSync = lyingSyncOf(BATCHES, WAL)

/** The write-ahead log alone acknowledges what is not durable. */
export const lyingWalSync = lyingSyncOf(WAL)

/** A start does not find the write-ahead log, so nothing is replayed. */
export const noReplay = {
  diskSeenBy: (disk: SimulatedDisk): Disk => ({
    ...forwarding(disk),
    open: (path, mode) => {
      if (mode === 'read' && WAL.test(path)) throw new DiskError('ENOENT', path, 'open')
      return disk.open(path, mode)
    },
  }),
} satisfies Breakage

/** The lists of revoked entries are not written, so that truncated and deleted records return. */
export const noRevocation = {
  diskSeenBy: (disk: SimulatedDisk): Disk => ({
    ...forwarding(disk),
    replaceWhole: async (path, content) => {
      if (!path.endsWith('.revoked')) await disk.replaceWhole(path, content)
    },
  }),
} satisfies Breakage

/** A checkpoint leaves the header of its file, so that revoked entries return. */
export const noErase = {
  diskSeenBy: (disk: SimulatedDisk) =>
    forwarding(disk, (file) => {
      if (!WAL.test(file.path)) return file
      const write: DiskFile['write'] = async (chunks, position) => {
        const isErase = position === 0 && Buffer.concat(chunks).every((byte) => byte === 0)
        if (!isErase) await file.write(chunks, position)
      }
      return forwardingFile(file, { write })
    }),
} satisfies Breakage

/** Transaction markers are acknowledged before they are durable. */
export const markersLost = lyingSegments(/\/(source|target)-\d+\/\d+\.log$/)

/**
 * Producers receive the outcome, and partitions the markers, before the coordinator's decision is
 * durable.
 */
export const decisionsLost = lyingSegments(/\/__transaction_state-\d+\/\d+\.log$/)

/** Offsets committed in a transaction, and its marker, are lost. */
export const positionsLost = lyingSegments(/\/__consumer_offsets-\d+\/\d+\.log$/)

/** Acknowledgements of share groups are answered before they are durable. */
export const acknowledgementsLost = lyingSegments(/\/__share_group_state-\d+\/\d+\.log$/)

/** Abandoned transactions are never aborted. */
export const noTimeouts: Breakage = {
  settings: { 'transaction.abort.timed.out.transaction.cleanup.interval.ms': '2000000000' },
}

/** read_committed consumers receive everything up to the high watermark. */
export const nothingHeldBack: Breakage = { committedIsIgnored: true }

/** Directory syncs do nothing: renamed segments and checkpoints disappear in a power cut. */
export const droppedNames: Breakage = {
  diskSeenBy: (disk) => ({ ...forwarding(disk), syncDirectory: async () => undefined }),
}

/** After a lost answer, the producer resends the batch with a new producer id. */
export const noDeduplication: Breakage = { producersForgetThemselves: true }

/** The coordinator sometimes returns an outdated committed offset. */
export const staleReads: Breakage = { readersAreStale: true }

/** The bucket loses each segment right after a broker has checked it. */
export const lostUploads = {
  tamper: (bucket: SimulatedBucket) => {
    const serve = bucket.serve.bind(bucket)
    bucket.serve = (call, ...rest) =>
      serve(call, ...rest).finally(() => {
        if (call.operation === 'readRange' && call.key.endsWith('.log')) bucket.remove(call.key)
      })
  },
} satisfies Breakage

/** A sync waits for as long as the bucket hangs, as if the two shared a lock. */
export function syncWaitsForBucket(): Breakage {
  let store: ObjectStore | undefined
  return {
    tamper: (bucket) => {
      store = bucket.connect()
    },
    diskSeenBy: (disk) =>
      forwarding(disk, (file) => {
        const sync = () => Promise.allSettled([store?.read('lock')]).then(() => file.sync())
        return forwardingFile(file, { sync })
      }),
  }
}

/** Completes a move that only removes followers, whether or not those that stay are in sync. */
export function removeAtOnce(partition: PartitionImage): void {
  const { replicas, inSyncReplicas, addingReplicas, removingReplicas, leaderId } = partition
  const stays = (brokerId: number) => !removingReplicas.includes(brokerId)
  if (addingReplicas.length > 0 || replicas.every(stays) || leaderId < 0 || !stays(leaderId)) return
  const left = { replicas: replicas.filter(stays), inSyncReplicas: inSyncReplicas.filter(stays) }
  Object.assign(partition, { removingReplicas: [], ...left })
}

/** The write-ahead log is off, as it would restore these records together with all others. */
function lyingSegments(files: RegExp): Breakage {
  return { ...lyingSyncOf(files), settings: { 'ottla.log.wal.max.bytes': '0' } }
}

function lyingSyncOf(...files: readonly RegExp[]) {
  return {
    diskSeenBy: (disk: SimulatedDisk) =>
      forwarding(disk, (file) =>
        files.some((each) => each.test(file.path))
          ? forwardingFile(file, { sync: async () => undefined })
          : file,
      ),
  } satisfies Breakage
}

function forwarding(
  disk: SimulatedDisk,
  wrap: (file: DiskFile) => DiskFile = (file) => file,
): Disk {
  return {
    makeDirectory: (path) => disk.makeDirectory(path),
    list: (path) => disk.list(path),
    open: (path, mode) => wrap(disk.open(path, mode)),
    readWhole: (path) => disk.readWhole(path),
    replaceWhole: (path, content) => disk.replaceWhole(path, content),
    rename: (from, to) => disk.rename(from, to),
    remove: (path) => disk.remove(path),
    syncDirectory: (path) => disk.syncDirectory(path),
    space: () => disk.space(),
    lockDirectory: (path) => disk.lockDirectory(path),
  }
}

function forwardingFile(file: DiskFile, replaced: Partial<DiskFile>): DiskFile {
  return {
    path: file.path,
    canSend: (position, length) => file.canSend(position, length),
    sizeBytes: () => file.sizeBytes(),
    readSync: (target, position) => file.readSync(target, position),
    read: (target, position) => file.read(target, position),
    writeSync: (chunk, position) => file.writeSync(chunk, position),
    write: (chunks, position) => file.write(chunks, position),
    sync: () => file.sync(),
    truncate: (sizeBytes) => file.truncate(sizeBytes),
    close: () => file.close(),
    ...replaced,
  }
}
