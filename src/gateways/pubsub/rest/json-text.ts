import { isUtf8 } from 'node:buffer'
import { errorText } from '../../../base/error-text.ts'
import { MAX_FIELDS } from '../messages/decode.ts'
import { invalid, type StatusError } from '../status.ts'

/** Only a body that is short enough to be typed by hand is parsed leniently. */
const MAX_LENIENT_LENGTH = 64 * 1024
/** A string in either quotes, a word with the colon that may follow, or a comma before an end. */
const LOOSE = /"(?:[^"\\]|\\.)*"?|'((?:[^'\\]|\\.)*)(')?|([\w$]+)(\s*:)?|,(?=\s*[}\]])/gs
const [QUOTE, BACKSLASH, COMMA, BRACKET, BRACE] = Buffer.from('"\\,[{')

export function invalidPayload(reason: string): StatusError {
  return invalid(`Invalid JSON payload received. ${reason}`)
}

/**
 * Like Google's parser, accepts single quotes, keys without quotes and a comma at the end. Returns
 * undefined for an empty body. Throws `StatusError`.
 */
export function parseJson(bytes: Buffer): unknown {
  const text = textOf(bytes)
  if (text.trim() === '') return undefined
  if (bytes.length > MAX_FIELDS && hasTooManyValues(bytes)) {
    throw invalid(`A request has at most ${MAX_FIELDS} fields.`)
  }
  try {
    return JSON.parse(text)
  } catch (error) {
    try {
      if (text.length <= MAX_LENIENT_LENGTH) return JSON.parse(strict(text))
    } catch {
      // The first error is about the text that the caller knows.
    }
    throw invalidPayload(`${errorText(error)}.`)
  }
}

/** Files from Windows begin with a byte order mark, which also tells UTF-16. */
function textOf(bytes: Buffer): string {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return bytes.toString('utf16le', 2)
  if (!isUtf8(bytes)) throw invalidPayload('It is not UTF-8.')
  return bytes.toString('utf8', bytes.toString('hex', 0, 3) === 'efbbbf' ? 3 : 0)
}

function strict(text: string): string {
  return text.replace(
    LOOSE,
    (all, quoted?: string, end?: string, word?: string, colon?: string) => {
      if (quoted !== undefined && end !== undefined) {
        return `"${quoted.replace(/\\.|"/gs, (part) => ({ '"': '\\"', "\\'": "'" })[part] ?? part)}"`
      }
      if (colon !== undefined) return `"${word}":`
      return all === ',' ? '' : all
    },
  )
}

/** Millions of empty objects would keep the parser busy for seconds. */
function hasTooManyValues(bytes: Buffer): boolean {
  let count = 0
  let isInString = false
  for (let at = 0; at < bytes.length && count <= MAX_FIELDS; at++) {
    const byte = bytes[at]
    if (byte === QUOTE) isInString = !isInString
    else if (isInString) at += byte === BACKSLASH ? 1 : 0
    else if (byte === COMMA || byte === BRACKET || byte === BRACE) count++
  }
  return count > MAX_FIELDS
}
