import type { Disk } from '../../env/env.ts'
import type { ObjectStore } from '../../env/object-store.ts'
import { stampOffset } from '../../records/batch.ts'
import { buildMarker } from '../../records/transaction-marker.ts'
import { decodeProducers } from '../log/producers/producer-snapshot.ts'
import type { ProducerSnapshot } from '../log/producers/producer-state.ts'
import { formatRemotePart, REMOTE_PART } from '../log/remote-part.ts'
import { fileName } from '../log/segments/file-names.ts'
import { formatPartitionMetadata, PARTITION_METADATA } from '../log/segments/partition-metadata.ts'
import { type Manifest, type RestoreAbort, remotePartOf } from './manifest.ts'
import { Pages } from './pages.ts'
import { readProducerSnapshot } from './segment-index.ts'

/** A partition that continues where its manifest ends. */
export interface RestoredPartition {
  /**
   * The manifest that must replace the stored one, with the `metadataOffset` of the new cluster. It
   * has the new epoch, and tells readers of the aborted transactions.
   */
  readonly manifest: Manifest
  /** The transactions that were open at the tiered end. The log has an abort marker for each. */
  readonly aborted: readonly RestoreAbort[]
  /** The content of the partition's folder, by file name. */
  readonly files: ReadonlyMap<string, Buffer>
}

/**
 * Computes the files and the manifest of a restored partition, and changes nothing. Its leader
 * epoch in the metadata must be at least `leaderEpoch`. Rejects with `ObjectStoreError` or
 * `UnreadableObject`.
 */
export async function planRestoredPartition(
  store: ObjectStore,
  manifest: Manifest,
  leaderEpoch: number,
  nowMs: number,
): Promise<RestoredPartition> {
  const { endOffset, entries } = manifest
  const last = await new Pages(store).first(manifest, entries, (it) => it.endOffset === endOffset)
  const snapshot = last && (await readProducerSnapshot(store, manifest, last))
  const producers = (snapshot && decodeProducers(snapshot)?.snapshots()) ?? []
  const open = producers.filter(({ transactionStartOffset }) => transactionStartOffset >= 0)
  const markers = open.map((producer, index) => {
    const marker = abortMarkerOf(producer, nowMs)
    stampOffset(marker, endOffset + index, leaderEpoch)
    return marker
  })
  const aborted = open.map(({ producerId, transactionStartOffset }, index) => {
    return { producerId, firstOffset: transactionStartOffset, lastOffset: endOffset + index }
  })
  const part = remotePartOf(manifest)
  const files = new Map([
    [PARTITION_METADATA, formatPartitionMetadata(manifest.topicId)],
    // Even if the segment is empty, its name gives the log its end offset.
    [fileName(endOffset, '.log'), Buffer.concat(markers)],
  ])
  if (snapshot !== undefined) files.set(fileName(endOffset, '.snapshot'), snapshot)
  if (endOffset > 0) files.set(REMOTE_PART, formatRemotePart(part))
  const epochs = [...part.epochs, { epoch: leaderEpoch, startOffset: endOffset }]
  // Aborts from the end on are dropped: an earlier restore ended here, and lost its markers.
  const kept = manifest.aborts.filter(({ lastOffset }) => lastOffset < endOffset)
  const aborts = [...kept, ...aborted]
  return { manifest: { ...manifest, leaderEpoch, epochs, aborts }, aborted, files }
}

function abortMarkerOf({ producerId, producerEpoch }: ProducerSnapshot, nowMs: number): Buffer {
  return buildMarker({ producerId, producerEpoch, committed: false, coordinatorEpoch: 0 }, nowMs)
}

/** Writes the folder of one replica, durably but for its entry in the log directory. */
export async function writeRestoredPartition(
  disk: Disk,
  directory: string,
  { files }: RestoredPartition,
): Promise<void> {
  disk.makeDirectory(directory)
  for (const [name, content] of files) await disk.replaceWhole(`${directory}/${name}`, content)
}
