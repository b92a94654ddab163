import { lastOffsetOf } from '../records/batch.ts'
import { fetchedBatches, recordsOfBatch } from './fetched-batches.ts'
import type { ReceivedRecord, UnreadableBatch } from './received-records.ts'
import type { Position } from './topic-partition.ts'

type FetchedPartition = Parameters<typeof fetchedBatches>[0]

/** Estimated memory of a record, or a header, without its bytes. */
const OVERHEAD_BYTES = 200

/** The records of one partition in a Fetch response, which are decompressed as they are taken. */
export class PackedRecords {
  /** The position of the next fetch. */
  readonly nextOffset: number
  #position: Position
  readonly #records: Iterator<ReceivedRecord>

  constructor(
    fetched: FetchedPartition,
    position: Position,
    endOffset: number,
    onUnreadable: (batch: UnreadableBatch) => void,
  ) {
    const batches = [...fetchedBatches(fetched)]
    const last = batches.at(-1)?.records?.[0]
    this.nextOffset = last === undefined ? position.offset : lastOffsetOf(last, 0) + 1
    this.#position = position
    this.#records = recordsBetween(batches, position, endOffset, onUnreadable)
  }

  /** The position after the last record that `take` has returned. */
  get position(): Position {
    return this.#position
  }

  /** Returns the next records, of about this size together, and none at the end. */
  take(sizeBytes: number): ReceivedRecord[] {
    const records: ReceivedRecord[] = []
    for (let leftBytes = sizeBytes; leftBytes > 0;) {
      const next = this.#records.next()
      if (next.done) break
      records.push(next.value)
      leftBytes -= memoryOf(next.value)
    }
    const last = records.at(-1)
    if (last !== undefined) this.#position = { ...this.#position, offset: last.offset + 1 }
    return records
  }
}

function* recordsBetween(
  batches: readonly FetchedPartition[],
  { topic, offset }: Position,
  endOffset: number,
  onUnreadable: (batch: UnreadableBatch) => void,
): Generator<ReceivedRecord> {
  for (const batch of batches) {
    for (const record of recordsOfBatch(topic, batch, offset, onUnreadable)) {
      if (record.offset >= endOffset) return
      yield record
    }
  }
}

function memoryOf({ key, value, headers }: ReceivedRecord): number {
  let bytes = OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0)
  for (const header of headers) {
    bytes += OVERHEAD_BYTES + header.key.length + (header.value?.length ?? 0)
  }
  return bytes
}
