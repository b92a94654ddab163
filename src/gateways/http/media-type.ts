import { atOnce, STEP_LENGTH, type Steps } from '../../base/steps.ts'
import { lenientText, markedEncoding } from '../../config/file-text.ts'
import { HttpError } from '../../http/http-error.ts'
import { charsetOf, decoderOfBody } from '../../http/request-body.ts'

export interface MediaType {
  /** The type in lower case and without parameters. It is empty if the request has none. */
  readonly name: string
  readonly charset: string | undefined
}

export function mediaTypeOf(contentType = ''): MediaType {
  const end = contentType.indexOf(';')
  if (end < 0) return { name: contentType.trim().toLowerCase(), charset: undefined }
  const charset = charsetOf(contentType)
  return { name: contentType.slice(0, end).trim().toLowerCase(), charset }
}

/**
 * Converts text to UTF-8 without a byte order mark. Such a mark, which files from Windows have,
 * overrides `charset`. Throws `HttpError`.
 */
export function inUtf8(bytes: Buffer, charset?: string): Buffer {
  return atOnce(utf8InSteps(bytes, charset))
}

export function* utf8InSteps(bytes: Buffer, charset?: string): Steps<Buffer> {
  const decoder = decoderOfBody(bytes, charset)
  const { encoding } = decoder
  // The parser of the body checks UTF-8, and can name the record.
  if (encoding === 'utf-8') return markedEncoding(bytes) === undefined ? bytes : bytes.subarray(3)
  const parts: Buffer[] = []
  try {
    for (let at = 0; at < bytes.length; at += STEP_LENGTH) {
      if (at > 0) yield
      const part = bytes.subarray(at, at + STEP_LENGTH)
      parts.push(Buffer.from(decoder.decode(part, { stream: true })))
    }
    return Buffer.concat([...parts, Buffer.from(decoder.decode())])
  } catch {
    throw new HttpError(400, `the body is not valid ${encoding.toUpperCase()}`)
  }
}

const HEAD_BYTES = 1_024
/** Also matches JSON behind comments or a code fence, which is then refused, not stored as text. */
const LIKE_JSON = /^\s*(?:(?:\/\/|#|```)[^\r\n]*[\r\n]\s*)*[[{]/

/** Reports whether a body is text that begins with an object or an array. */
export function beginsLikeJson(bytes: Buffer): boolean {
  return LIKE_JSON.test(lenientText(bytes.subarray(0, HEAD_BYTES)))
}
