/** Size of the shortest record: length, attributes, two deltas, two lengths, header count. */
export const MIN_RECORD_BYTES = 7

/**
 * Iterates over the uncompressed records of a batch without allocating. The public fields describe
 * the record that `next` moved to, as positions in `bytes`.
 */
export class RecordCursor {
  bytes: Buffer
  index = -1
  /** Start of the current record, including its length field. */
  start = 0
  timestampDelta = 0
  offsetDelta = 0
  /** The start of the key, or -1 for a null key. */
  keyStart = -1
  keyEnd = -1
  /** The start of the value, or -1 for a null value. */
  valueStart = -1
  valueEnd = -1
  headerCount = 0
  headersStart = 0
  /**
   * The reason why `next` returned false before the last record. `index` is then the invalid
   * record.
   */
  defect: string | undefined = undefined
  #first: number
  #end: number
  #count: number
  #at: number

  /** The records are in bytes[start, end); `count` is the record count of the batch header. */
  constructor(bytes: Buffer, start: number, end: number, count: number) {
    this.bytes = bytes
    this.#first = start
    this.#at = start
    this.#end = end
    this.#count = count
  }

  /** Restarts with other records, so that hot paths can reuse the cursor. */
  reset(bytes: Buffer, start: number, end: number, count: number): void {
    this.bytes = bytes
    this.#first = start
    this.#at = start
    this.#end = end
    this.#count = count
    this.index = -1
    this.defect = undefined
  }

  rewind(): void {
    this.reset(this.bytes, this.#first, this.#end, this.#count)
  }

  next(): boolean {
    if (this.index + 1 >= this.#count) {
      if (this.#at !== this.#end && this.defect === undefined) {
        this.defect = 'unexpected bytes after the last record'
      }
      return false
    }
    this.index++
    if (this.#at >= this.#end) return this.#broken('fewer records than the batch declares')
    this.start = this.#at
    const length = this.#varint()
    const recordEnd = this.#at + length
    if (length < MIN_RECORD_BYTES - 1 || recordEnd > this.#end) {
      return this.#broken('length of the record is wrong')
    }
    this.#at++
    this.timestampDelta = this.#varlong()
    this.offsetDelta = this.#varint()
    this.keyStart = this.#slice(recordEnd)
    this.keyEnd = this.#at
    this.valueStart = this.#slice(recordEnd)
    this.valueEnd = this.#at
    this.headerCount = this.#varint()
    this.headersStart = this.#at
    if (this.headerCount !== 0) this.#skipHeaders(recordEnd)
    if (this.defect !== undefined) return false
    if (this.#at !== recordEnd) return this.#broken('length of the record is wrong')
    return true
  }

  get end(): number {
    return this.#at
  }

  key(): Buffer | null {
    return this.keyStart < 0 ? null : this.bytes.subarray(this.keyStart, this.keyEnd)
  }

  value(): Buffer | null {
    return this.valueStart < 0 ? null : this.bytes.subarray(this.valueStart, this.valueEnd)
  }

  /** Returns the headers of the current record, without moving the cursor. */
  headers(): RecordHeader[] {
    const back = this.#at
    this.#at = this.headersStart
    const headers: RecordHeader[] = []
    for (let index = 0; index < this.headerCount; index++) {
      const keyStart = this.#slice(this.#end)
      const key = this.bytes.toString('utf8', keyStart, this.#at)
      const valueStart = this.#slice(this.#end)
      const value = valueStart < 0 ? null : this.bytes.subarray(valueStart, this.#at)
      headers.push({ key, value })
    }
    this.#at = back
    return headers
  }

  #broken(defect: string): false {
    this.defect ??= defect
    return false
  }

  /** Returns the start of length-prefixed bytes, or -1 for null, and moves past them. */
  #slice(recordEnd: number): number {
    const length = this.#varint()
    const start = this.#at
    if (length < 0) {
      if (length !== -1) this.#broken('negative length')
      return -1
    }
    if (start + length > recordEnd) {
      this.#broken('a length exceeds the record')
      return -1
    }
    this.#at = start + length
    return start
  }

  #skipHeaders(recordEnd: number): void {
    // A header takes at least two bytes.
    if (this.headerCount < 0 || this.headerCount > (recordEnd - this.#at) / 2) {
      this.#broken('wrong number of headers')
      return
    }
    for (let left = this.headerCount; left > 0 && this.defect === undefined; left--) {
      if (this.#slice(recordEnd) < 0) this.#broken('a header without a key')
      this.#slice(recordEnd)
    }
  }

  #varint(): number {
    const bytes = this.bytes
    let byte = bytes[this.#at++]!
    if (byte < 128) return (byte >>> 1) ^ -(byte & 1)
    let value = byte & 127
    for (let shift = 7; shift < 35; shift += 7) {
      if (this.#at >= this.#end) break
      byte = bytes[this.#at++]!
      if (shift === 28 && byte > 15) break
      value |= (byte & 127) << shift
      if (byte < 128) return (value >>> 1) ^ -(value & 1)
    }
    this.#broken('malformed varint')
    return 0
  }

  /** Reads a zigzag varlong. The result is exact up to 2^53. */
  #varlong(): number {
    const bytes = this.bytes
    let byte = bytes[this.#at++]!
    if (byte < 128) return (byte >>> 1) ^ -(byte & 1)
    let value = byte & 127
    let factor = 128
    for (let count = 1; count < 10; count++) {
      if (this.#at >= this.#end) break
      byte = bytes[this.#at++]!
      if (count === 9 && byte > 1) break
      value += (byte & 127) * factor
      factor *= 128
      if (byte < 128) return value % 2 === 0 ? value / 2 : -(value + 1) / 2
    }
    this.#broken('malformed varint')
    return 0
  }
}

export interface RecordHeader {
  readonly key: string
  readonly value: Buffer | null
}
