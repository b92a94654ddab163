// This file is published as types, and so imports nothing.

/** Something that a client did, and that would hurt in production. */
export interface Finding {
  readonly kind: string
  /** A fault fails the run unless it is allowed. Advice fails nothing. */
  readonly severity: 'fault' | 'advice'
  readonly isAllowed: boolean
  readonly clientId: string | null
  readonly topic?: string
  readonly group?: string
}

export interface CheckReport {
  readonly findings: readonly Finding[]
  /** What the check could not see, such as after one of its limits was reached. */
  readonly notes: readonly string[]
}

/** An ACL that the clients needed. */
export interface NeededAcl {
  readonly principal: string
}
