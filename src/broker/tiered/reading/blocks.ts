import { bigBuffers } from '../../../base/big-buffers.ts'
import { HEADER_BYTES, hasValidCrc, sizeOf } from '../../../records/batch.ts'
import { crc32c } from '../../../records/crc32c.ts'
import { isPlausibleHeader } from '../../log/reading/batch-scan.ts'
import type { RemoteSegment } from '../manifest.ts'
import { type ObjectName, objectKey } from '../object-keys.ts'
import { UnreadableObject } from '../owner.ts'
import type { RemoteSegments } from '../remote-segments.ts'
import type { Block } from '../segment-index.ts'

/** Returns the index of the first block that ends above `offset`; the count if there is none. */
export function firstBlockFrom(blocks: readonly Block[], offset: number): number {
  let low = 0
  let high = blocks.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (blocks[middle]!.endOffset <= offset) low = middle + 1
    else high = middle
  }
  return low
}

/** Reads bytes of a segment, which are yet to be verified. They may be released to `bigBuffers`. */
export async function readBytes(
  { store, place }: Pick<RemoteSegments, 'store' | 'place'>,
  segment: ObjectName,
  { position, sizeBytes }: Pick<Block, 'position' | 'sizeBytes'>,
): Promise<Buffer> {
  if (sizeBytes === 0) return Buffer.alloc(0)
  const key = objectKey(place, segment, '.log')
  // The buffer is not released after a failure, since the store may still write to it.
  const bytes = await store.readRange(key, position, sizeBytes, bigBuffers.take(sizeBytes))
  if (bytes === undefined) throw new UnreadableObject(key, 'it is missing')
  return bytes
}

/** Returns what is wrong with the block, which starts at `at`; undefined if it is intact. */
export function defectOf(block: Block, bytes: Buffer, at: number): string | undefined {
  const { position, sizeBytes, endOffset, checksum } = block
  const where = `the ${sizeBytes} bytes at position ${position}, up to offset ${endOffset - 1}`
  if (at + sizeBytes > bytes.length) return `it ends before ${where}`
  if (crc32c(bytes, at, at + sizeBytes) !== checksum) return `the checksum of ${where} is wrong`
  // Each batch is verified too: some releases uploaded damaged ones in blocks with right checksums.
  const batches = bytes.subarray(at, at + sizeBytes)
  for (let next = 0; next < sizeBytes; next += sizeOf(batches, next)) {
    const isBatch = next + HEADER_BYTES <= sizeBytes && isPlausibleHeader(batches, next)
    if (!isBatch || next + sizeOf(batches, next) > sizeBytes || !hasValidCrc(batches, next)) {
      return `the batch at position ${position + next} is damaged`
    }
  }
  return undefined
}

export function damageError(
  { place }: RemoteSegments,
  segment: RemoteSegment,
  defect: string,
): Error {
  return new UnreadableObject(objectKey(place, segment, '.log'), defect)
}

/**
 * Runs `work` once more if an object is missing or damaged: retention or another leader may have
 * replaced it, or the damage may have happened on the way.
 */
export async function withSecondTry<Result>(
  remoteLog: RemoteSegments,
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    return await work()
  } catch (error) {
    if (!(error instanceof UnreadableObject)) throw error
  }
  // The manifest is read twice: the first call may share a read from before the deletion.
  await remoteLog.refresh()
  await remoteLog.refresh()
  return work()
}
