import { atOnce, STEP_LENGTH, type Steps } from '../../base/steps.ts'
import { HttpError } from '../../http/http-error.ts'

export interface MediaType {
  /** The type in lower case and without parameters. It is empty if the request has none. */
  readonly name: string
  readonly charset: string | undefined
}

export function mediaTypeOf(contentType = ''): MediaType {
  const end = contentType.indexOf(';')
  if (end < 0) return { name: contentType.trim().toLowerCase(), charset: undefined }
  const charset = /;\s*charset\s*=\s*"?([^\s";]+)/i.exec(contentType)?.[1]?.toLowerCase()
  return { name: contentType.slice(0, end).trim().toLowerCase(), charset }
}

/**
 * Converts text to UTF-8 without a byte order mark. Such a mark, which files from Windows have,
 * overrides `charset`. Throws `HttpError`.
 */
export function inUtf8(bytes: Buffer, charset?: string): Buffer {
  return atOnce(utf8InSteps(bytes, charset))
}

export function* utf8InSteps(bytes: Buffer, charset = 'utf-8'): Steps<Buffer> {
  if (bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf) return bytes.subarray(3)
  const encoding = wideEncodingOf(bytes) ?? charset
  if (encoding === 'utf-8') return bytes
  const decoder = decoderOf(encoding)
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

/**
 * Detects UTF-16 and UTF-32 by a byte order mark, or by the zero bytes of JSON's first character.
 */
function wideEncodingOf(bytes: Buffer): string | undefined {
  const [first, second] = [bytes[0], bytes[1]]
  const isLittle = (first === 0xff && second === 0xfe) || (first !== 0 && second === 0)
  if (isLittle) return bytes[2] === 0 && bytes[3] === 0 ? 'utf-32' : 'utf-16le'
  if (first === 0 && second === 0) return 'utf-32'
  return (first === 0xfe && second === 0xff) || first === 0 ? 'utf-16be' : undefined
}

function decoderOf(encoding: string) {
  try {
    return new TextDecoder(encoding, { fatal: true })
  } catch {
    throw new HttpError(415, `the body is in the encoding ${encoding.toUpperCase()}; send UTF-8`)
  }
}

const HEAD_BYTES = 1_024
/** Also matches JSON behind comments or a code fence, which is then refused, not stored as text. */
const LIKE_JSON = /^\s*(?:(?:\/\/|#|```)[^\r\n]*[\r\n]\s*)*[[{]/

/** Reports whether a body is text that begins with an object or an array. */
export function beginsLikeJson(bytes: Buffer): boolean {
  const head = bytes.toString('latin1', 0, HEAD_BYTES)
  const isNarrow = wideEncodingOf(bytes) === undefined
  const ascii = isNarrow ? head : head.replace(/\0/g, '')
  return LIKE_JSON.test(ascii.replace(/^(\xef\xbb\xbf|\xfe\xff|\xff\xfe)/, ''))
}
