// This file is published as types, and so imports nothing.

/** One thing that chaos has done to a client. */
export interface ChaosEvent {
  /** The time since chaos began, or since the last reset. */
  readonly atMs: number
  /** The time of day, in ISO 8601. */
  readonly time: string
  /** The name of the kind, as `--chaos-only` and `--chaos-without` take it. */
  readonly kind: string
  readonly clientId: string
  readonly group?: string
  readonly topic?: string
  /** What happened, with the topic or group. */
  readonly text: string
}

/** All events of one group, or those of one topic that concern no group. */
export interface ChaosSubject {
  readonly group?: string
  readonly topic?: string
  /** The number of events of each kind. */
  readonly counts: Readonly<Record<string, number>>
  /** The times of the first and the last event, in ISO 8601. */
  readonly firstTime: string
  readonly lastTime: string
}

/** What the members of a group were sent of a topic. */
export interface ChaosDelivery {
  readonly group: string
  readonly topic: string
  readonly records: number
  /**
   * How many of the records chaos has made come again. If the group commits, a record counts only
   * once the group has committed its repeat.
   */
  readonly repeated: number
}

/** What chaos has done so far. */
export interface ChaosReport {
  /** The seed that repeats these decisions. */
  readonly seed: number
  /** The number of events of each kind that has happened. */
  readonly counts: Readonly<Record<string, number>>
  /** The latest 100 events of each kind, the oldest first. */
  readonly events: readonly ChaosEvent[]
  readonly subjects: readonly ChaosSubject[]
  readonly deliveries: readonly ChaosDelivery[]
  /** Who has not met an event, and why. */
  readonly spared: readonly string[]
  /** What the run has not shown. */
  readonly untested: readonly string[]
  /** Why chaos has done less than its options ask for, such as a pattern that matches nothing. */
  readonly warnings: readonly string[]
  /** What the clients that were hit make of these events, and limits that were reached. */
  readonly notes: readonly string[]
}
