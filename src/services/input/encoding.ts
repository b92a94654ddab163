import { isUtf8 } from 'node:buffer'
import { InvalidOption, UnreadableInput } from './input-error.ts'
import { peek } from './peek.ts'
import { lineBreaksIn } from './text.ts'

/** The name for input that is taken byte for byte, whatever it begins with. */
export const BINARY = 'binary'

const HEAD_BYTES = 4096
const LF = 0x0a
const MARKS = [
  ['utf-8', Buffer.of(0xef, 0xbb, 0xbf)],
  ['utf-16le', Buffer.of(0xff, 0xfe)],
  ['utf-16be', Buffer.of(0xfe, 0xff)],
] as const

/** Files that are no text, by their first bytes in hex. */
const SIGNATURES: readonly (readonly [RegExp, string])[] = [
  [/^1f8b08/, 'is compressed with gzip; unpack it first, or pipe it through gunzip'],
  [/^28b52ffd/, 'is compressed with zstd; unpack it first'],
  [/^425a683.314159265359/, 'is compressed with bzip2; unpack it first'],
  [/^fd377a585a00/, 'is compressed with xz; unpack it first'],
  [/^504b0304/, 'is a spreadsheet (.xlsx, .ods) or a ZIP archive; save it as CSV, or unpack it'],
  [/^d0cf11e0a1b11ae1/, 'is an Excel workbook (.xls); save it as CSV'],
  [/^5041523115/, 'is a Parquet file; convert it to JSON Lines or CSV'],
  [/^4f626a01/, 'is an Avro container file; convert it to JSON Lines'],
  [/^(fffe0000..000000|0000feff000000)/, 'is in the encoding UTF-32; save it as UTF-8'],
]

/** Returns the standard name of an encoding. Throws `InvalidOption`. */
export function encodingNamed(label: string): string {
  if (label === BINARY) return label
  try {
    return new TextDecoder(label).encoding
  } catch {
    throw new InvalidOption(
      `unknown encoding "${label}"; use one such as utf-8, utf-16le, windows-1252 or shift_jis`,
    )
  }
}

export interface Encoded {
  /** Undefined if neither the input nor the user has named one. */
  readonly encoding: string | undefined
  /** The input's bytes, without the byte order mark. */
  readonly chunks: AsyncIterable<Buffer>
}

/**
 * Finds the encoding from the first line, and waits for no more than that. Where the input
 * `mayBeBinary`, a byte order mark counts only in front of text. Throws `UnreadableInput` for a
 * file of a known kind that is not text.
 */
export async function detectEncoding(
  source: AsyncIterable<Buffer>,
  named: string | undefined,
  mayBeBinary: boolean,
): Promise<Encoded> {
  if (named === BINARY) return { encoding: undefined, chunks: source }
  let sizeBytes = 0
  const { head, chunks, isWhole } = await peek(source, (chunk) => {
    sizeBytes += chunk.length
    return sizeBytes >= HEAD_BYTES || chunk.includes(LF)
  })
  const bytes = Buffer.concat(head)
  const asBytes = mayBeBinary ? `; --encoding ${BINARY} sends its lines as they are` : ''
  const start = bytes.toString('hex', 0, 16)
  const kind = SIGNATURES.find(([signature]) => signature.test(start))?.[1]
  // Input without a line break may be one compressed or binary value, which is allowed.
  const isOneRecord = mayBeBinary && isWhole && !bytes.includes(LF) && !start.startsWith('504b')
  if (kind !== undefined && !isOneRecord) throw new UnreadableInput(`the input ${kind}${asBytes}`)
  for (const [encoding, mark] of MARKS) {
    if (!bytes.subarray(0, mark.length).equals(mark)) continue
    const isSure = !mayBeBinary || named !== undefined
    if (isSure || isText(bytes.subarray(mark.length), encoding)) {
      return { encoding, chunks: skipping(mark.length, chunks) }
    }
  }
  const unmarked = named === undefined ? unmarkedUtf16(bytes, mayBeBinary) : undefined
  if (unmarked !== undefined && mayBeBinary) {
    throw new UnreadableInput(
      `the input looks like UTF-16 without a byte order mark; --encoding ${unmarked} converts it${asBytes}`,
    )
  }
  return { encoding: named ?? unmarked, chunks }
}

function isText(bytes: Buffer, encoding: string): boolean {
  if (encoding === 'utf-8')
    return !bytes.includes(LF) || isUtf8(bytes.subarray(0, bytes.indexOf(LF)))
  const text = utf16Head(bytes, encoding)
  // ANSI colour sequences count as text, since a log may have them.
  const isPrintable = !/[^\P{Cc}\t\r\n]|\ufffd/u.test(text.replaceAll('\x1b[', ''))
  return bytes.length === 0 || (isPrintable && /[\t-~]/.test(text))
}

function utf16Head(bytes: Buffer, encoding: string): string {
  return new TextDecoder(encoding).decode(bytes.subarray(0, HEAD_BYTES), { stream: true })
}

/** Detects UTF-16 without a byte order mark: every other byte of ASCII characters is zero. */
function unmarkedUtf16(bytes: Buffer, needsLine: boolean): string | undefined {
  if (!bytes.includes(0)) return undefined
  return ['utf-16le', 'utf-16be'].find((encoding) => {
    const text = utf16Head(bytes, encoding)
    const isMostlyAscii = text.replace(/[^\t-~]/g, '').length * 2 > text.length
    return isMostlyAscii && isText(bytes, encoding) && (!needsLine || /[ -~]{2}\r?\n/.test(text))
  })
}

async function* skipping(count: number, chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let left = count
  for await (const chunk of chunks) {
    if (chunk.length > left) yield chunk.subarray(left)
    left = Math.max(0, left - chunk.length)
  }
}

/** Decodes the input. Throws `UnreadableInput` at invalid bytes, after the lines before them. */
export async function* textOf({ encoding = 'utf-8', chunks }: Encoded): AsyncGenerator<string> {
  const strict = new TextDecoder(encoding, { fatal: true, ignoreBOM: true })
  // A strict decoder does not say where it failed, so suspect chunks are decoded line by line.
  const lenient = new TextDecoder(encoding, { ignoreBOM: true })
  let line = 1
  let endsInReturn = false
  const decoded = (bytes?: Buffer): string => {
    try {
      const text = strict.decode(bytes, { stream: bytes !== undefined })
      line += lineBreaksIn(text) - Number(endsInReturn && text.startsWith('\n'))
      if (text !== '') endsInReturn = text.endsWith('\r')
      return text
    } catch {
      throw new UnreadableInput(
        `line ${line} is not valid ${encoding.toUpperCase()}; save the file as UTF-8, or name its ` +
          'encoding, such as --encoding windows-1252',
      )
    }
  }
  for await (const chunk of chunks) {
    const isSuspect = lenient.decode(chunk, { stream: true }).includes('\ufffd')
    const pieces = isSuspect ? byLine(chunk, encoding === 'utf-16le' ? 2 : 1) : [chunk]
    for (const piece of pieces) yield decoded(piece)
  }
  yield decoded()
}

function* byLine(chunk: Buffer, lineBreakBytes: number): Generator<Buffer> {
  let start = 0
  for (let at = 0; at < chunk.length; at++) {
    if (chunk[at] !== LF && chunk[at] !== 0x0d) continue
    yield chunk.subarray(start, at + lineBreakBytes)
    start = at + lineBreakBytes
  }
  yield chunk.subarray(start)
}
