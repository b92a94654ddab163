// The one place where files and bodies become text. Their encoding is that of a byte order mark, or
// else the one that the user has named, or else UTF-8.

/** A line has bytes that the encoding lacks. The message does not name the file. */
export class UndecodableText extends Error {
  override readonly name = 'UndecodableText'
}

/** Reads a file, and converts it with `decode`, which is `fileText` by default. */
export type ReadText = (path: string, decode?: (bytes: Buffer) => string) => string

const [LF, CR] = [0x0a, 0x0d]
const MARKS = [
  ['utf-8', Buffer.of(0xef, 0xbb, 0xbf)],
  ['utf-16le', Buffer.of(0xff, 0xfe)],
  ['utf-16be', Buffer.of(0xfe, 0xff)],
] as const

/** Returns the encoding whose byte order mark these bytes begin with. */
export function markedEncoding(head: Buffer): string | undefined {
  return MARKS.find(([, mark]) => mark.equals(head.subarray(0, mark.length)))?.[0]
}

/** Returns the decoder for bytes that begin with `head`. Throws `RangeError` for an unknown name. */
export function decoderFor(head: Buffer, named = 'utf-8', fatal = true) {
  return new TextDecoder(markedEncoding(head) ?? named, { fatal })
}

/** Decodes a whole file. Throws `UndecodableText`. */
export function fileText(bytes: Buffer, named?: string): string {
  const decoding = new Decoding(bytes, named)
  return [...decoding.textsOf(bytes), decoding.end()].join('')
}

/**
 * Decodes a file whose comments may have any bytes, for a parser that accepts U+FFFD only there,
 * such as `parseProperties`. That character replaces each undecodable byte.
 */
export function lenientText(bytes: Buffer): string {
  return decoderFor(bytes, undefined, false).decode(bytes)
}

export function textReader(readFile: (path: string) => Buffer): ReadText {
  return (path, decode = fileText) => decode(readFile(path))
}

/** Decodes a stream, and counts its lines, since a decoder does not say where it has failed. */
export class Decoding {
  readonly #strict: ReturnType<typeof decoderFor>
  readonly #lenient: ReturnType<typeof decoderFor>
  #line = 1
  #endsInReturn = false

  constructor(head: Buffer, named?: string) {
    this.#strict = decoderFor(head, named)
    this.#lenient = decoderFor(head, named, false)
  }

  /** Yields the text of the next chunk. Throws `UndecodableText`, after the lines before the fault. */
  *textsOf(chunk: Buffer): Generator<string> {
    const isSuspect = this.#lenient.decode(chunk, { stream: true }).includes('\ufffd')
    const lineBreakBytes = this.#strict.encoding === 'utf-16le' ? 2 : 1
    for (const piece of isSuspect ? byLine(chunk, lineBreakBytes) : [chunk]) {
      yield this.#decoded(piece)
    }
  }

  /** Returns the last text. Throws `UndecodableText` if the stream ends inside a character. */
  end(): string {
    return this.#decoded(undefined)
  }

  #decoded(bytes: Buffer | undefined): string {
    try {
      const text = this.#strict.decode(bytes, { stream: bytes !== undefined })
      this.#line += lineBreaksIn(text) - Number(this.#endsInReturn && text.startsWith('\n'))
      if (text !== '') this.#endsInReturn = text.endsWith('\r')
      return text
    } catch {
      const encoding = this.#strict.encoding.toUpperCase()
      throw new UndecodableText(
        `line ${this.#line} is not valid ${encoding}; save the file as UTF-8`,
      )
    }
  }
}

function* byLine(chunk: Buffer, lineBreakBytes: number): Generator<Buffer> {
  let start = 0
  for (let at = 0; at < chunk.length; at++) {
    if (chunk[at] !== LF && chunk[at] !== CR) continue
    yield chunk.subarray(start, at + lineBreakBytes)
    start = at + lineBreakBytes
  }
  yield chunk.subarray(start)
}

/** Counts LF, CRLF and CR. */
export function lineBreaksIn(text: string): number {
  return text.match(/\r\n?|\n/g)?.length ?? 0
}
