import { ErrorCode, KafkaError, type MetadataRecord } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Clock, Logger } from '../../env/env.ts'
import type { BrokerImage } from '../metadata/image.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import type { MetadataStore } from '../metadata/metadata-store.ts'
import type { AdaptiveTimeouts } from '../quorum/adaptive-timeouts.ts'
import type { LastLeader } from '../quorum/last-leader.ts'
import type { MetadataLog } from '../quorum/metadata-log.ts'
import { cordonRecords, endEligibility, fenceRecords, standsIn } from './broker-changes.ts'
import type { BrokerPresence } from './broker-presence.ts'
import { BrokerSessions } from './broker-sessions.ts'
import type { ControllerOptions } from './controller-options.ts'
import type { Decide, Decision } from './decision.ts'
import { arePreferredInSync, decideBalancing, haveCaughtUp } from './elect-leaders.ts'
import { ElectionRules } from './election.ts'
import { initialFeatureLevels } from './features.ts'
import {
  type BrokerHeartbeat,
  type BrokerHeartbeatReply,
  decideHeartbeat,
  type HeartbeatDecision,
  livingBroker,
} from './heartbeat.ts'
import type { MetadataWriter } from './metadata-writer.ts'
import { PeriodicTasks } from './periodic-tasks.ts'
import {
  decideLoneRegistration,
  decideRegistration,
  decideUnregistration,
  type Registration,
} from './registration.ts'

/**
 * The session timeout for nodes of a release that has Kafka's defaults: 9 s, plus 1 s in which such
 * a controller may still answer heartbeats after it has been replaced.
 */
const LONG_SESSION_MS = 10_000
const MAX_SETTLING_MS = 10_000

/** Manages which brokers are registered and which are in service. Used by the active controller. */
export class BrokerRegistry {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #config: BrokerConfig
  readonly #brokerId: number
  readonly #store: MetadataStore
  readonly #metadataLog: MetadataLog
  readonly #writer: MetadataWriter
  readonly #presence: BrokerPresence | undefined
  readonly #lastLeader: LastLeader | undefined
  readonly #timeouts: AdaptiveTimeouts | undefined
  readonly #firstRecords: () => readonly MetadataRecord[]
  readonly #sessions = new BrokerSessions()
  readonly #periodicTasks: PeriodicTasks
  /**
   * Epochs of brokers that were fenced because their process seemed to be gone, by broker id. Some
   * may turn out to be alive.
   */
  readonly #takenForGone = new Map<number, number>()
  /** True if this node has registered as the only broker of its cluster. */
  #isAlone = false
  /**
   * The brokers' epochs when this controller took over, by broker id. Cleared once the leaders are
   * balanced.
   */
  #inheritedEpochs = new Map<number, number>()
  #beganMs = 0
  #settledMs: number | undefined

