const FIRST_BYTES = 16 * 1024
const MAX_KEPT_BYTES = 1024 * 1024
/** A loop copies a shorter text faster than a call into Node. */
const SHORT_TEXT = 64

/** A growing buffer in which one record after the other is written. */
export class ReusedBuffer {
  /** The bytes of the record so far. A lower number takes back the last ones. */
  length = 0
  #bytes = Buffer.allocUnsafeSlow(FIRST_BYTES)

  /** Begins the next record, and gives back the memory of a large one. */
  clear(): void {
    if (this.#bytes.length > MAX_KEPT_BYTES) this.#bytes = Buffer.allocUnsafeSlow(FIRST_BYTES)
    this.length = 0
  }

  /** Returns the buffer, which has room for `count` bytes after `length`. */
  protected withRoom(count: number): Buffer {
    if (this.length + count > this.#bytes.length) {
      const larger = Buffer.allocUnsafeSlow(2 * this.length + count)
      this.#bytes.copy(larger, 0, 0, this.length)
      this.#bytes = larger
    }
    return this.#bytes
  }

  /** Appends a text if it is short and has only ASCII. Reports whether it did. */
  protected tryShortAscii(text: string): boolean {
    const { length } = text
    if (length >= SHORT_TEXT) return false
    const bytes = this.withRoom(length)
    const start = this.length
    for (let index = 0; index < length; index++) {
      const code = text.charCodeAt(index)
      if (code >= 0x80) return false
      bytes[start + index] = code
    }
    this.length = start + length
    return true
  }
}
