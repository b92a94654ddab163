import { HttpError } from '../../../../http/http-error.ts'

const [QUOTE, BACKSLASH, OPEN, CLOSE] = Buffer.from('"\\{}')
/** The bytes allowed between objects: white space, and the byte order marks of joined files. */
const BETWEEN: ReadonlySet<number | undefined> = new Set(Buffer.from(' \t\r\n\ufeff'))
const UTF16_MARK = 0xfe

/** The bytes of one object, which may be invalid JSON, or the error that takes its place. */
export type Piece = Buffer | HttpError

/**
 * Cuts concatenated JSON objects apart as their bytes arrive. It only counts braces, so that the
 * stream can go on after an invalid object. Each piece is validated later.
 */
export class JsonStream {
  /** True once the start of the next object cannot be found. */
  isBroken = false
  readonly #maxBytes: number
  /** The chunks of the incomplete object, or the error for which it is dropped. */
  #parts: Buffer[] | HttpError = []
  #bytes = 0
  #depth = 0
  #isInString = false
  #isEscaped = false

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  /** The size of the incomplete object. */
  get heldBytes(): number {
    return this.#bytes
  }

  /** Discards the incomplete object. The error is returned in its place when it ends. */
  drop(error: HttpError): void {
    this.#parts = error
    this.#bytes = 0
  }

  /** Returns the objects that end in this chunk. */
  push(chunk: Buffer): Piece[] {
    const pieces: Piece[] = []
    for (let at = 0; at < chunk.length;) {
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

  /** Returns the index behind the end of the object, or the length of the chunk. */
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
