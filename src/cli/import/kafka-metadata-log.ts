import { scanBatches } from '../../broker/log/reading/batch-scan.ts'
import { offsetOfName } from '../../broker/log/segments/file-names.ts'
import { SnapshotFiles } from '../../broker/quorum/snapshot-files.ts'
import type { Clock, Disk, Logger } from '../../env/env.ts'
import {
  baseOffsetOf,
  HEADER_BYTES,
  isControl,
  lastOffsetOf,
  leaderEpochOf,
  recordCountOf,
  sizeOf,
} from '../../records/batch.ts'
import { RecordCursor } from '../../records/record-cursor.ts'
import { ImportError } from './import-error.ts'
import { KafkaMetadata } from './kafka-metadata.ts'

/**
 * Reads the newest snapshot in the folder `__cluster_metadata-0`, and the log after it. If Kafka
 * was killed, the log may end with an incomplete batch, which was never committed.
 */
export async function readKafkaMetadata(
  env: { readonly disk: Disk; readonly clock: Clock; readonly logger: Logger },
  directory: string,
  wasKilled: boolean,
): Promise<KafkaMetadata> {
  const { disk } = env
  const metadata = new KafkaMetadata()
  const entries = disk.list(directory)
  const [snapshot] = new SnapshotFiles({ ...env, directory }).list()
  if (snapshot !== undefined) {
    const prefix = String(snapshot.endOffset).padStart(20, '0')
    const file = entries.find(({ name }) => name.startsWith(`${prefix}-`))
    const path = `${directory}/${file?.name}`
    if (!(await replayFile(disk, path, metadata, 0))) throw damaged(path)
    metadata.endOffset = snapshot.endOffset
    metadata.epoch = snapshot.epoch
  }
  const logs = entries.filter(({ name }) => offsetOfName(name, '.log') !== undefined)
  for (const { name } of logs) {
    const path = `${directory}/${name}`
    const isWhole = await replayFile(disk, path, metadata, metadata.endOffset)
    if (!isWhole && !(wasKilled && name === logs.at(-1)?.name)) throw damaged(path)
  }
  return metadata
}

/**
 * Replays the records from `start` on. Returns false if the file ends with an incomplete or damaged
 * batch.
 */
async function replayFile(
  disk: Disk,
  path: string,
  metadata: KafkaMetadata,
  start: number,
): Promise<boolean> {
  const file = disk.open(path, 'read')
  try {
    const sizeBytes = file.sizeBytes()
    const position = await scanBatches(file, 0, sizeBytes, true, (bytes, at) => {
      const endOffset = lastOffsetOf(bytes, at) + 1
      if (endOffset <= start) return true
      if (baseOffsetOf(bytes, at) > metadata.endOffset) throw damaged(path)
      if (!isControl(bytes, at)) replayBatch(bytes, at, metadata, path)
      metadata.endOffset = endOffset
      metadata.epoch = leaderEpochOf(bytes, at)
      return true
    })
    return position === sizeBytes
  } finally {
    file.close()
  }
}

function replayBatch(bytes: Buffer, at: number, metadata: KafkaMetadata, path: string): void {
  const end = at + sizeOf(bytes, at)
  const cursor = new RecordCursor(bytes, at + HEADER_BYTES, end, recordCountOf(bytes, at))
  while (cursor.next()) {
    const value = cursor.value()
    // The value is copied, because the scan reads the next part of the file into the same memory.
    if (value !== null) metadata.replay(Buffer.from(value))
  }
  if (cursor.defect !== undefined) throw damaged(path)
}

function damaged(path: string): ImportError {
  return new ImportError(`${path} is damaged`)
}