  constructor(options: ControllerOptions, writer: MetadataWriter) {
    this.#clock = options.clock
    this.#logger = options.logger
    this.#config = options.config
    this.#brokerId = options.brokerId
    this.#store = options.store
    this.#metadataLog = options.metadataLog
    this.#writer = writer
    this.#presence = options.presence
    this.#lastLeader = options.lastLeader
    this.#timeouts = options.timeouts
    this.#firstRecords = options.firstRecords ?? (() => [])
    this.#periodicTasks = new PeriodicTasks(this.#clock, this.#logger, {
      sessionMs: () => this.#sessionMs,
      balanceMs: () => this.#config.get('leader.imbalance.check.interval.seconds') * 1_000,
      balancesEarly: () => this.#haveAllRestarted() && this.#hasSettled(),
      fenceSilentBrokers: () => this.#fenceSilentBrokers(),
      balanceLeaders: () => this.#balanceLeaders(),
      paused: (pausedMs) => this.#sessions.forgive(pausedMs, this.#clock.monotonicMs()),
    })
  }

  /**
   * Registers the only broker of a cluster, and announces the image. Without `cleanShutdown`,
   * records that clients have read may be lost, so all partitions get a new leader epoch, from
   * which the clients notice it.
   */
  async registerAlone(registration: Registration, cleanShutdown: boolean): Promise<void> {
    await this.#writer.write((image) =>
      this.#withFirstRecords(image, decideLoneRegistration(image, registration, cleanShutdown)),
    )
    this.#isAlone = true
    await this.#endDoubt(this.#brokerId)
    const { topicsById, brokers } = this.#store.current
    const brokerEpoch = brokers.get(this.#brokerId)?.brokerEpoch
    this.#logger.debug({ brokerEpoch, topicCount: topicsById.size, cleanShutdown }, 'registered')
    this.#store.announce()
  }

  /** Keeps the metadata up to date on whether the only broker of a cluster is cordoned. */
  async followCordoning(isCordoned: () => boolean): Promise<void> {
    const update = () =>
      this.#writer.write((image) => {
        const broker = image.brokers.get(this.#brokerId)
        return { records: broker ? cordonRecords(broker, isCordoned()) : [], response: undefined }
      })
    await update()
    this.#config.onChange((changed) => {
      if (changed.has('cordoned.log.dirs')) update().catch(unlessStopping)
    })
  }

  /** Adds the first records of a new cluster to its first registration. */
  #withFirstRecords<Response>(
    image: MetadataImage,
    decision: Decision<Response>,
  ): Decision<Response> {
    if (image.features.size > 0) return decision
    const levels = [...initialFeatureLevels].map(
      ([name, level]): MetadataRecord => ({ type: 'FeatureLevelRecord', name, level }),
    )
    return { ...decision, records: [...this.#firstRecords(), ...levels, ...decision.records] }
  }

  /** Registers a broker. Resolves to the broker epoch. */
  async register(registration: Registration): Promise<number> {
    const { brokerId, incarnationId } = registration
    const hasSession = this.#sessions.isAlive(brokerId, this.#clock.monotonicMs(), this.#sessionMs)
    const decide = (image: MetadataImage) =>
      decideRegistration(image, this.#config, registration, hasSession, this.#sessions.isDoubted)
    if (registration.mayHaveLost) await this.#requireOthersKnown(brokerId, decide)
    await this.#writer.write((image) => this.#withFirstRecords(image, decide(image)))
    const broker = this.#store.current.brokers.get(brokerId)
    if (broker?.incarnationId !== incarnationId) {
      const reason = `another broker with the id ${brokerId} has registered meanwhile`
      throw new KafkaError(ErrorCode.DUPLICATE_BROKER_REGISTRATION, reason)
    }
    const { brokerEpoch } = broker
    this.#sessions.heard(brokerId, brokerEpoch, -1, this.#clock.monotonicMs())
    this.#periodicTasks.begin()
    this.#logger.info({ brokerId, brokerEpoch }, 'broker registered')
    return brokerEpoch
  }

  /**
   * Fences a broker that returns with a possible loss, and lets it retry until the others have been
   * heard or fenced. Its registration takes it out of the ELR. A leader could then commit alone, and if
   * that returned with new disks, nobody would know that it has not.
   */
  async #requireOthersKnown(brokerId: number, decide: Decide<undefined>): Promise<void> {
    if (this.#sessionMs > LONG_SESSION_MS) return
    const { isDoubted } = this.#sessions
    await this.#writer.write((image) => {
      const broker = decide(image).records.length > 0 ? image.brokers.get(brokerId) : undefined
      const records = broker ? fenceRecords(image, this.#config, broker, isDoubted) : []
      return { records, response: undefined }
    })
    if (!standsIn(this.#writer.newest, brokerId, isDoubted)) return
    const reason = 'other brokers may have crashed too, and their sessions have not expired yet'
    throw new KafkaError(ErrorCode.DUPLICATE_BROKER_REGISTRATION, reason)
  }

  /** Lets the partitions of a broker that was doubted commit again. */
  async #endDoubt(brokerId: number): Promise<void> {
    try {
      await this.#writer.write((image) => {
        this.#sessions.doubt(brokerId, false)
        const rules = new ElectionRules(image, this.#config)
        const topics = image.topicsById.values()
        const records = endEligibility(topics, rules, (inSync) => inSync.includes(brokerId))
        return { records, response: undefined }
      })
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      this.#sessions.doubt(brokerId)
    }
  }

  /** Records a heartbeat, and moves the broker to its next state if necessary. */
  async heartbeat(heartbeat: BrokerHeartbeat): Promise<BrokerHeartbeatReply> {
    const { brokerId, brokerEpoch, wantFence } = heartbeat
    const silentMs = this.#sessions.silentMs(brokerId, brokerEpoch, this.#clock.monotonicMs())
    // The silence of a broker that is still starting does not count, since it is expected to be
    // slow.
    if (!wantFence) this.#timeouts?.wasSilent(brokerId, silentMs)
    const release = this.#sessions.hold(brokerId, brokerEpoch)
    try {
      return await this.#answer(heartbeat)
    } finally {
      release(this.#clock.monotonicMs())
    }
  }

  async #answer(heartbeat: BrokerHeartbeat): Promise<BrokerHeartbeatReply> {
    const { brokerId, brokerEpoch, metadataOffset } = heartbeat
    // Leadership is checked first, because a response lets the broker lead until its session ends.
    this.#writer.requireLeadership()
    if (this.#takenForGone.get(brokerId) === brokerEpoch) {
      this.#takenForGone.delete(brokerId)
      this.#presence?.wasWrong(brokerId)
      this.#logger.warn({ brokerId }, 'a broker that was considered dead is alive')
    }
    let change: string | undefined
    const decision = await this.#writer.write((image) => {
      const broker = livingBroker(image, heartbeat)
      const nowMs = this.#clock.monotonicMs()
      this.#sessions.heard(brokerId, brokerEpoch, metadataOffset, nowMs)
      this.#sessions.noteSilentLeaders(brokerId, heartbeat.silentLeaders ?? [])
      const decided = decideHeartbeat(image, this.#config, this.#sessions, heartbeat)
      this.#config.memory.noteBroker(heartbeat.brokerId, heartbeat.maxPartitions || undefined)
      change = changeOf(broker, heartbeat, decided.response)
      return decided
    })
    if (change !== undefined) this.#logger.info({ brokerId }, change)
    if (this.#sessions.isDoubted(brokerId)) void this.#endDoubt(brokerId)
    const unansweredFollowers = this.#sessions.unansweredBy(brokerId)
    return { ...decision, metadataOffset: this.#store.current.offset, unansweredFollowers }
  }

  /**
   * Unregisters a broker. The only broker of a cluster cannot be
   * unregistered, since no controller would be left to register it again.
   */
  async unregister(brokerId: number): Promise<void> {
    if (this.#isAlone && brokerId === this.#brokerId) {
      const reason = `broker ${brokerId} is the only one of the cluster and cannot be unregistered`
      throw new KafkaError(ErrorCode.INVALID_REQUEST, reason)
    }
    await this.#writer.write((image) => decideUnregistration(image, this.#config, brokerId))
    this.#logger.info({ brokerId }, 'broker unregistered')
  }

  /** Called when this node becomes the active controller. */
  begin(): void {
    const { current } = this.#store
    const nowMs = this.#clock.monotonicMs()
    // A single voter has had no predecessor with other timeouts. Nobody follows it yet.
    const inheritedMs = this.#metadataLog.nodeIds.length === 1 ? 0 : this.#inheritedMs
    this.#sessions.begin(current, inheritedMs, (id) => nowMs - this.#missedMs(id))
    this.#beganMs = nowMs
    this.#settledMs = undefined
    this.#inheritedEpochs = new Map(
      [...current.brokers].map(([id, each]) => [id, each.brokerEpoch]),
    )
    const others = [...current.brokers.keys()].filter((brokerId) => brokerId !== this.#brokerId)
    if (others.length > 0) this.#periodicTasks.begin()
    // The previous controller may have been a broker as well, and others may have died with it.
    for (const brokerId of others) void this.fenceIfGone(brokerId)
  }

  /** Called when this node is no longer the active controller, or stops. Idempotent. */
  end(): void {
    this.#periodicTasks.end()
    this.#lastLeader?.resigned(this.#grantedMs)
  }

  /** The longest time from now for which a broker may rely on its session. */
  get longestSessionMs(): number {
    return this.#writer.isActive ? this.#grantedMs : Math.max(this.#sessionMs, this.#inheritedMs)
  }

  get #grantedMs(): number {
    const keptMs = Math.ceil(this.#sessions.keptUntilMs - this.#clock.monotonicMs())
    return Math.max(this.#sessionMs, keptMs)
  }

  get #inheritedMs(): number {
    return this.#lastLeader?.sessionMs ?? this.#longSessionMs
  }

  /** The session timeout while the sessions that the last controller has granted are unknown. */
  get #longSessionMs(): number {
    return this.#config.isSet('broker.session.timeout.ms') ? this.#sessionMs : LONG_SESSION_MS
  }

  /**
   * Returns how much of a broker's session had passed when this controller took over. That is known
   * only for the last controller's own broker, which keeps at least half to find the new one.
   */
  #missedMs(brokerId: number): number {
    const last = this.#lastLeader
    if (last?.id !== brokerId || last.sessionMs === undefined) return 0
    return Math.min(last.silentMs, this.#sessionMs / 2)
  }

  get #sessionMs(): number {
    return this.#config.get('broker.session.timeout.ms')
  }

  /**
   * Called when a broker may have died. If its address refuses connections and no heartbeat arrives
   * meanwhile, the broker is fenced at once, not only when its session expires. If it is alive
   * after all, it returns with its next heartbeat, and its address is not trusted again. So an
   * unreliable network cannot fence it repeatedly.
   */
  async fenceIfGone(brokerId: number): Promise<void> {
    const broker = this.#store.current.brokers.get(brokerId)
    if (!this.#writer.isActive || broker === undefined || broker.fenced) return
    const sinceMs = this.#clock.monotonicMs()
    const { isDoubted } = this.#sessions
    this.#sessions.doubt(brokerId)
    if (!(await this.#presence?.isGone(brokerId))) return
    const { brokerEpoch } = broker
    try {
      const isFenced = await this.#writer.write((image) => {
        const now = image.brokers.get(brokerId)
        const isSame = now?.brokerEpoch === brokerEpoch && !now.fenced
        if (!isSame || this.#sessions.wasHeardSince(brokerId, sinceMs)) {
          return { records: [], response: false }
        }
        return { records: fenceRecords(image, this.#config, now, isDoubted), response: true }
      })
      if (!isFenced) return
      this.#takenForGone.set(brokerId, brokerEpoch)
      this.#logger.warn({ brokerId }, 'broker fenced: its process is gone')
    } catch (error) {
      // A failed write is ignored, because the next controller makes this check itself.
      if (!(error instanceof KafkaError)) throw error
    }
  }

  /** Fences the brokers whose session has expired, except this one, whose process is alive. */
  async #fenceSilentBrokers(): Promise<void> {
    const nowMs = this.#clock.monotonicMs()
    const sessionMsOf = (id: number) => this.#timeouts?.sessionMsOf(id) ?? this.#sessionMs
    const { current } = this.#store
    const { isDoubted } = this.#sessions
    for (const id of this.#sessions.expired(current, nowMs, (id) => sessionMsOf(id) / 2))
      this.#sessions.doubt(id)
    const expired = this.#sessions
      .expired(current, nowMs, sessionMsOf)
      .filter((brokerId) => brokerId !== this.#brokerId)
    for (const brokerId of expired) {
      const sessionMs = sessionMsOf(brokerId)
      const isFenced = await this.#writer.write((image) => {
        const broker = image.brokers.get(brokerId)
        if (broker === undefined || this.#sessions.isAlive(brokerId, nowMs, sessionMs)) {
          return { records: [], response: false }
        }
        return { records: fenceRecords(image, this.#config, broker, isDoubted), response: true }
      })
      if (!isFenced) continue
      this.#logger.warn({ brokerId, sessionMs }, 'broker fenced: its heartbeats have stopped')
    }
  }

  /**
   * Reports whether all brokers in service have started since this controller took over. One of them
   * then leads nearly all partitions, since it was the only one in sync.
   */
  #haveAllRestarted(): boolean {
    const epochs = this.#inheritedEpochs
    if (epochs.size === 0) return false
    return [...this.#store.current.brokers.values()].every(
      ({ brokerId, brokerEpoch, fenced }) => fenced || brokerEpoch !== epochs.get(brokerId),
    )
  }

  /**
   * Reports whether the followers have caught up, and producers have had as long again for their
   * backlog. Until then, each move of a leader would make the old one truncate its log.
   */
  #hasSettled(): boolean {
    const nowMs = this.#clock.monotonicMs()
    if (!haveCaughtUp(this.#store.current)) this.#settledMs = undefined
    else this.#settledMs ??= nowMs + Math.min(nowMs - this.#beganMs, MAX_SETTLING_MS)
    return nowMs >= (this.#settledMs ?? Number.POSITIVE_INFINITY)
  }

  async #balanceLeaders(): Promise<void> {
    if (!this.#config.get('auto.leader.rebalance.enable')) return
    const moved = await this.#writer.write((image) => {
      const decision = decideBalancing(image, this.#config)
      if (decision.response === 0 && arePreferredInSync(image)) this.#inheritedEpochs.clear()
      return decision
    })
    if (moved > 0) this.#logger.info({ partitions: moved }, 'leaders moved to preferred replicas')
  }
}

/** Returns the log message for a heartbeat that changes the state of its broker. */
function changeOf(
  { fenced, inControlledShutdown }: BrokerImage,
  { wantShutDown }: BrokerHeartbeat,
  { isFenced, shouldShutDown }: HeartbeatDecision,
): string | undefined {
  if (fenced) return isFenced ? undefined : 'broker in service'
  if (shouldShutDown) return 'broker has shut down'
  return wantShutDown && !inControlledShutdown ? 'broker is shutting down' : undefined
}

/**
 * Ignores a `KafkaError`, which means that the broker is stopping or its disk is full or failed.
 */
function unlessStopping(error: unknown): void {
  if (!(error instanceof KafkaError)) throw error
}
