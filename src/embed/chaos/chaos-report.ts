// This file is published as types, and so imports nothing.

/** One thing that chaos has done to a client. */
export interface ChaosEvent {
  /** The time since chaos began, or since the last reset. */
  readonly atMs: number
  /** The name of the kind, as `--chaos-without` takes it. */
  readonly kind: string
  readonly clientId: string
  /** What happened, with the topic or group. */
  readonly text: string
}

/** What chaos has done so far. */
export interface ChaosReport {
  /** The seed that repeats these decisions. */
  readonly seed: number
  /** The number of events of each kind that has happened. */
  readonly counts: Readonly<Record<string, number>>
  /** The latest 100 events of each kind, the oldest first. */
  readonly events: readonly ChaosEvent[]
  /** What the clients that were hit make of these events, and limits that were reached. */
  readonly notes: readonly string[]
}
