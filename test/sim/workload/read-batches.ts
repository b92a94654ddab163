import {
  baseOffsetOf,
  baseSequenceOf,
  hasValidCrc,
  isControl,
  isTransactional,
  lastOffsetOf,
  leaderEpochOf,
  producerEpochOf,
  producerIdOf,
  sizeOf,
} from '../../../src/records/batch.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../../src/records/codecs/codec.ts'
import { recordsOf } from '../../../src/records/decompress.ts'
import { readMarker } from '../../../src/records/transaction-marker.ts'
import type { SeenBatch, SeenRecord } from '../history.ts'

/** An aborted transaction, as listed in the response to a read_committed Fetch. */
export interface Aborted {
  readonly producerId: number
  readonly firstOffset: number
}

export interface ReadBatches {
  /** Records that the consumer returns to the application. */
  readonly records: SeenRecord[]
  readonly batches: SeenBatch[]
  /** Offset for the next fetch. */
  readonly nextPosition: number
}

/**
 * Returns the fetched records from `position` on, except those of `aborted` transactions. Throws if
 * a batch is incomplete or damaged.
 */
export function readBatches(
  chunks: readonly Buffer[] | null,
  position: number,
  aborted: readonly Aborted[] | null = null,
): ReadBatches {
  const bytes = Buffer.concat(chunks ?? [])
  const records: SeenRecord[] = []
  const batches: SeenBatch[] = []
  const filter = new AbortedFilter(aborted ?? [])
  for (let at = 0; at < bytes.length; at += sizeOf(bytes, at)) {
    if (at + sizeOf(bytes, at) > bytes.length) throw new Error('a batch is cut off')
    if (!hasValidCrc(bytes, at)) throw new Error(`a damaged batch at ${baseOffsetOf(bytes, at)}`)
    const batch = seenBatch(bytes, at, filter)
    batches.push(batch)
    if (batch.isHidden) continue
    const cursor = recordsOf(bytes, at, DEFAULT_DECOMPRESSION_LIMITS)
    while (cursor.next()) {
      const offset = batch.baseOffset + cursor.offsetDelta
      const value = cursor.value()?.toString().split(' ')[0] ?? ''
      if (offset >= position) records.push({ offset, value })
    }
    if (cursor.defect !== undefined) throw new Error(cursor.defect)
  }
  const nextPosition = Math.max(position, (batches.at(-1)?.lastOffset ?? -1) + 1)
  return { records, batches, nextPosition }
}

function seenBatch(bytes: Buffer, at: number, filter: AbortedFilter): SeenBatch {
  const batch = {
    baseOffset: baseOffsetOf(bytes, at),
    lastOffset: lastOffsetOf(bytes, at),
    leaderEpoch: leaderEpochOf(bytes, at),
    producerId: producerIdOf(bytes, at),
    producerEpoch: producerEpochOf(bytes, at),
    baseSequence: baseSequenceOf(bytes, at),
    isTransactional: isTransactional(bytes, at),
  }
  const end = isControl(bytes, at) ? readMarker(bytes, at) : undefined
  const marker = end === undefined ? undefined : end.committed ? 'commit' : 'abort'
  return { marker, isHidden: filter.hides(batch, marker) || isControl(bytes, at), ...batch }
}

/**
 * Filters as a read_committed consumer does (KIP-98): skips batches from the first offset of an
 * aborted transaction to its marker.
 */
class AbortedFilter {
  readonly #coming: Aborted[]
  readonly #open = new Set<number>()

  constructor(aborted: readonly Aborted[]) {
    this.#coming = [...aborted].sort((a, b) => a.firstOffset - b.firstOffset)
  }

  hides(
    batch: { lastOffset: number; producerId: number; isTransactional: boolean },
    marker: SeenBatch['marker'],
  ): boolean {
    while (this.#coming.length > 0 && this.#coming[0]!.firstOffset <= batch.lastOffset) {
      this.#open.add(this.#coming.shift()!.producerId)
    }
    if (marker === 'abort') this.#open.delete(batch.producerId)
    return batch.isTransactional && this.#open.has(batch.producerId)
  }
}
