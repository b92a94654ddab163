import { serializationError } from './errors.ts'
import { shortenText } from './violations.ts'

/** The characters that may precede one or two `=`. Any other would have bits left over. */
const LAST_CHARACTERS = ['', 'AEIMQUYcgkosw048', 'AQgw']

/** Decodes strictly. Throws `KinesisError` for stray or URL-safe characters, which Node accepts. */
export function bytesOfBase64(text: string): Buffer {
  const { length } = text
  const padding = text.endsWith('=') ? (text.endsWith('==') ? 2 : 1) : 0
  const bytes = Buffer.from(text, 'base64')
  const isValid =
    length % 4 === 0 &&
    bytes.length === (length / 4) * 3 - padding &&
    !text.includes('-') &&
    !text.includes('_') &&
    (padding === 0 || LAST_CHARACTERS[padding]?.includes(text.charAt(length - padding - 1)))
  if (isValid) return bytes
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
