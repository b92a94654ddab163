import { serializationError } from './errors.ts'
import { shortenText } from './violations.ts'

/** Decodes strictly. Throws `KinesisError` for stray or URL-safe characters. */
export function bytesOfBase64(text: string): Buffer {
  try {
    const { buffer, length } = Uint8Array.fromBase64(text, { lastChunkHandling: 'strict' })
    // The text is longer if it has spaces, which `fromBase64` skips.
    if (text.length === 4 * Math.ceil(length / 3)) return Buffer.from(buffer, 0, length)
  } catch {
    // The refusal below names the defect as AWS does.
  }
  throw serializationError(
    `'${shortenText(text)}' can not be converted to a Blob: ${defectOf(text)}`,
  )
}

function defectOf(text: string): string {
  if (text.length % 4 !== 0) {
    return `Base64 encoded length is expected a multiple of 4 bytes but found: ${text.length}`
  }
  const stray = /[^A-Za-z0-9+/=]|=(?=[^=])/.exec(text)?.[0]
  if (stray !== undefined) return `Invalid Base64 character: '${stray}'`
  // AWS's message has this misspelling.
  return 'Invalid last non-pad Base64 character dectected'
}
