import { type ApiName, type ResponseDrafts, Writer } from '#protocol'
import type { ApiEntry } from './api-entries.ts'

interface Encoded {
  readonly version: number
  readonly body: Buffer
}

/** Latest encoding of each response, for as long as its handler keeps the response. */
const known = new WeakMap<ResponseDrafts[ApiName], Encoded>()

/**
 * Returns the encoding of a response without its header. Hundreds of clients may get the same
 * response in one turn, and one about thousands of topics takes milliseconds to encode. Only the
 * latest version is kept, since clients of a cluster vary little.
 */
export function encodedOnce(
  entry: Pick<ApiEntry, 'writeResponse'>,
  response: ResponseDrafts[ApiName],
  version: number,
): Buffer {
  const encoded = known.get(response)
  if (encoded?.version === version) return encoded.body
  const writer = new Writer()
  entry.writeResponse(writer, response, version)
  const body = Buffer.concat(writer.finish())
  known.set(response, { version, body })
  return body
}
