import { ErrorCode, type FetchRequest } from '#protocol'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import type { Clock, Random } from '../../../env/env.ts'
import { MAX_TOPIC_NAME_LENGTH } from '../../metadata/topic-name.ts'
import type { PartitionFetched } from './fetch-response-builder.ts'
import { FetchSession, type FetchSessionKind, type FetchTerms, targetsOf } from './fetch-session.ts'
import type { PartitionFetch } from './partition-fetch.ts'

/** How to answer a request, according to its session fields. */
export interface FetchContext {
  /** The partitions to look at. In a session these are only the active ones. */
  readonly targets: PartitionFetch[]
  /** Set if the response names only the partitions that have records or have changed. */
  readonly session?: FetchSession
  /** Records the response in the session. Returns the session id to send, 0 for none. */
  responded(fetched: readonly PartitionFetched[]): number
  /** The session id for a response that is sent without the fetched records, as when throttled. */
  readonly postponed: number
}

type Asker = Pick<FetchTerms, 'follower' | 'access' | 'isInDoubt'>

const CONSUMER: Asker = { follower: undefined, access: undefined, isInDoubt: false }
const INITIAL_EPOCH = 0
const FINAL_EPOCH = -1
const IDLE_MS = 120_000
/**
 * A session that has been idle for this long is closed. Its client has probably vanished, and it
 * would keep the state of all its partitions in memory, even of deleted ones.
 */
const ABANDONED_MS = 600_000
/**
 * Limit on the partitions in all sessions together. A request that would exceed it gets no session,
 * or loses the one it had, and its client sends full requests.
 */
const MAX_TARGETS = 200_000
/** The memory of one of them. In a small node, consumers get fewer. */
const TARGET_BYTES = 400

/**
 * The fetch sessions of all clients (KIP-227), at most `max.incremental.fetch.session.cache.slots`.
 * If all slots are taken, a new session replaces one that has been idle for two minutes, or one
 * that is older than that and has fewer partitions. Otherwise the client gets no session and sends
 * full requests. Other brokers take precedence over consumers. Each new session also replaces all
 * that nobody has used for ten minutes.
 */
export class FetchSessions {
  readonly #config: BrokerConfig
  readonly #clock: Clock
  readonly #random: Random
  /** The sessions by id, least recently used first. */
  readonly #sessions = new Map<number, FetchSession>()
  #targetCount = 0

  constructor(config: BrokerConfig, clock: Clock, random: Random) {
    this.#config = config
    this.#clock = clock
    this.#random = random
  }

  get count(): number {
    return this.#sessions.size
  }

  /** Number of partitions in all sessions together. */
  get targetCount(): number {
    return this.#targetCount
  }

  find(sessionId: number): FetchSession | undefined {
    return this.#sessions.get(sessionId)
  }

  /** Returns how to answer the request, or an error code that is the whole response. */
  open(request: FetchRequest, byId: boolean, asker: Asker = CONSUMER): FetchContext | ErrorCode {
    const { sessionId, sessionEpoch, isolationLevel, rackId } = request
    const terms = { isolationLevel, rackId, ...asker }
    if (sessionEpoch !== INITIAL_EPOCH && sessionEpoch !== FINAL_EPOCH) {
      return this.#continueSession(request, byId, terms)
    }
    this.#close(this.#sessions.get(sessionId))
    const targets = targetsOf(request.topics, byId)
    if (sessionEpoch === FINAL_EPOCH || hasLongName(request)) return withoutSession(targets)
    const kind = { byId, privileged: asker.follower !== undefined }
    const askedMs = this.#clock.monotonicMs()
    return {
      targets,
      postponed: 0,
      responded: (fetched) => this.#create(targets, kind, fetched, terms, askedMs),
    }
  }

