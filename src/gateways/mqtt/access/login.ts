import type { EndUser } from '../../../http/listener-security.ts'
import type { Access, Sessions } from '../model/sessions.ts'

/** What is known of a client when its CONNECT has arrived. */
export interface LoginRequest {
  /** The client id is never empty: the connection assigns one if the client has sent none. */
  readonly clientId: string
  readonly userName: string | undefined
  readonly password: Buffer | undefined
  /** The client's verified certificate, in DER. */
  readonly certificate: Buffer | undefined
  readonly remoteAddress: string
}

export interface ClientAccess extends Access, Pick<EndUser, 'watch'> {
  /** Returns 0 if the client may subscribe to a valid filter, else the reason for SUBACK. */
  refusalToSubscribe(filter: string): number
  /** Called after each PUBLISH. Returns for how long a quota stops reading from the client. */
  pauseMs(): number
}

export interface Admission {
  /** Each owner has client ids of its own, so that none can take over the session of another. */
  readonly owner: string
  readonly access: ClientAccess
  /** After this time on the broker's clock, the client is disconnected. Absent or 0: never. */
  readonly lifetimeMs?: number | undefined
  /** A wrapper of the sessions may call `Link.disconnect` itself; `Session.end` still follows. */
  readonly sessions: Pick<Sessions, 'open'>
}

/** Logs a client in. Rejects with `Refusal`, whose reason is a code of MQTT 5. */
export type Login = (request: LoginRequest) => Promise<Admission>
