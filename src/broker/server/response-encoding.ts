import { ApiKey, type ApiName, type Chunk, type ResponseDrafts } from '#protocol'
import {
  beginResponse,
  endResponse,
  type ResponseHeaderVersion,
} from '../../wire/response-frame.ts'
import { type Answer, CLOSE_CONNECTION, NO_RESPONSE } from '../api/request-context.ts'
import type { ApiEntry } from './api-entries.ts'
import { encodedOnce } from './repeated-responses.ts'

/** An answer encoded by the active controller, without the response header. */
export class EncodedAnswer {
  readonly body: Buffer
  /** Throttle time in the answer, in ms. */
  readonly throttleMs: number

  constructor(body: Buffer, throttleMs: number) {
    this.body = body
    this.throttleMs = throttleMs
  }
}

/** What a handler, or the controller that the request was forwarded to, has answered. */
export type GivenAnswer = Answer<ApiName> | EncodedAnswer
/** What the answer means for the connection: bytes to send, nothing to send, or the end. */
export type Outcome = Chunk[] | typeof NO_RESPONSE | typeof CLOSE_CONNECTION

export function encodeAnswer(
  entry: ApiEntry,
  version: number,
  correlationId: number,
  answer: GivenAnswer,
  throttleMs = 0,
): Outcome {
  if (answer === NO_RESPONSE || answer === CLOSE_CONNECTION) return answer
  if (entry.repeatsAnswers && throttleMs === 0 && !(answer instanceof EncodedAnswer)) {
    // Before the frame begins, because writers share one scratch buffer.
    const body = encodedOnce(entry, answer, version)
    return encodeAnswer(entry, version, correlationId, new EncodedAnswer(body, throttleMs))
  }
  const headerVersion = responseHeaderVersion(entry, version)
  const writer = beginResponse(headerVersion)
  if (answer instanceof EncodedAnswer) writer.chunk(answer.body)
  else entry.writeResponse(writer, throttled(answer, throttleMs), version)
  return endResponse(writer, headerVersion, correlationId)
}

/**
 * Returns the version of the response header. ApiVersions keeps version 0, because its client may not know yet which
 * versions the broker supports (KIP-511).
 */
function responseHeaderVersion(entry: ApiEntry, version: number): ResponseHeaderVersion {
  return version >= entry.flexibleSince && entry.apiKey !== ApiKey.ApiVersions ? 1 : 0
}

/** Returns the answer with the throttle time set. Nearly every API has the field; for the others the writer ignores it. */
export function throttled(
  response: ResponseDrafts[ApiName],
  throttleTimeMs: number,
): ResponseDrafts[ApiName] {
  return throttleTimeMs === 0 ? response : { ...response, throttleTimeMs }
}
