import { bigBuffers } from '../../../base/big-buffers.ts'
import { ByteBudget } from '../../../env/scheduler.ts'
import { baseOffsetOf, lastOffsetOf, sizeOf } from '../../../records/batch.ts'
import type { RemoteSegment } from '../manifest.ts'
import type { RemoteSegments } from '../remote-segments.ts'
import {
  type AbortedRange,
  type Block,
  readSegmentIndex,
  type SegmentIndex,
} from '../segment-index.ts'
import { damageError, defectOf, firstBlockFrom, readBytes } from './blocks.ts'
import type { Cached } from './range-cache.ts'

/** The offsets [baseOffset, endOffset), and where a segment has them. */
export interface RangePlan {
  readonly segment: RemoteSegment
  /** The segment's index; undefined if the range is the whole segment, and is read with it. */
  readonly index: SegmentIndex | undefined
  readonly baseOffset: number
  readonly endOffset: number
  readonly position: number
  readonly sizeBytes: number
}

export interface Wanted {
  readonly offset: number
  /** Batches that end at or above this offset are left out. */
  readonly upperOffset: number
  readonly maxBytes: number
  /** The first batch may exceed `maxBytes` up to this size. */
  readonly maxFirstBytes: number
}

/** Each range counts as at least this size, which limits the number to search one by one. */
const MIN_COST_BYTES = 64 * 1024
/** A decoded index takes this many times its stored size. */
const INDEX_GROWTH = 3

/** Chooses blocks from the one with `offset` on, of up to `maxBytes`, but at least one. */
export function planRange(
  segment: RemoteSegment,
  index: SegmentIndex,
  offset: number,
  maxBytes: number,
): RangePlan {
  const { blocks } = index
  const first = firstBlockFrom(blocks, offset)
  let next = first
  let sizeBytes = 0
  while (
    next < blocks.length &&
    (next === first || sizeBytes + blocks[next]!.sizeBytes <= maxBytes)
  ) {
    sizeBytes += blocks[next++]!.sizeBytes
  }
  const baseOffset = blocks[first - 1]?.endOffset ?? segment.baseOffset
  const endOffset = next === blocks.length ? segment.endOffset : blocks[next - 1]!.endOffset
  const position = blocks[first]?.position ?? segment.sizeBytes
  return { segment, index, baseOffset, endOffset, position, sizeBytes }
}

/** Whole, verified batches of one segment in memory, or on their way there. */
export class Range implements Cached {
  readonly segment: RemoteSegment
  readonly baseOffset: number
  /** The offset after the range. It is lowered to the start of a damaged block. */
  endOffset: number
  readonly sizeBytes: number
  readonly costBytes: number
  readonly evicted: () => void
  index: SegmentIndex | undefined
  /** The aborted transactions with records in the range. */
  aborted: readonly AbortedRange[] = []
  /** Settles when the range is loaded or its load has failed; never rejects. */
  settled: Promise<void> | undefined
  /** When the range was requested as a read-ahead, before anybody waited for it. */
  aheadSinceMs = Number.NEGATIVE_INFINITY
  wasRead = false
  readonly #position: number
  #blocks: readonly Block[] = []
  #bytes: Buffer | undefined

  constructor(plan: RangePlan, evicted: (range: Range) => void) {
    this.segment = plan.segment
    this.index = plan.index
    this.baseOffset = plan.baseOffset
    this.endOffset = plan.endOffset
    this.#position = plan.position
    this.sizeBytes = plan.sizeBytes
    // Pooled memory comes in powers of two.
    const heldBytes = 2 ** Math.ceil(Math.log2(plan.sizeBytes))
    const indexBytes = INDEX_GROWTH * plan.segment.indexBytes
    this.costBytes = Math.max(heldBytes + indexBytes, MIN_COST_BYTES)
    this.evicted = () => {
      if (this.#bytes !== undefined) bigBuffers.release(this.#bytes)
      this.#bytes = undefined
      evicted(this)
    }
  }

  get isLoaded(): boolean {
    return this.#bytes !== undefined
  }

  has(offset: number): boolean {
    return offset >= this.baseOffset && offset < this.endOffset
  }

  /**
   * Reads and verifies the range. It keeps the blocks before the first damaged one, and rejects if
   * there are none. Whoever reads on meets the damage at the start of the next range.
   */
  async load(remoteLog: RemoteSegments): Promise<void> {
    const { segment, sizeBytes } = this
    const position = this.#position
    const [index, bytes] = await Promise.all([
      this.index ?? readSegmentIndex(remoteLog.store, remoteLog.place, segment),
      readBytes(remoteLog, segment, { position, sizeBytes }),
    ])
    const budget = new ByteBudget(remoteLog.bucket.clock.scheduler)
    const blocks: Block[] = []
    let at = 0
    for (let next = firstBlockFrom(index.blocks, this.baseOffset); at < sizeBytes;) {
      const block = index.blocks[next++]!
      const turn = budget.take(block.sizeBytes)
      if (turn !== undefined) await turn
      const defect = defectOf(block, bytes, at)
      if (defect !== undefined) {
        if (at === 0) throw damageError(remoteLog, segment, defect)
        this.endOffset = Math.min(this.endOffset, blocks.at(-1)!.endOffset)
        break
      }
      blocks.push(block)
      at += block.sizeBytes
    }
    this.index = index
    this.aborted = findOverlapping(index.aborted, this.baseOffset, this.endOffset)
    this.#blocks = blocks
    this.#bytes = bytes.subarray(0, at)
  }

  /**
   * Returns a view of the wanted batches, valid until the range is evicted. `nextOffset` is
   * `endOffset` if none is left.
   */
  batches({ offset, upperOffset, maxBytes, maxFirstBytes }: Wanted): {
    readonly view: Buffer
    readonly nextOffset: number
  } {
    const bytes = this.#bytes!
    const block = this.#blocks[firstBlockFrom(this.#blocks, offset)]
    let start = block === undefined ? bytes.length : block.position - this.#position
    while (start < bytes.length && lastOffsetOf(bytes, start) < offset)
      start += sizeOf(bytes, start)
    let end = start
    let nextOffset = offset
    while (end < bytes.length && baseOffsetOf(bytes, end) < this.endOffset) {
      const lastOffset = lastOffsetOf(bytes, end)
      const behind = end + sizeOf(bytes, end)
      if (
        lastOffset >= upperOffset ||
        behind - start > (end === start ? maxFirstBytes : maxBytes)
      ) {
        return { view: bytes.subarray(start, end), nextOffset }
      }
      end = behind
      nextOffset = lastOffset + 1
    }
    nextOffset = Math.max(nextOffset, Math.min(this.endOffset, upperOffset))
    return { view: bytes.subarray(start, end), nextOffset }
  }
}

/** Returns the transactions that have records in [fromOffset, toOffset). */
export function findOverlapping(
  aborted: readonly AbortedRange[],
  fromOffset: number,
  toOffset: number,
): AbortedRange[] {
  return aborted.filter(({ firstOffset, lastOffset }) => {
    return firstOffset < toOffset && lastOffset >= fromOffset
  })
}
