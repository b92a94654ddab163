import { Decoding, decoderFor, markedEncoding, UndecodableText } from '../../config/file-text.ts'
import { InvalidOption, UnreadableInput } from './input-error.ts'
import { peek } from './peek.ts'

/** The name for input that is taken byte for byte, whatever it begins with. */
export const BINARY = 'binary'

const HEAD_BYTES = 4096
const LF = 0x0a
const NOTHING = Buffer.alloc(0)
/** Matches the end of a line of UTF-16 in either byte order, read as Latin-1. */
const WIDE_LINE_END = /[ -~]\0[ -~]\0(\r\0)?\n/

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
    return decoderFor(NOTHING, label).encoding
  } catch {
    throw new InvalidOption(
      `unknown encoding "${label}"; use one such as utf-8, utf-16le, windows-1252 or shift_jis`,
    )
  }
}

export interface Encoded {
  /** Undefined if neither the input nor the user has named one. */
  readonly encoding: string | undefined
  readonly chunks: AsyncIterable<Buffer>
}

/**
 * Looks at the first line for a byte order mark, and waits for no more than that. Throws
 * `UnreadableInput` for a file of a known kind that is not text.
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
  const encoding = markedEncoding(bytes) ?? named
  // Unmarked UTF-16 is often valid as UTF-8, so the decoder would not refuse it.
  const line = bytes.toString('latin1', 0, bytes.indexOf(LF) + 1 || HEAD_BYTES)
  if (encoding === undefined && (mayBeBinary ? WIDE_LINE_END.test(line) : line.includes('\0'))) {
    throw new UnreadableInput(
      `the input has zero bytes in line 1, like UTF-16 without a byte order mark; save it as UTF-8${asBytes}`,
    )
  }
  return { encoding, chunks }
}

/** Decodes the input. Throws `UnreadableInput` at invalid bytes, after the lines before them. */
export async function* textOf({ encoding, chunks }: Encoded): AsyncGenerator<string> {
  const decoding = new Decoding(NOTHING, encoding)
  try {
    for await (const chunk of chunks) yield* decoding.textsOf(chunk)
    yield decoding.end()
  } catch (error) {
    if (!(error instanceof UndecodableText)) throw error
    const other = 'or name its encoding, such as --encoding windows-1252'
    throw new UnreadableInput(`${error.message}, ${other}`)
  }
}