  #continueSession(
    request: FetchRequest,
    byId: boolean,
    terms: FetchTerms,
  ): FetchContext | ErrorCode {
    const session = this.#sessions.get(request.sessionId)
    if (session === undefined) return ErrorCode.FETCH_SESSION_ID_NOT_FOUND
    if (session.epoch !== request.sessionEpoch) return ErrorCode.INVALID_FETCH_SESSION_EPOCH
    if (session.byId !== byId) return ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR
    this.#targetCount += session.update(request.topics, request.forgottenTopicsData)
    if (session.privileged) this.#pushOutConsumers(0)
    if (this.#targetCount > this.#maxTargets(session.privileged) || hasLongName(request)) {
      this.#close(session)
      return ErrorCode.FETCH_SESSION_ID_NOT_FOUND
    }
    if (session.size === 0) {
      this.#close(session)
      return withoutSession([])
    }
    session.advanceEpoch()
    this.#touch(session)
    return {
      targets: session.begin(terms, session.lastUsedMs),
      session,
      postponed: session.id,
      responded: (fetched) => {
        session.responded(fetched)
        return session.id
      },
    }
  }

  #create(
    targets: readonly PartitionFetch[],
    kind: FetchSessionKind,
    fetched: readonly PartitionFetched[],
    terms: FetchTerms,
    askedMs: number,
  ): number {
    while (this.#evictIdle(ABANDONED_MS));
    if (targets.length === 0 || !this.#makeRoom(targets.length, kind.privileged)) return 0
    const times = { askedMs, nowMs: this.#clock.monotonicMs() }
    const session = new FetchSession(this.#newId(), kind, targets, terms, times)
    session.responded(fetched)
    this.#sessions.set(session.id, session)
    this.#targetCount += session.size
    return session.id
  }

  /** Returns a random id, so that after a restart no client continues another one's session. */
  #newId(): number {
    for (;;) {
      const id = 1 + this.#random.below(2_147_483_647)
      if (!this.#sessions.has(id)) return id
    }
  }

  #makeRoom(targets: number, privileged: boolean): boolean {
    const slots = this.#config.get('max.incremental.fetch.session.cache.slots')
    if (slots === 0) return false
    if (privileged) this.#pushOutConsumers(targets)
    const maxTargets = this.#maxTargets(privileged)
    if (this.#targetCount + targets > maxTargets && !this.#evictIdle()) return false
    if (this.#sessions.size >= slots && !this.#evictIdle()) {
      const found = privileged ? this.#smallest(0) : this.#smallest(IDLE_MS + 1)
      if (found === undefined || (!privileged && found.size >= targets)) return false
      this.#close(found)
    }
    return this.#targetCount + targets <= maxTargets
  }

  #maxTargets(privileged: boolean): number {
    const { budgets, account } = this.#config.memory
    const bytes = privileged ? Infinity : budgets.fetchSessionsBytes * account.shareOfBuffers
    return Math.min(MAX_TARGETS, bytes / TARGET_BYTES)
  }

  /**
   * Closes consumers' sessions until another broker has room for `targets` more partitions. The
   * largest go first, so that few are closed.
   */
  #pushOutConsumers(targets: number): void {
    while (this.#targetCount + targets > MAX_TARGETS) {
      let largest: FetchSession | undefined
      for (const session of this.#sessions.values()) {
        if (!session.privileged && session.size > (largest?.size ?? 0)) largest = session
      }
      if (largest === undefined) return
      this.#close(largest)
    }
  }

  #evictIdle(idleMs = IDLE_MS): boolean {
    const oldest = this.#sessions.values().next().value
    if (oldest === undefined || this.#clock.monotonicMs() - oldest.lastUsedMs <= idleMs) {
      return false
    }
    this.#close(oldest)
    return true
  }

  /** Returns the smallest consumer session older than `ageMs`. */
  #smallest(ageMs: number): FetchSession | undefined {
    const nowMs = this.#clock.monotonicMs()
    let smallest: FetchSession | undefined
    for (const session of this.#sessions.values()) {
      if (session.privileged || nowMs - session.createdMs < ageMs) continue
      if (smallest === undefined || session.size < smallest.size) smallest = session
    }
    return smallest
  }

  #touch(session: FetchSession): void {
    session.lastUsedMs = this.#clock.monotonicMs()
    this.#sessions.delete(session.id)
    this.#sessions.set(session.id, session)
  }

  #close(session: FetchSession | undefined): void {
    if (session === undefined) return
    this.#sessions.delete(session.id)
    this.#targetCount -= session.size
    session.close()
  }
}

/** Reports whether a topic name is too long to exist. A session must not pile up such names. */
function hasLongName({ topics }: FetchRequest): boolean {
  return topics.some(({ topic }) => topic.length > MAX_TOPIC_NAME_LENGTH)
}

function withoutSession(targets: PartitionFetch[]): FetchContext {
  return { targets, postponed: 0, responded: () => 0 }
}
