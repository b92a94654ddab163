import type { ApiName, Requests, ResponseDrafts } from './generated/api-keys.ts'
import type { KafkaError } from './kafka-error.ts'
import type { Writer } from './writer.ts'

/**
 * The server side of one API. Methods rather than properties, so that a codec of one API is
 * assignable to `ServerCodec`.
 */
export interface ServerCodec<Name extends ApiName = ApiName> {
  readonly apiKey: number
  readonly name: Name
  /** First version with compact lengths and tagged fields (KIP-482); 32768 if there is none. */
  readonly flexibleSince: number
  /**
   * Throws `ProtocolError` if the bytes in [start, end) are not a valid request. Trailing bytes are
   * ignored.
   */
  readRequest(bytes: Buffer, start: number, end: number, version: number): Requests[Name]
  writeResponse(writer: Writer, response: ResponseDrafts[Name], version: number): void
  /** Refuses a whole request, with the error at the top or else for each of its items. */
  errorResponse(request: Requests[Name], error: KafkaError): ResponseDrafts[Name]
}
