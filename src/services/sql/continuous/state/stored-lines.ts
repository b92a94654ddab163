import { StateError } from '../contract.ts'
import type { Store } from './stored-rows.ts'

const RECORD_BYTES = 256 * 1024
/** A smaller record counts as this much, so that a slow query does not pile up millions. */
const LEAST_RECORD_BYTES = 4 * 1024
const NEWLINE = 10

/**
 * Keeps lines of text in the state topic: a snapshot, and a log of what came after it. When the log
 * has twice the size of the snapshot, a new one replaces both. So the cost of a commit is that of
 * its input, on average, and a restart reads no more than three times the state.
 */
export class StoredLines {
  readonly #prefix: string
  #records = 0
  /** The bytes that the log may still grow by before a new snapshot is due. */
  #roomBytes = 0
  #unsaved: Buffer[] = []
  /** While restoring, the start of a line that goes on in the next record. */
  #partial: Buffer[] = []
  #lacksStart = false

  /** The key of each record is `prefix`, followed by the record's number. */
  constructor(prefix: string) {
    this.#prefix = prefix
  }

  /**
   * Returns the lines that a record completes, if it is one of these. With `mayLackStart`, the
   * user has accepted a loss of data, and all records are skipped if the first one is missing.
   */
  restore(key: string, value: Buffer, mayLackStart: boolean): Buffer | undefined {
    if (!key.startsWith(this.#prefix)) return undefined
    this.#lacksStart ||= mayLackStart && this.#records === 0 && key !== `${this.#prefix}0`
    if (this.#lacksStart) {
      this.#records = Number(key.slice(this.#prefix.length)) + 1
      return undefined
    }
    if (key !== this.#prefix + this.#records++) {
      throw new StateError(
        'a part of the stored state is missing. Reset the query, or give it a new name',
      )
    }
    const end = value.lastIndexOf(NEWLINE) + 1
    const lines =
      end > 0 ? Buffer.concat([...this.#partial.splice(0), value.subarray(0, end)]) : undefined
    this.#partial.push(Buffer.from(value.subarray(end)))
    return lines
  }

  append(lines: Buffer): void {
    this.#roomBytes -= lines.length
    if (this.#roomBytes < 0) this.#unsaved = []
    else this.#unsaved.push(lines)
  }

  /** The lines of `snapshot` have one character for each byte. `isWhole` forces a snapshot. */
  async save(snapshot: () => Iterable<string>, store: Store, isWhole: boolean): Promise<void> {
    if (this.#roomBytes >= 0 && !isWhole) {
      if (this.#unsaved.length === 0) return
      this.#roomBytes -= LEAST_RECORD_BYTES
      await this.#write(Buffer.concat(this.#unsaved.splice(0)), store)
      return
    }
    const former = this.#records
    let [text, sizeBytes] = ['', 0]
    this.#records = 0
    this.#unsaved = []
    for (const line of snapshot()) {
      text += line
      sizeBytes += line.length
      if (text.length < 4 * RECORD_BYTES) continue
      await this.#write(Buffer.from(text, 'latin1'), store)
      text = ''
    }
    await this.#write(Buffer.from(text, 'latin1'), store)
    for (let number = this.#records; number < former; number++)
      await store(this.#prefix + number, null)
    this.#roomBytes = 2 * Math.max(sizeBytes, LEAST_RECORD_BYTES)
  }

  async #write(bytes: Buffer, store: Store): Promise<void> {
    for (let at = 0; at < bytes.length; at += RECORD_BYTES) {
      await store(this.#prefix + this.#records++, bytes.subarray(at, at + RECORD_BYTES))
    }
  }
}
