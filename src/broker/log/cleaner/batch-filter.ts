import type { TopicConfig } from '../../../config/topic-config.ts'
import {
  baseOffsetOf,
  codecOf,
  deleteHorizonOf,
  isControl,
  lastOffsetOf,
  leaderEpochOf,
  NO_PRODUCER_ID,
  producerEpochOf,
  producerIdOf,
  recordCountOf,
} from '../../../records/batch.ts'
import { buildEmptyBatch } from '../../../records/build.ts'
import type { DecompressionLimits } from '../../../records/codecs/codec.ts'
import { codecById } from '../../../records/codecs/codecs.ts'
import {
  filteredBatch,
  KeptRecords,
  stripRecords,
  withoutHorizon,
} from '../../../records/filter-batch.ts'
import type { RecordCursor } from '../../../records/record-cursor.ts'
import { readMarker } from '../../../records/transaction-marker.ts'
import type { LastBatch } from '../producers/producer-state.ts'
import { levelOf } from '../writing/append-check.ts'
import type { Expiry, KeptTombstones } from './kept-tombstones.ts'
import type { OffsetMap } from './offset-map.ts'
import type { TransactionTraces } from './transaction-traces.ts'
import {
  addUnreadable,
  isUnreadable,
  recordsToCompact,
  type UnreadableBatches,
} from './unreadable-batches.ts'

export interface FilterRules extends Expiry {
  readonly map: OffsetMap
  readonly transactions: TransactionTraces
  readonly lastBatches: ReadonlyMap<number, LastBatch>
  readonly config: TopicConfig
  readonly firstDirtyOffset: number
  readonly lastStableOffset: number
  readonly limits: DecompressionLimits
  readonly unreadable: UnreadableBatches
  readonly tombstones: KeptTombstones
}

/**
 * Decides what compaction keeps of each batch.
 *
 * - The last record of each key is kept, unless it is an expired tombstone.
 * - A tombstone expires `delete.retention.ms` after the first compaction that finds it as the last
 *   record of its key, once all replicas have compacted that far. That compaction writes the delete
 *   horizon into the batch (KIP-534). Slower consumers miss the deletion. Markers expire in the
 *   same way once no replica has a record of their transaction. Neither expires while a replica is
 *   not in sync.
 * - With `dropsCommits`, a commit marker is removed as soon as no replica has a record of its
 *   transaction. Kafka Streams writes ten a second, and each load would read those of a day.
 * - kafka-python and aiokafka fail at a control batch without a record. So one is left only where
 *   Kafka leaves it: for the last marker of a producer, after `delete.retention.ms`.
 * - A horizon that came with a copied batch is dropped. Another replica or cluster wrote it when it
 *   removed its own values, which says nothing of the values here.
 * - The last record of the log is kept, as in Kafka, where the active segment has it. Without it,
 *   kafkajs (2.2) never reaches the end, and fetches without a pause.
 * - Records of aborted transactions are removed.
 * - The last batch of each producer is kept, if only as a header, because its sequence is still
 *   needed.
 * - Records without a key are removed, since no later record can replace them.
 * - A batch that cannot be read is kept as it is.
 */
export class BatchFilter {
  /** True once a tombstone or a marker has been removed that no later record replaces. */
  hasDropped = false
  readonly #rules: FilterRules
  readonly #kept = new KeptRecords()
  #keepsTombstone = false

  constructor(rules: FilterRules) {
    this.#rules = rules
  }

  /**
   * Returns 'all' to keep the batch at `at` unchanged, undefined to remove it, or the batch that
   * replaces it. With `keepHeader`, at least the header is kept, and with it the offsets of the
   * batch.
   */
  filtered(bytes: Buffer, at: number, keepHeader: boolean): Buffer | 'all' | undefined {
    const isDirty = lastOffsetOf(bytes, at) >= this.#rules.firstDirtyOffset
    if (!isDirty || deleteHorizonOf(bytes, at) < 0) return this.#filtered(bytes, at, keepHeader)
    const batch = withoutHorizon(bytes, at)
    const result = this.#filtered(batch, 0, keepHeader)
    return result === 'all' ? batch : result
  }

  #filtered(bytes: Buffer, at: number, keepHeader: boolean): Buffer | 'all' | undefined {
    const { map, transactions, lastStableOffset, dropsCommits } = this.#rules
    const isLastOfProducer = this.#isLastOfProducer(bytes, at)
    const keepsHeader = keepHeader || isLastOfProducer
    const control = isControl(bytes, at)
    if (!control && transactions.isAborted(bytes, at)) return this.#without(bytes, at, keepsHeader)
    const isSpent =
      control && transactions.isSpent(bytes, at) && lastOffsetOf(bytes, at) < lastStableOffset - 1
    if (recordCountOf(bytes, at) === 0) return this.#without(bytes, at, keepsHeader)
    const goesEarly =
      control && dropsCommits && !isLastOfProducer && readMarker(bytes, at)?.committed
    if (goesEarly || (isSpent && this.#hasExpired(bytes, at))) {
      if (this.#keepsMarker(bytes, at, isSpent)) return 'all'
      this.hasDropped = true
      return this.#without(bytes, at, keepsHeader)
    }
    if (control ? !isSpent : baseOffsetOf(bytes, at) > map.latestOffset) return 'all'
    return this.#filterRecords(bytes, at, keepsHeader, isSpent)
  }

  /**
   * Reports whether a marker stays for now. Its records are gone everywhere once the others
   * have compacted as far as this replica had. The clean segments are then compacted again.
   */
  #keepsMarker(bytes: Buffer, at: number, isSpent: boolean): boolean {
    const { firstDirtyOffset, cleanedByAll, map, tombstones } = this.#rules
    const waits = lastOffsetOf(bytes, at) >= firstDirtyOffset || cleanedByAll < firstDirtyOffset
    if (waits) tombstones.lastWaitingOffset = map.latestOffset
    return waits || !isSpent
  }

