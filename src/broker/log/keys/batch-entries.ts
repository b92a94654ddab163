import {
  baseTimestampOf,
  isLogAppendTime,
  maxTimestampOf,
  NO_PRODUCER_ID,
  producerIdOf,
  recordCountOf,
} from '../../../records/batch.ts'
import { crc32c } from '../../../records/crc32c.ts'
import type { RecordCursor } from '../../../records/record-cursor.ts'
import { Entries, TOMBSTONE } from './entries.ts'
import type { KeyHasher } from './key-hasher.ts'

const KEPT_CAPACITY = 16 * 1024

/** The index entries of one batch. The object is reused, so an append allocates nothing. */
export class BatchEntries {
  entries = new Entries(0)
  count = 0
  /** True if the batch has a producer id and a conditional record, so `ResentBatches` keeps it. */
  isTraced = false
  /**
   * A hash of the batch's keys and conditional records. It omits timestamps, which kafkajs renews
   * in a retry.
   */
  digest = 0
  #hasProducer = false
  #baseOffset = 0
  #baseMs = 0
  #isAppendTime = false

  begin(bytes: Buffer, at: number, baseOffset: number): void {
    const { capacity } = this.entries
    const count = recordCountOf(bytes, at)
    if (capacity === 0 || (capacity > KEPT_CAPACITY && count <= KEPT_CAPACITY)) {
      this.entries = new Entries(KEPT_CAPACITY)
    }
    this.count = 0
    this.isTraced = false
    this.digest = 0
    this.#hasProducer = producerIdOf(bytes, at) !== NO_PRODUCER_ID
    this.#baseOffset = baseOffset
    this.#isAppendTime = isLogAppendTime(bytes, at)
    this.#baseMs = this.#isAppendTime ? maxTimestampOf(bytes, at) : baseTimestampOf(bytes, at)
  }

  /** Adds the cursor's current record, which has a key. */
  add(record: RecordCursor, hasher: KeyHasher, isConditional: boolean): void {
    if (this.count === this.entries.capacity) {
      const larger = new Entries(4 * this.count)
      larger.words.set(this.entries.words)
      this.entries = larger
    }
    hasher.update(record.bytes, record.keyStart, record.keyEnd)
    let mark = hasher.b ^ (record.end - record.keyEnd)
    if (isConditional && this.#hasProducer) {
      this.isTraced = true
      mark ^= crc32c(record.bytes, record.keyEnd, record.end)
    }
    this.digest = Math.imul(this.digest, 31) ^ mark
    this.entries.set(
      this.count++,
      hasher,
      record.valueStart < 0 ? TOMBSTONE : 0,
      this.#baseOffset + record.offsetDelta,
      this.#isAppendTime ? this.#baseMs : this.#baseMs + record.timestampDelta,
    )
  }
}
