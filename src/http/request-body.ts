import { type Json, JsonLimitError, parseJson } from '../base/json/json.ts'
import { decoderFor, fileText, UndecodableText } from '../config/file-text.ts'
import { type HttpRequest, NetworkError } from '../env/env.ts'
import { HttpError } from './http-error.ts'

const MAX_BODY_BYTES = 1024 * 1024

/**
 * Resolves to the whole body. Rejects with `HttpError` if it is too large or incomplete. `arrived`
 * is told the size so far. It may throw, or hold up the reading with a promise.
 */
export async function readBody(
  request: HttpRequest,
  maxBytes = MAX_BODY_BYTES,
  arrived?: (bytes: number) => Promise<void> | undefined,
): Promise<Buffer> {
  const tooLarge = () => new HttpError(413, `a body has at most ${maxBytes} bytes`)
  const announced = Number(request.header('content-length'))
  if (announced > maxBytes) throw tooLarge()
  // One growing buffer is used, since a list would take hundreds of bytes for a 1-byte chunk.
  let body = Buffer.alloc(0)
  let bytes = 0
  try {
    for await (const chunk of request.body) {
      const end = bytes + chunk.length
      if (end > maxBytes) throw tooLarge()
      const waiting = arrived?.(end)
      if (waiting !== undefined) await waiting
      // Most bodies come in one chunk. Returning it saves a copy, and the wait for the stream's
      // end.
      if (chunk.length === announced) return chunk
      if (end > body.length) {
        const size = Math.max(end, Math.min(2 * end, announced || maxBytes))
        body = Buffer.concat([body], size)
      }
      bytes += chunk.copy(body, bytes)
    }
  } catch (error) {
    throw error instanceof NetworkError ? new HttpError(400, error.message) : error
  }
  return body.subarray(0, bytes)
}

/**
 * Resolves to the body as text, whatever its content type: curl calls everything a form. The body
 * is often a file, and is decoded like one. Rejects with `HttpError`.
 */
export async function readText(request: HttpRequest, maxBytes?: number): Promise<string> {
  const body = await readBody(request, maxBytes)
  const { encoding } = decoderOfBody(body, charsetOf(request.header('content-type')))
  try {
    return fileText(body, encoding)
  } catch (error) {
    if (!(error instanceof UndecodableText)) throw error
    const other = 'or name its encoding, as in application/json; charset=windows-1252'
    throw new HttpError(400, `in the body, ${error.message}, ${other}`)
  }
}

export function charsetOf(contentType = ''): string | undefined {
  return /;\s*charset\s*=\s*"?([^\s";]+)/i.exec(contentType)?.[1]?.toLowerCase()
}

/** Throws `HttpError` for an unknown `charset`. */
export function decoderOfBody(body: Buffer, charset: string | undefined) {
  try {
    return decoderFor(body, charset)
  } catch {
    throw new HttpError(415, `the body is in the encoding ${charset?.toUpperCase()}; send UTF-8`)
  }
}

/** Parses a body; undefined if it is not JSON. Throws `HttpError` beyond the JSON limits. */
export function jsonOfBody(body: string, maxValues?: number): Json | undefined {
  try {
    return parseJson(body, maxValues)
  } catch (error) {
    if (error instanceof JsonLimitError) throw new HttpError(400, `the body ${error.message}`)
    return undefined
  }
}
