import { ApiKey } from '#protocol'
import type { SaslSession } from '../../security/sasl/session.ts'
import type { CloseReason } from './closing-log.ts'
import type { ServerLimits } from './server-limits.ts'

export interface SaslAuthenticatorHost {
  readonly maxFrameBytes: number
  readonly limits: ServerLimits
  readonly nowMs: number
}

/** Says what a connection of a SASL listener may send in each state of its session. */
export class SaslAuthenticator {
  readonly #host: SaslAuthenticatorHost
  readonly #session: SaslSession
  readonly #openedAtMs: number

  constructor(host: SaslAuthenticatorHost, session: SaslSession) {
    this.#host = host
    this.#session = session
    this.#openedAtMs = host.nowMs
  }

  /** Limit on the next frame, which is low while the client is not authenticated. */
  get maxFrameBytes(): number {
    const { maxFrameBytes, limits } = this.#host
    return this.#session.isOpen ? maxFrameBytes : limits.beforeAuthenticationBytes
  }

  /** True if the time for the first authentication has passed without one. */
  get isOverdue(): boolean {
    const { nowMs, limits } = this.#host
    return this.#session.principal === undefined && nowMs - this.#openedAtMs > limits.handshakeMs
  }

  /** True if the next frame is a bare token without a request header (SaslHandshake v0). */
  get expectsRawToken(): boolean {
    return this.#session.expectsRawToken
  }

  /** True if a SASL token is expected next, so that a request of this API is ILLEGAL_SASL_STATE. */
  interrupts(apiKey: number): boolean {
    return this.#session.expectsToken && apiKey !== ApiKey.SaslAuthenticate
  }

  /** Returns the reason to close the connection if the client may not use this API at present. */
  refusalOf(apiKey: number): CloseReason | undefined {
    const session = this.#session
    if (session.isOpen || session.expectsToken || apiKey === ApiKey.SaslHandshake) return undefined
    if (session.isExpired) return 'session expired'
    return apiKey === ApiKey.ApiVersions ? undefined : 'request before authentication'
  }

  /**
   * Checks a bare token. Calls `respond` with the frame of the response, which has no header
   * either, or else `failed`.
   */
  checkRawToken(
    token: Buffer,
    respond: (frame: Buffer) => void,
    failed: (problem: string) => void,
  ): void {
    this.#session.authenticate(token).then(
      (response) => {
        const frame = Buffer.alloc(4 + response.token.length)
        frame.writeInt32BE(response.token.length)
        response.token.copy(frame, 4)
        respond(frame)
      },
      (error: unknown) => failed(error instanceof Error ? error.message : String(error)),
    )
  }
}
