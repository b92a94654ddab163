/** The byte between the items of a list. Neither JSON nor text contains it. */
export const SEPARATOR = 0x1e

/** Below this size, a loop copies faster than a call of Node's `copy`. */
const SHORT_BYTES = 48

/** A growing buffer, whose items DuckDB splits again: one parameter costs less than many rows. */
export class ByteList {
  length = 0
  #bytes = Buffer.allocUnsafe(64 * 1024)

  add(byte: number): void {
    this.#reserve(1)
    this.#bytes[this.length++] = byte
  }

  copy(source: Buffer, start = 0, end = source.length): void {
    this.#reserve(end - start)
    const bytes = this.#bytes
    let at = this.length
    this.length += end - start
    if (end - start > SHORT_BYTES) source.copy(bytes, at, start, end)
    else for (let from = start; from < end; from++) bytes[at++] = source[from]!
  }

  write(text: string): void {
    this.#reserve(3 * text.length)
    this.length += this.#bytes.write(text, this.length)
  }

  /** Writes the digits of an integer. */
  writeNumber(number: number): void {
    const text = String(number)
    this.#reserve(text.length)
    for (let at = 0; at < text.length; at++) this.#bytes[this.length++] = text.charCodeAt(at)
  }

  /** Returns a copy of the bytes without the last separator, and empties the list. */
  take(): Buffer {
    const taken = Buffer.from(this.#bytes.subarray(0, this.length - 1))
    this.length = 0
    return taken
  }

  #reserve(more: number): void {
    if (this.length + more <= this.#bytes.length) return
    const larger = Buffer.allocUnsafe(2 * (this.length + more))
    this.#bytes.copy(larger, 0, 0, this.length)
    this.#bytes = larger
  }
}
