import { ReusedBuffer } from './reused-buffer.ts'

const SPACE = 0x20
const QUOTE = 0x22
const BACKSLASH = 0x5c
const MAX_ASCII = 0x7f
/** Up to this length, a loop over a string's bytes is faster than `JSON.stringify`. */
const SHORT_BYTES = 256

/** Collects the JSON of a record as UTF-8, which is faster than joining many small strings. */
export class JsonOutput extends ReusedBuffer {
  /** How many more bytes than characters the text has. */
  #surplus = 0

  get characters(): number {
    return this.length - this.#surplus
  }

  override clear(): void {
    super.clear()
    this.#surplus = 0
  }

  end(): string {
    return this.withRoom(0).toString('utf8', 0, this.length)
  }

  /** Appends a piece of JSON. */
  write(json: string): void {
    if (this.tryShortAscii(json)) return
    const count = this.withRoom(Buffer.byteLength(json)).write(json, this.length)
    this.length += count
    this.#surplus += count - json.length
  }

  /** Appends the UTF-8 between two positions as a JSON string. */
  string(bytes: Uint8Array, start: number, end: number): void {
    if (end - start <= SHORT_BYTES && this.#tryPlain(bytes, start, end)) return
    const text = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString()
    this.write(JSON.stringify(text))
  }

  /** Appends a string if it is ASCII that JSON does not escape. Reports whether it did. */
  #tryPlain(bytes: Uint8Array, start: number, end: number): boolean {
    const output = this.withRoom(end - start + 2)
    let at = this.length
    output[at++] = QUOTE
    for (let index = start; index < end; index++) {
      const byte = bytes[index]!
      if (byte < SPACE || byte > MAX_ASCII || byte === QUOTE || byte === BACKSLASH) return false
      output[at++] = byte
    }
    output[at++] = QUOTE
    this.length = at
    return true
  }
}
