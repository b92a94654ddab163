import type { ControlResponse, ControlResponseBody } from '#protocol'
import type { Clock } from '../../env/env.ts'

/**
 * What this node knows of the last leader of the quorum. As the next controller, it concludes from
 * this how long brokers may still rely on their sessions. It travels in the responses of Raft.
 */
export class LastLeader {
  /** The last leader's id; -1 if it was this node, or if no leader has answered this process. */
  id = -1
  /** The longest broker session that the last leader granted or took over, if it has said so. */
  sessionMs: number | undefined
  readonly #clock: Clock
  readonly #ownSessionMs: () => number
  #heardAtMs: number

  constructor(clock: Clock, ownSessionMs: () => number) {
    this.#clock = clock
    this.#ownSessionMs = ownSessionMs
    this.#heardAtMs = clock.monotonicMs()
  }

  /** The time since this node, or any voter that it has asked, has heard from the last leader. */
  get silentMs(): number {
    return Math.floor(this.#clock.monotonicMs() - this.#heardAtMs)
  }

  /** Adds the leader's silence to a vote response, and the session length to a fetch response. */
  sending({ quorumFetch, vote }: ControlResponseBody): void {
    if (vote) vote.leaderSilentMs = this.silentMs
    if (quorumFetch && !quorumFetch.errorCode) quorumFetch.brokerSessionMs = this.#ownSessionMs()
  }

  /** Called when this node is no longer the active controller. */
  resigned(sessionMs: number): void {
    this.#heard(-1, sessionMs)
  }

  received(from: number, { quorumFetch, vote }: ControlResponse): void {
    if (quorumFetch && !quorumFetch.errorCode) {
      this.#heard(from, quorumFetch.brokerSessionMs || undefined)
    } else if (vote) {
      const silentMs = from === this.id ? 0 : (vote.leaderSilentMs ?? 0)
      this.#heardAtMs = Math.max(this.#heardAtMs, this.#clock.monotonicMs() - silentMs)
    }
  }

  #heard(id: number, sessionMs: number | undefined): void {
    this.id = id
    this.sessionMs = sessionMs
    this.#heardAtMs = this.#clock.monotonicMs()
  }
}