  #hasExpired(bytes: Buffer, at: number): boolean {
    const { expiredUpToMs, cleanedByAll } = this.#rules
    const horizonMs = deleteHorizonOf(bytes, at)
    return horizonMs >= 0 && horizonMs <= expiredUpToMs && lastOffsetOf(bytes, at) < cleanedByAll
  }

  #isLastOfProducer(bytes: Buffer, at: number): boolean {
    const producerId = producerIdOf(bytes, at)
    if (producerId === NO_PRODUCER_ID) return false
    const last = this.#rules.lastBatches.get(producerId)
    if (last === undefined) return false
    if (last.lastOffset !== undefined) return lastOffsetOf(bytes, at) === last.lastOffset
    // The producer has only markers. The epoch of the last one still fences older instances.
    return isControl(bytes, at) && producerEpochOf(bytes, at) === last.epoch
  }

  #without(bytes: Buffer, at: number, keepsHeader: boolean): Buffer | 'all' | undefined {
    if (!keepsHeader) return undefined
    if (isControl(bytes, at) && !this.#isLastOfProducer(bytes, at)) {
      const endOffset = lastOffsetOf(bytes, at) + 1
      return buildEmptyBatch(baseOffsetOf(bytes, at), endOffset, leaderEpochOf(bytes, at))
    }
    return recordCountOf(bytes, at) === 0 ? 'all' : stripRecords(bytes, at)
  }

  #filterRecords(
    bytes: Buffer,
    at: number,
    keepsHeader: boolean,
    isSpentMarker: boolean,
  ): Buffer | 'all' | undefined {
    const { config, limits, unreadable } = this.#rules
    const records = recordsToCompact(bytes, at, limits)
    if (isUnreadable(records)) {
      addUnreadable(unreadable, records)
      return 'all'
    }
    this.#keep(bytes, at, records, unreadable.holdsTombstones || !this.#hasExpired(bytes, at))
    if (this.#kept.count === 0) return this.#without(bytes, at, keepsHeader)
    const horizonMs = isSpentMarker || this.#keepsTombstone ? this.#noteKept(bytes, at) : undefined
    if (this.#kept.count === recordCountOf(bytes, at) && horizonMs === undefined) return 'all'
    const codec = codecById(codecOf(bytes, at))?.name ?? 'uncompressed'
    return filteredBatch(bytes, at, records.bytes, this.#kept, horizonMs, levelOf(codec, config))
  }

  /** Notes what the batch's tombstones or marker wait for. Returns its horizon, if that is new. */
  #noteKept(bytes: Buffer, at: number): number | undefined {
    const { nowMs, config, cleanedByAll, unreadable, tombstones } = this.#rules
    if (lastOffsetOf(bytes, at) >= cleanedByAll) {
      tombstones.lastWaitingOffset = lastOffsetOf(bytes, at)
      return undefined
    }
    const storedMs = deleteHorizonOf(bytes, at)
    const horizonMs = storedMs < 0 ? nowMs + config['delete.retention.ms'] : storedMs
    if (!unreadable.holdsTombstones) {
      tombstones.firstHorizonMs = Math.min(tombstones.firstHorizonMs, horizonMs)
    }
    return storedMs < 0 ? horizonMs : undefined
  }

  /** Puts the records of the batch that compaction keeps into `#kept`. */
  #keep(bytes: Buffer, at: number, cursor: RecordCursor, tombstonesStay: boolean): void {
    const { map, lastStableOffset } = this.#rules
    const kept = this.#kept
    const control = isControl(bytes, at)
    const baseOffset = baseOffsetOf(bytes, at)
    kept.clear()
    this.#keepsTombstone = false
    while (cursor.next()) {
      const offset = baseOffset + cursor.offsetDelta
      if (!control && offset <= map.latestOffset && offset < lastStableOffset - 1) {
        if (cursor.keyStart < 0) continue
        if (map.isReplaced(cursor.bytes, cursor.keyStart, cursor.keyEnd, offset)) continue
        if (cursor.valueStart < 0) {
          this.hasDropped ||= !tombstonesStay
          if (!tombstonesStay) continue
          this.#keepsTombstone = true
        }
      }
      kept.add(cursor)
    }
  }
}
