import type { ApiName } from '#protocol'

/** A line of a flight recording. */
export interface RecordedRequest {
  /** When the broker started to handle the request, in milliseconds with fractions. */
  readonly startMs: number
  /** Undefined if the request was unanswered when the recording ended. */
  readonly durationMs: number | undefined
  readonly connectionId: number
  readonly clientId: string | null
  readonly api: ApiName
  readonly apiVersion: number
  readonly request: unknown
  /** 'none' for a request without a response, 'closed' if the connection was closed instead. */
  readonly response: unknown
}
