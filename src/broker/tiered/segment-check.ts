import { bigBuffers } from '../../base/big-buffers.ts'
import { inChunks } from '../../base/in-chunks.ts'
import type { ObjectStore } from '../../env/object-store.ts'
import { baseOffsetOf, crcOf, leaderEpochOf, sizeOf } from '../../records/batch.ts'
import { crc32c } from '../../records/crc32c.ts'
import type { RemoteSegment } from './manifest.ts'
import { type ObjectName, objectKey, type PartitionPlace } from './object-keys.ts'
import { UnreadableObject } from './owner.ts'
import { defectOf, readBytes } from './reading/blocks.ts'
import { type AbortedRange, readWholeIndex } from './segment-index.ts'

/** So many blocks are read with one request. They usually take 2 to 4 MiB. */
const BLOCKS_AT_ONCE = 12

/** Identifies a segment's last batch. Logs with the same epoch at an offset agree up to there. */
export interface LastBatch {
  readonly offset: number
  readonly epoch: number
  readonly crc: number
}

/** What the two objects of a segment say about themselves. */
export interface CheckedSegment extends Omit<RemoteSegment, 'newestMs'> {
  readonly aborted: readonly AbortedRange[]
  readonly lastBatch: LastBatch | undefined
}

/**
 * Verifies the index of a segment, its size and its last block, in two requests. Rejects with
 * `ObjectStoreError` or `UnreadableObject`.
 */
export async function checkSegment(
  store: ObjectStore,
  place: PartitionPlace,
  name: ObjectName,
): Promise<CheckedSegment> {
  const { blocks, aborted, ...bounds } = (await readWholeIndex(store, place, name)).index
  const { position = 0, sizeBytes = 0, checksum } = blocks.at(-1) ?? {}
  const key = objectKey(place, name, '.log')
  const bytes = await store.readRange(key, position, sizeBytes + 1)
  if (bytes === undefined) throw new UnreadableObject(key, 'it is missing')
  if (bytes.length !== sizeBytes) {
    throw new UnreadableObject(key, `it does not have ${bounds.sizeBytes} bytes`)
  }
  if (sizeBytes > 0 && crc32c(bytes, 0, sizeBytes) !== checksum) {
    throw new UnreadableObject(key, `the checksum at position ${position} is wrong`)
  }
  let lastBatch: LastBatch | undefined
  for (let at = 0; at < sizeBytes; at += sizeOf(bytes, at)) {
    lastBatch = {
      offset: baseOffsetOf(bytes, at),
      epoch: leaderEpochOf(bytes, at),
      crc: crcOf(bytes, at),
    }
  }
  const maxTimestampMs = blocks.reduce((most, it) => Math.max(most, it.maxTimestampMs), -1)
  return { id: name.id, level: 0, segmentCount: 1, maxTimestampMs, aborted, lastBatch, ...bounds }
}

/**
 * Reads all of a segment, and verifies each block and each batch. That must precede the deletion of
 * any other copy. Rejects like `checkSegment`.
 */
export async function checkWholeSegment(
  store: ObjectStore,
  place: PartitionPlace,
  name: ObjectName,
): Promise<void> {
  const { index } = await readWholeIndex(store, place, name)
  const key = objectKey(place, name, '.log')
  for (const blocks of inChunks(index.blocks, BLOCKS_AT_ONCE)) {
    const position = blocks[0]?.position ?? 0
    const sizeBytes = blocks.reduce((sum, block) => sum + block.sizeBytes, 0)
    // One byte more is requested, which shows whether the object is too long.
    const bytes = await readBytes({ store, place }, name, { position, sizeBytes: sizeBytes + 1 })
    if (bytes.length !== Math.min(sizeBytes + 1, index.sizeBytes - position)) {
      throw new UnreadableObject(key, `it does not have ${index.sizeBytes} bytes`)
    }
    for (const block of blocks) {
      const defect = defectOf(block, bytes, block.position - position)
      if (defect !== undefined) throw new UnreadableObject(key, defect)
    }
    bigBuffers.release(bytes)
  }
}

/** Resolves to the value, or to the error for a missing or damaged object. Other errors reject. */
export async function orDamage<Value>(read: Promise<Value>): Promise<Value | UnreadableObject> {
  try {
    return await read
  } catch (error) {
    if (error instanceof UnreadableObject && !error.isLater) return error
    throw error
  }
}
