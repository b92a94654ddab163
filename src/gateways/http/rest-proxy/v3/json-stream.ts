import { HttpError } from '../../../../http/http-error.ts'

const [QUOTE, BACKSLASH, OPEN, CLOSE] = Buffer.from('"\\{}')
/** White space, and the byte order marks of files that were joined. */
const BETWEEN: ReadonlySet<number | undefined> = new Set(Buffer.from(' \t\r\n\ufeff'))
const UTF16_MARK = 0xfe

/** The bytes of an object, which may be invalid, or why there is none. */
export type Piece = Buffer | HttpError

/**
 * Cuts concatenated JSON objects apart as their bytes arrive. It only counts braces, since the
 * stream goes on after an invalid object, where the tokenizer would stop. That checks each piece.
 */
export class JsonStream {
  /** Set when it cannot be told any more where an object begins. */
  isBroken = false
  readonly #maxBytes: number
  /** Of the object that has begun, or why it is dropped. */
  #parts: Buffer[] | HttpError = []
  #bytes = 0
  #depth = 0
  #isInString = false
  #isEscaped = false

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  /** Of the object that has begun. */
  get heldBytes(): number {
    return this.#bytes
  }

  /** Gives up the object that has begun. The error takes its place. */
  drop(error: HttpError): void {
    this.#parts = error
    this.#bytes = 0
  }

  /** Returns the objects that end in this chunk. */
  push(chunk: Buffer): Piece[] {
    const pieces: Piece[] = []
    for (let at = 0; at < chunk.length; ) {
      const byte = chunk[at]
      if (this.#depth === 0 && BETWEEN.has(byte)) at++
      else if (this.#depth === 0 && byte !== OPEN) return [...pieces, this.#broken(byte)]
      else {
        const end = this.#scan(chunk, at)
        this.#keep(chunk.subarray(at, end))
        if (this.#depth === 0) pieces.push(this.#finish())
        at = end
      }
    }
    return pieces
  }

  end(): Piece[] {
    return this.#depth === 0 ? [] : [new HttpError(400, 'the request ends inside a record')]
  }

  /** Returns the index behind the object, or behind the chunk. */
  #scan(chunk: Buffer, start: number): number {
    for (let at = start; at < chunk.length; at++) {
      const byte = chunk[at]
      if (this.#isEscaped) this.#isEscaped = false
      else if (byte === QUOTE) this.#isInString = !this.#isInString
      else if (this.#isInString) this.#isEscaped = byte === BACKSLASH
      else if (byte === OPEN) this.#depth++
      else if (byte === CLOSE && --this.#depth === 0) return at + 1
    }
    return chunk.length
  }

  #keep(part: Buffer): void {
    if (this.#parts instanceof HttpError) return
    this.#bytes += part.length
    if (this.#bytes <= this.#maxBytes) this.#parts.push(part)
    else this.drop(new HttpError(413, `a record has at most ${this.#maxBytes} bytes of JSON`))
  }

  #finish(): Piece {
    const parts = this.#parts
    this.#parts = []
    this.#bytes = 0
    return parts instanceof HttpError ? parts : Buffer.concat(parts)
  }

  #broken(byte = 0): HttpError {
    this.isBroken = true
    const found = byte >= UTF16_MARK ? 'UTF-16' : JSON.stringify(String.fromCharCode(byte))
    const wanted = 'JSON objects in UTF-8, one after the other'
    return new HttpError(400, `expected ${wanted}, but found ${found}; the rest is not read`)
  }
}
