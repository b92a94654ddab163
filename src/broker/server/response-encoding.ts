import {
  ApiKey,
  type ApiName,
  type Chunk,
  encodingsOf,
  type ResponseDrafts,
  Writer,
} from '#protocol'
import {
  beginResponse,
  endResponse,
  type ResponseHeaderVersion,
} from '../../wire/response-frame.ts'
import { CLOSE_CONNECTION, type HandlerResult, NO_RESPONSE } from '../api/request-context.ts'
import type { ApiEntry } from './api-entries.ts'

/** A response encoded by the active controller, without the response header. */
export class EncodedResponse {
  readonly body: Buffer
  readonly throttleMs: number

  constructor(body: Buffer, throttleMs: number) {
    this.body = body
    this.throttleMs = throttleMs
  }
}

/** A response that was encoded together with its handling, header included. */
export class FramedResponse {
  readonly outcome: Outcome

  constructor(outcome: Outcome) {
    this.outcome = outcome
  }
}

/** What a handler, or the controller that the request was forwarded to, has answered. */
export type GivenResponse = HandlerResult<ApiName> | EncodedResponse | FramedResponse
/** What a connection does for a response: send these chunks, send nothing, or close. */
export type Outcome = Chunk[] | typeof NO_RESPONSE | typeof CLOSE_CONNECTION

export function encodeResponse(
  entry: ApiEntry,
  version: number,
  correlationId: number,
  response: GivenResponse,
  throttleMs = 0,
): Outcome {
  if (response === NO_RESPONSE || response === CLOSE_CONNECTION) return response
  if (response instanceof FramedResponse) return response.outcome
  if (entry.repeatsResponses && throttleMs === 0 && !(response instanceof EncodedResponse)) {
    // The body is encoded before the frame is begun, because writers share one scratch buffer.
    const body = sharedBody(entry, response, version)
    if (body) return encodeResponse(entry, version, correlationId, new EncodedResponse(body, 0))
  }
  const headerVersion = responseHeaderVersion(entry, version)
  const writer = beginResponse(headerVersion)
  if (response instanceof EncodedResponse) writer.chunk(response.body)
  else entry.writeResponse(writer, addThrottleTime(response, throttleMs), version)
  return endResponse(writer, headerVersion, correlationId)
}

/**
 * Returns the version of the response header. ApiVersions keeps version 0, because its client may
 * not know yet which versions the broker supports (KIP-511).
 */
function responseHeaderVersion(entry: ApiEntry, version: number): ResponseHeaderVersion {
  return version >= entry.flexibleSince && entry.apiKey !== ApiKey.ApiVersions ? 1 : 0
}

/**
 * Returns the response with the throttle time set. Nearly every API has the field; for the others
 * the writer ignores it.
 */
export function addThrottleTime(
  response: ResponseDrafts[ApiName],
  throttleTimeMs: number,
): ResponseDrafts[ApiName] {
  return throttleTimeMs === 0 ? response : { ...response, throttleTimeMs }
}

/**
 * Returns the encoding of a response without its header, or undefined unless many clients share
 * that response. They then share its bytes too.
 */
function sharedBody(
  entry: ApiEntry,
  response: ResponseDrafts[ApiName],
  version: number,
): Buffer | undefined {
  const encodings = encodingsOf(response)
  if (encodings === undefined || encodings[version] !== undefined) return encodings?.[version]
  const writer = new Writer()
  entry.writeResponse(writer, response, version)
  encodings[version] = Buffer.concat(writer.finish())
  return encodings[version]
}
