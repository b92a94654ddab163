import type { EndUser } from '../../../http/listener-security.ts'
import type { Access, Sessions } from '../model/sessions.ts'

/** What is known of a client when its CONNECT has arrived. */
export interface LoginRequest {
  /** Not empty: the connection assigns one. */
  readonly clientId: string
  readonly userName: string | undefined
  readonly password: Buffer | undefined
  /** In DER, and verified. */
  readonly certificate: Buffer | undefined
  readonly remoteAddress: string
}

export interface ClientAccess extends Access, Pick<EndUser, 'watch'> {
  /** Returns 0, or the reason for SUBACK. The filter is valid, and may be a shared one. */
  refusalToSubscribe(filter: string): number
  /** Asked after each PUBLISH: for how long the client is not read, because of a quota. */
  pauseMs(): number
}

export interface Admission {
  /** Each owner has client ids of its own, so that none can take over the session of another. */
  readonly owner: string
  readonly access: ClientAccess
  /** After this time on the broker's clock, the client is disconnected. Absent or 0: never. */
  readonly lifetimeMs?: number | undefined
  /** A wrapper may call `Link.disconnect` itself: `Session.end` follows in any case. */
  readonly sessions: Pick<Sessions, 'open'>
}

/** Rejects with `Refusal`, whose reason is that of version 5. */
export type Login = (request: LoginRequest) => Promise<Admission>
