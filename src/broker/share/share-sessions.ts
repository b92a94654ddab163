import { ErrorCode, KafkaError } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { keyText } from './share-coordinator-shard.ts'
import type { SharePartitions } from './share-partitions.ts'
import type { ShareKey } from './state-records.ts'

/** Session epochs with a special meaning. */
export const OPENING = 0
export const CLOSING = -1
const HIGHEST_EPOCH = 2_147_483_647

/** The connection of a member. */
export interface SessionCaller {
  /** Calls `run` when the connection closes. Returns a function that cancels this. */
  onClose(run: () => void): () => void
}

export interface SessionRequest {
  readonly groupId: string
  readonly memberId: string
  readonly epoch: number
}

/**
 * A member's session with this broker: the partitions it reads. The session ends
 * when its connection closes, which releases the records of the member at once.
 */
export class ShareSession {
  readonly #memberId: string
  /** Epoch expected in the next request. */
  epoch = 1
  /** Includes partitions that the member no longer reads: it may still hold records of them. */
  readonly #held = new Map<string, ShareKey>()
  readonly #read = new Map<string, ShareKey>()
  readonly #partitions: SharePartitions

  constructor(memberId: string, partitions: SharePartitions) {
    this.#memberId = memberId
    this.#partitions = partitions
  }

  /** Throws `KafkaError` if all sessions together contain too many partitions. */
  add(key: ShareKey): void {
    const text = keyText(key)
    if (!this.#held.has(text)) {
      this.#partitions.hold(key)
      this.#held.set(text, key)
    }
    this.#read.set(text, key)
  }

  /**
   * Removes a partition. If it no longer exists, the member cannot hold records of it
   * either, so it is dropped completely: a long session sees many topics come and go.
   */
  forget(key: ShareKey): void {
    const text = keyText(key)
    this.#read.delete(text)
    const isGone = this.#partitions.known(key)?.isClosed ?? true
    if (isGone && this.#held.delete(text)) this.#partitions.drop(key)
  }

  /**
   * Returns the partitions with a different one first for each request, so that a busy partition
   * does not starve the others.
   */
  get inTurn(): readonly ShareKey[] {
    const all = [...this.#read.values()]
    const first = all.length === 0 ? 0 : this.epoch % all.length
    return [...all.slice(first), ...all.slice(0, first)]
  }

  end(): void {
    for (const key of this.#held.values()) {
      this.#partitions.known(key)?.release(this.#memberId)
      this.#partitions.drop(key)
    }
    this.#held.clear()
    this.#read.clear()
  }
}

export class ShareSessions {
  readonly #config: BrokerConfig
  readonly #partitions: SharePartitions
  readonly #sessions = new Map<string, { session: ShareSession; forgetCaller: () => void }>()

  constructor(config: BrokerConfig, partitions: SharePartitions) {
    this.#config = config
    this.#partitions = partitions
  }

  /** Opens a session. If the member already has one, it keeps the records that it has acquired. */
  open(request: SessionRequest, caller: SessionCaller): ShareSession {
    const text = sessionText(request)
    const before = this.#sessions.get(text)
    const session = before?.session ?? new ShareSession(request.memberId, this.#partitions)
    const limit = this.#config.get('group.share.max.share.sessions')
    if (before === undefined && this.#sessions.size >= limit) {
      throw new KafkaError(ErrorCode.SHARE_SESSION_LIMIT_REACHED)
    }
    before?.forgetCaller()
    for (const key of session.inTurn) session.forget(key)
    session.epoch = 1
    const forgetCaller = caller.onClose(() => {
      if (this.#sessions.get(text)?.session === session) this.close(request)
    })
    this.#sessions.set(text, { session, forgetCaller })
    return session
  }

  /** Returns the session of a request that continues or closes it. */
  next(request: SessionRequest): ShareSession {
    const session = this.#sessions.get(sessionText(request))?.session
    if (session === undefined) throw new KafkaError(ErrorCode.SHARE_SESSION_NOT_FOUND)
    if (request.epoch === CLOSING) return session
    if (request.epoch !== session.epoch) {
      throw new KafkaError(ErrorCode.INVALID_SHARE_SESSION_EPOCH)
    }
    session.epoch = session.epoch === HIGHEST_EPOCH ? 1 : session.epoch + 1
    return session
  }

  close(request: SessionRequest): void {
    const text = sessionText(request)
    const known = this.#sessions.get(text)
    if (known === undefined) return
    this.#sessions.delete(text)
    known.forgetCaller()
    known.session.end()
  }
}

function sessionText({ groupId, memberId }: SessionRequest): string {
  return JSON.stringify([groupId, memberId])
}
