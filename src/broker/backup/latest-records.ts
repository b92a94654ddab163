import { type RecordToBuild, recordBytes } from '../../records/build.ts'
import { keyedRecords } from './batches.ts'
import { MAX_OBJECT_BYTES, TooLarge } from './format.ts'

const MAX_KEYS = 2_000_000

/** A record whose value is a latin1 string, which takes far less memory than a buffer. */
interface LatestRecord {
  readonly value: string
  readonly timestampMs: number
  readonly headers: RecordToBuild['headers']
  readonly sizeBytes: number
}

/** The latest record of each key, in the order of the log, without those that were deleted. */
export class LatestRecords {
  readonly what: string
  sizeBytes = 0
  readonly #byKey = new Map<string, LatestRecord>()

  constructor(what: string) {
    this.what = what
  }

  /** Adds the records of a batch. Throws `TooLarge` or `CodecError`. */
  add(bytes: Buffer, at: number): void {
    for (const record of keyedRecords(bytes, at)) {
      const key = record.key.toString('latin1')
      this.sizeBytes -= this.#byKey.get(key)?.sizeBytes ?? 0
      this.#byKey.delete(key)
      const { value, timestampMs = 0, headers = [] } = record
      if (value === null) continue
      const sizeBytes = recordBytes(record, 0, 0)
      this.sizeBytes += sizeBytes
      this.#byKey.set(key, {
        value: value.toString('latin1'),
        timestampMs,
        headers: headers.length === 0 ? undefined : headers.map(copyOf),
        sizeBytes,
      })
    }
    if (this.sizeBytes > MAX_OBJECT_BYTES) throw new TooLarge(this.what)
    if (this.#byKey.size > MAX_KEYS) throw new TooLarge(this.what, `${MAX_KEYS} keys`)
  }

  *records(): Generator<RecordToBuild, undefined> {
    for (const [key, { value, timestampMs, headers = [] }] of this.#byKey) {
      const bytes = Buffer.from(value, 'latin1')
      yield { key: Buffer.from(key, 'latin1'), value: bytes, timestampMs, headers }
    }
  }
}

/** Copies a header, since a view would keep all that was read with it in memory. */
function copyOf({ key, value }: { readonly key: string; readonly value: Buffer | null }) {
  return { key, value: value && Buffer.from(value) }
}
