import { join } from 'node:path'
import type { MetadataRecord } from '#protocol'
import { CLUSTER_METADATA_FOLDER } from '../../config/internal-topics.ts'
import type { Clock, Disk } from '../../env/env.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import { metadataBatch, metadataBatches } from './record-batches.ts'
import { SnapshotFiles } from './snapshot-files.ts'
import type { VoterSet } from './voter-set.ts'

/**
 * The file with a new cluster's first records. It is not Kafka's bootstrap.checkpoint, which has
 * Kafka's own records, so a directory formatted by Kafka can be used, too.
 */
const FILE_NAME = 'bootstrap.ottla'

/**
 * Writes the first records of a new cluster to an unused log directory. Resolves when they are
 * durable.
 */
export async function writeFirstRecords(
  disk: Disk,
  directory: string,
  records: readonly MetadataRecord[],
  timestampMs: number,
): Promise<void> {
  await disk.replaceWhole(join(directory, FILE_NAME), metadataBatch(records, timestampMs))
}

/** Reads a new cluster's first records, if any. Throws `MetadataLogError` if they are damaged. */
export function readFirstRecords(disk: Disk, directory: string): readonly MetadataRecord[] {
  const path = join(directory, FILE_NAME)
  const bytes = disk.readWhole(path) ?? Buffer.alloc(0)
  return [...metadataBatches(bytes, path)].flatMap((batch) => batch.records())
}

/**
 * Writes the first voters of a new cluster to an unused log directory, as the snapshot of an empty
 * log (KIP-853).
 */
export async function writeFirstVoters(
  env: { readonly disk: Disk; readonly clock: Clock },
  logDirectory: string,
  voters: VoterSet,
): Promise<void> {
  const directory = join(logDirectory, CLUSTER_METADATA_FOLDER)
  env.disk.makeDirectory(directory)
  const snapshots = new SnapshotFiles({ ...env, logger: quietLogger, directory })
  await snapshots.write({ endOffset: 0, epoch: 0 }, [], voters)
}
