// This file is published as types, and so imports nothing.

/** Something that a client did, and that would hurt in production. */
export interface Finding {
  /** The name by which it can be allowed, such as `acks-zero`. */
  readonly kind: string
  /** A fault fails the run unless it is allowed. Advice fails nothing. */
  readonly severity: 'fault' | 'advice'
  readonly isAllowed: boolean
  readonly clientId: string | null
  readonly topic?: string
  readonly group?: string
  /** How often it happened. `what` describes the first time. */
  readonly count: number
  /** When it first happened, in ISO 8601. */
  readonly time: string
  readonly what: string
  /** What would happen in production. */
  readonly consequence: string
  readonly remedy: string
}

export interface CheckReport {
  readonly findings: readonly Finding[]
  /** What the check could not see, such as after one of its limits was reached. */
  readonly notes: readonly string[]
  /** What the run could not show, such as the order of keys on a topic with one partition. */
  readonly untested: readonly string[]
}

/** An ACL that the clients needed. It allows the operation from any host. */
export interface NeededAcl {
  /** For example `User:ann`. */
  readonly principal: string
  /** The name in Kafka, such as `TOPIC` or `TRANSACTIONAL_ID`. */
  readonly resourceType: string
  readonly resourceName: string
  /** `PREFIXED` stands for names whose end looks random. */
  readonly patternType: 'LITERAL' | 'PREFIXED'
  /** The name in Kafka, such as `READ` or `DESCRIBE_CONFIGS`. */
  readonly operation: string
  /** True if the resource only appeared in a list of all, which the client may not have needed. */
  readonly isOnlyListed: boolean
}
