import type { Destination } from '../../client/dial.ts'

/** The failure of a job, with a message for the job's user. */
export class JobError extends Error {
  override readonly name = 'JobError'
  readonly failure: Failure

  constructor(failure: Failure) {
    super(failure.message)
    this.failure = failure
  }
}

export interface Failure {
  /**
   * The cause is `invalid` input from the user, a `denied` right, a `limit` of time, memory or
   * disk, or a cluster or worker process that is `unavailable`.
   */
  readonly kind: 'invalid' | 'denied' | 'limit' | 'unavailable'
  readonly message: string
  /** What a user can do where a restart does not help, and what each choice loses. */
  readonly choices?: readonly string[] | undefined
  /** The place of the mistake in the user's text, counted from 1. */
  readonly line?: number | undefined
  readonly column?: number | undefined
}

export type TopicUse = 'read' | 'write' | 'create'

/** What a kind of worker exchanges with its parent, all of it plain data. */
export interface JobTypes {
  readonly task: unknown
  /** What the worker sends to its parent while it works. */
  readonly report: unknown
  readonly result: unknown
  /** What the parent sends to the worker while that works. */
  readonly notice?: unknown
}

/** Why a connection has ended: the code of a `NetworkError`, or of a `BrokerError`. */
export interface Disconnection {
  readonly code: string | number
  readonly message: string
}

export type RelayedToWorker =
  | { readonly type: 'connected'; readonly connection: number }
  | { readonly type: 'response'; readonly connection: number; readonly frame: Buffer }
  | { readonly type: 'lost'; readonly connection: number; readonly cause: Disconnection }

export type RelayedToParent =
  | { readonly type: 'connect'; readonly connection: number; readonly node: Destination }
  | { readonly type: 'request'; readonly connection: number; readonly frame: Buffer }
  | { readonly type: 'disconnect'; readonly connection: number }

export type ToWorker<Types extends JobTypes> =
  | RelayedToWorker
  | { readonly type: 'start'; readonly task: Types['task']; readonly timeoutMs: number }
  | { readonly type: 'stop' }
  | { readonly type: 'notice'; readonly notice: Types['notice'] }
  | { readonly type: 'answer'; readonly question: number; readonly refusal: string | undefined }

export type ToParent<Types extends JobTypes> =
  | RelayedToParent
  | { readonly type: 'alive' }
  | {
      readonly type: 'may'
      readonly question: number
      readonly use: TopicUse
      readonly topic: string
    }
  | { readonly type: 'report'; readonly report: Types['report'] }
  | { readonly type: 'done'; readonly result: Types['result'] }
  | { readonly type: 'failed'; readonly failure: Failure }

/** How often a worker says that it is alive. */
export const HEARTBEAT_MS = 1_000
