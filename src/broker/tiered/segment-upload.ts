import { ErrorCode, KafkaError } from '#protocol'
import { bigBuffers } from '../../base/big-buffers.ts'
import type { ObjectSource, ObjectStore } from '../../env/object-store.ts'
import { lastOffsetOf, maxTimestampOf, NO_TIMESTAMP, sizeOf } from '../../records/batch.ts'
import { crc32c } from '../../records/crc32c.ts'
import type { Log } from '../log/log.ts'
import type { SealedRange } from '../log/sealed-range.ts'
import type { RemoteSegment } from './manifest.ts'
import { objectKey, type PartitionPlace } from './object-keys.ts'
import { type AbortedRange, BLOCK_BYTES, type Block, encodeSegmentIndex } from './segment-index.ts'

/** The bytes that an upload reads, copies and checksums in one turn of the event loop. */
const STEP_BYTES = 512 * 1024

export interface SegmentContent extends Omit<SealedRange, 'aborted'> {
  readonly aborted: readonly AbortedRange[]
  /** Chunks of whole batches, each valid until the next is asked for. */
  readonly batches: AsyncGenerator<Buffer>
}

/** Yields the batches of a range, verified as for any reader. */
export async function* batchesOf(
  log: Log,
  range: Pick<SealedRange, 'baseOffset' | 'endOffset'>,
): AsyncGenerator<Buffer> {
  for (let offset = range.baseOffset; offset < range.endOffset;) {
    const { chunks, nextOffset } = await log.read(offset, STEP_BYTES, range.endOffset, true)
    if (chunks.length === 0) return
    yield* chunks
    bigBuffers.releaseAll(chunks)
    offset = nextOffset
  }
}

/** Returns the content to upload for any stable offsets, whatever the local segment bounds. */
export async function localContent(
  log: Log,
  baseOffset: number,
  endOffset: number,
  appendedMs: number,
): Promise<SegmentContent> {
  const range = { baseOffset, endOffset }
  let sizeBytes = 0
  for await (const chunk of batchesOf(log, range)) sizeBytes += chunk.length
  const aborted = await abortsIn(log, baseOffset, endOffset)
  const producers = await log.tiering.producersAt(endOffset)
  return { sizeBytes, appendedMs, aborted, producers, batches: batchesOf(log, range), ...range }
}

/** Returns the aborted transactions that reach into [from, to). It may close the active segment. */
export async function abortsIn(log: Log, from: number, to: number): Promise<AbortedRange[]> {
  if (from < to && log.tiering.segmentsFrom(to - 1).length === 1) await log.tiering.seal()
  const found = new Map<number, AbortedRange>()
  for (let offset = from; offset < to;) {
    const range = await log.tiering.sealedRange(offset)
    if (range === undefined) throw new KafkaError(ErrorCode.OFFSET_OUT_OF_RANGE)
    for (const { producerId, firstOffset, lastOffset } of range.aborted) {
      if (firstOffset < to) found.set(firstOffset, { producerId, firstOffset, lastOffset })
    }
    offset = range.endOffset
  }
  return [...found.values()]
}

/**
 * Writes the two objects of a segment, and returns its entry. `pace` is called between steps with
 * their size, and may reject.
 */
export async function uploadSegment(
  store: ObjectStore,
  place: PartitionPlace,
  id: string,
  content: SegmentContent,
  pace: (sizeBytes: number) => Promise<void>,
): Promise<RemoteSegment> {
  const { baseOffset, endOffset, sizeBytes, aborted } = content
  const source = new BatchSource(content, pace)
  await store.upload(objectKey(place, { baseOffset, id }, '.log'), source)
  await source.requireEnd()
  const { blocks } = source
  const index = encodeSegmentIndex(content, { blocks, aborted })
  const indexKey = objectKey(place, { baseOffset, id }, '.index')
  await store.write(indexKey, Buffer.concat([index, content.producers]))
  const maxTimestampMs = blocks.reduce((most, it) => Math.max(most, it.maxTimestampMs), -1)
  return {
    ...{ id, level: 0, baseOffset, endOffset, sizeBytes, segmentCount: 1, maxTimestampMs },
    newestMs: maxTimestampMs >= 0 ? maxTimestampMs : Math.ceil(content.appendedMs),
    indexBytes: index.length,
  }
}

/** Cuts batches into the parts that a store asks for, and notes their blocks on the way. */
class BatchSource implements ObjectSource {
  readonly sizeBytes: number
  readonly blocks: Block[] = []
  readonly #batches: AsyncGenerator<Buffer>
  readonly #pace: (sizeBytes: number) => Promise<void>
  #rest: Buffer = Buffer.alloc(0)
  #position = 0

  constructor(content: SegmentContent, pace: (sizeBytes: number) => Promise<void>) {
    this.sizeBytes = content.sizeBytes
    this.#batches = content.batches
    this.#pace = pace
  }

  async read(_position: number, length: number): Promise<Buffer> {
    const part = Buffer.allocUnsafe(length)
    for (let filled = 0; filled < length;) {
      if (this.#rest.length === 0) this.#rest = await this.#next()
      const copied = this.#rest.copy(part, filled)
      this.#rest = this.#rest.subarray(copied)
      filled += copied
      await this.#pace(copied)
    }
    return part
  }

  async #next(): Promise<Buffer> {
    const next = await this.#batches.next()
    if (next.done) throw changed()
    const chunk = next.value
    for (let start = 0; start < chunk.length;) start = this.#addBlock(chunk, start)
    return chunk
  }

  /** Notes the block of batches that begins at `start`, and returns its end. */
  #addBlock(chunk: Buffer, start: number): number {
    let maxTimestampMs = NO_TIMESTAMP
    let endOffset = 0
    let at = start
    for (; at < chunk.length && at - start < BLOCK_BYTES; at += sizeOf(chunk, at)) {
      maxTimestampMs = Math.max(maxTimestampMs, maxTimestampOf(chunk, at))
      endOffset = lastOffsetOf(chunk, at) + 1
    }
    const [sizeBytes, checksum] = [at - start, crc32c(chunk, start, at)]
    this.blocks.push({ position: this.#position, sizeBytes, endOffset, maxTimestampMs, checksum })
    this.#position += sizeBytes
    return at
  }

  async requireEnd(): Promise<void> {
    if (this.#position !== this.sizeBytes || !(await this.#batches.next()).done) throw changed()
  }
}

function changed(): KafkaError {
  return new KafkaError(ErrorCode.CORRUPT_MESSAGE, 'the batches of a segment do not fill its file')
}
