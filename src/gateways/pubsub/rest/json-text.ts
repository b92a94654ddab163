import { isUtf8 } from 'node:buffer'
import { errorText } from '../../../base/error-text.ts'
import { JsonLimitError, parseJson } from '../../../base/json/json.ts'
import { invalid, type StatusError } from '../status.ts'

/** The largest valid request, 1,000 messages with 100 attributes, has about 100,000 values. */
const MAX_VALUES = 150_000
/** Only a body that is short enough to be typed by hand is parsed leniently. */
const MAX_LENIENT_LENGTH = 64 * 1024
/** Matches a quoted string, a word with an optional colon, or a trailing comma. */
const LOOSE = /"(?:[^"\\]|\\.)*"?|'((?:[^'\\]|\\.)*)(')?|([\w$]+)(\s*:)?|,(?=\s*[}\]])/gs

export function invalidPayload(reason: string): StatusError {
  return invalid(`Invalid JSON payload received. ${reason}`)
}

/**
 * Like Google's parser, accepts single quotes, keys without quotes and a comma at the end. Returns
 * undefined for an empty body. Throws `StatusError`.
 */
export function parseBody(bytes: Buffer): unknown {
  const text = textOf(bytes)
  if (text.trim() === '') return undefined
  try {
    return parseJson(text, MAX_VALUES)
  } catch (error) {
    if (error instanceof JsonLimitError) throw invalid(`The request ${error.message}.`)
    try {
      if (text.length <= MAX_LENIENT_LENGTH) return parseJson(strict(text))
    } catch {
      // The first error is reported, since it is about the text that the caller has sent.
    }
    throw invalidPayload(`${errorText(error)}.`)
  }
}

/** Decodes UTF-8, or UTF-16 after a byte order mark, which files from Windows have. */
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
