import {
  baseTimestampOf,
  isLogAppendTime,
  maxTimestampOf,
  recordCountOf,
} from '../../../records/batch.ts'
import type { RecordCursor } from '../../../records/record-cursor.ts'
import { Entries, TOMBSTONE } from './entries.ts'
import type { KeyHasher } from './key-hasher.ts'

const KEPT_CAPACITY = 16 * 1024

/** The entries of one batch. It is reused for the next, so that an append allocates nothing. */
export class BatchEntries {
  entries = new Entries(0)
  count = 0
  hasHeaders = false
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
    this.hasHeaders = false
    this.#baseOffset = baseOffset
    this.#isAppendTime = isLogAppendTime(bytes, at)
    this.#baseMs = this.#isAppendTime ? maxTimestampOf(bytes, at) : baseTimestampOf(bytes, at)
  }

  /** Adds the cursor's current record, which has a key. */
  add(record: RecordCursor, hasher: KeyHasher): void {
    if (this.count === this.entries.capacity) {
      const larger = new Entries(4 * this.count)
      larger.words.set(this.entries.words)
      this.entries = larger
    }
    if (record.headerCount > 0) this.hasHeaders = true
    hasher.update(record.bytes, record.keyStart, record.keyEnd)
    this.entries.set(
      this.count++,
      hasher,
      record.valueStart < 0 ? TOMBSTONE : 0,
      this.#baseOffset + record.offsetDelta,
      this.#isAppendTime ? this.#baseMs : this.#baseMs + record.timestampDelta,
    )
  }
}
