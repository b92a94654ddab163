/**
 * A single authentication with one SASL mechanism. Without side effects, except through what its
 * creator passed in.
 */
export interface SaslExchange {
  /** Processes a token from the client. Throws, or rejects with, `SaslFailure`. */
  step(token: Buffer): SaslStep | Promise<SaslStep>
}

export interface SaslStep {
  /** Response to the client; may be empty. */
  readonly token: Buffer
  /** Set by the last step, once the client is authenticated. */
  readonly authenticated?: Authenticated
}

export interface Authenticated {
  readonly name: string
  /** Wall-clock time at which the credentials expire; undefined if they do not. */
  readonly expiresAtMs?: number
  readonly byToken?: boolean
  /** Set for a login that a node has accepted before it knew the current users. */
  readonly isRevoked?: (() => boolean) | undefined
}

/**
 * Authentication failed. The client receives the message, which must not reveal what was wrong with
 * a secret.
 */
export class SaslFailure extends Error {
  override readonly name = 'SaslFailure'
}

/** A password was not checked, because too many logins are waiting. The client should try again. */
export class TooManyLogins extends Error {
  override readonly name = 'TooManyLogins'
  override readonly message = 'too many logins at a time; try again'
}
