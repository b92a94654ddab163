import { type ApiName, type ResponseDrafts, Writer } from '#protocol'
import type { ApiEntry } from './api-entries.ts'

interface Encoded {
  readonly version: number
  readonly body: Buffer
}

/** Latest encoding of each answer, for as long as its handler keeps the answer. */
const known = new WeakMap<ResponseDrafts[ApiName], Encoded>()

/**
 * Returns the encoding of an answer without its header. Hundreds of clients may get the same answer in one turn, and one about
 * thousands of topics takes milliseconds to encode. Only the latest version is kept, since clients of a cluster vary little.
 */
export function encodedOnce(
  entry: Pick<ApiEntry, 'writeResponse'>,
  answer: ResponseDrafts[ApiName],
  version: number,
): Buffer {
  const encoded = known.get(answer)
  if (encoded?.version === version) return encoded.body
  const writer = new Writer()
  entry.writeResponse(writer, answer, version)
  const body = Buffer.concat(writer.finish())
  known.set(answer, { version, body })
  return body
}
