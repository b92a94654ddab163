import { ErrorCode, KafkaError } from '#protocol'
import { Backoff } from '../../base/backoff.ts'
import { coalescedMs } from '../../env/coalescing.ts'
import { NetworkError, type Timer } from '../../env/env.ts'
import { pause, within } from '../../env/pause.ts'
import { BrokerLease, type BrokerLeaseOptions } from './broker-lease.ts'
import { isLeaderless } from './controller-channel.ts'
import type { BrokerHeartbeat, BrokerHeartbeatReply } from './heartbeat.ts'
import type { Registration } from './registration.ts'

export interface BrokerLifecycleOptions extends BrokerLeaseOptions {
  readonly brokerId: number
  readonly channel: {
    registerBroker(registration: Registration): Promise<number>
    heartbeat(heartbeat: BrokerHeartbeat): Promise<BrokerHeartbeatReply>
  }
  /** Returns the data to register, with a new incarnation id on each call. */
  readonly registration: () => Registration
  /** Reports whether no log directory can accept records from producers. */
  readonly lacksRoom: () => boolean
  readonly isCordoned: () => boolean
  readonly maxPartitions?: () => number | undefined
  /** Returns the brokers that do not answer the fetches of this broker. */
  readonly silentLeaders?: () => number[]
  /** Reports whether enough voters run for one of them to be the controller. */
  readonly mayHaveController: () => Promise<boolean>
  /**
   * If this node leads the quorum, returns when a majority last followed it. The next controller
   * counts this broker's session from then.
   */
  readonly followedAtMs?: () => number | undefined
  /** Returns the value of `broker.heartbeat.interval.ms`. */
  readonly heartbeatMs: () => number
  /** The time after which the start fails (`initial.broker.registration.timeout.ms`). */
  readonly registrationTimeoutMs: number
  /** A pause that replaces the usual ones between requests while the broker starts or stops. */
  readonly pollMs?: number | undefined
  /**
   * Called when another process has registered with this broker's id. This broker must stop, since
   * its requests are rejected.
   */
  readonly failed: (error: Error) => void
}

const POLLING_MS = 5_000
/**
 * Minimum number of heartbeats per session, so that one or two may be lost, even if a longer
 * interval is configured. A broker that is cut off thus has three quarters of its session left.
 */
const HEARTBEATS_PER_SESSION = 4
/** The heartbeat interval while the broker enters service or stops, or gets no answers. */
const EAGER_HEARTBEAT_MS = 50
/** How long the last broker of a cluster waits for a controller, which may have stopped too. */
const LAST_HEARTBEAT_MS = 250
/**
 * The longest time that a broker which stops stays in Metadata for its members. A quiet consumer of
 * kafkajs, and any with the protocol of KIP-848, sends a heartbeat only every 5 s.
 */
const LISTED_MS = 6_000
/** Interval at which the broker checks whether its metadata contain its registration. */
const FOLLOWING_MS = 5

/** The controller does not accept this broker. The message is written for the user. */
export class RegistrationRefused extends Error {
  override readonly name = 'RegistrationRefused'

  constructor(brokerId: number, cause: KafkaError) {
    super(`the controller does not accept broker ${brokerId}: ${cause.message}`, { cause })
  }
}

/**
 * This broker's membership in the cluster: registration, heartbeats while it is in service, and
 * controlled shutdown.
 */
export class BrokerLifecycle {
  readonly lease: BrokerLease
  /** The followers that, by the controller's last answer, get no responses from this broker. */
  unansweredFollowers: readonly number[] = []
  readonly #options: BrokerLifecycleOptions
  #brokerEpoch = -1
  #isFenced = true
  /** True until this broker can serve clients. */
  #wantFence = true
  #wantShutDown = false
  #hasReportedCommits = false
  #staysListed = () => false
  /** True if no controller has answered the last heartbeat, or the answer may predate a sleep. */
  #isUnheard = false
  #lackedRoom = false
  /** The value of `isCordoned` that the last heartbeat sent. */
  #saidCordoned = false
  /** Registration data of a broker that was unregistered, until the controller has accepted it. */
  #registeringAgain: Registration | undefined
  #stopped = false
  #timer: Timer | undefined
  #beating: Promise<void> | undefined
  #waiting: { readonly until: () => boolean; readonly resolve: () => void }[] = []
  #mayStop = false
  /** True once a heartbeat with `wantShutDown` has been answered, or has failed. */
  #hasAskedToStop = false
  /** True if there was no controller to agree to the shutdown, and too few voters to elect one. */
  #isStranded = false

  constructor(options: BrokerLifecycleOptions) {
    this.#options = options
    this.lease = new BrokerLease(options, () => this.#beatSoon(0))
  }

  /** The broker epoch; -1 before the registration. */
  get brokerEpoch(): number {
    return this.#brokerEpoch
  }

  /** True if the controller's last answer said that this broker is fenced. */
  get isFenced(): boolean {
    return this.#isFenced
  }

  /**
   * Resolves when the broker is registered. Rejects if the controller refuses it, or if no
   * controller has accepted it in time.
   */
  async start(): Promise<void> {
    const { brokerId, clock, logger, registrationTimeoutMs, pollMs } = this.#options
    const deadlineMs = clock.monotonicMs() + registrationTimeoutMs
    // Fast polling ends after this time, because a longer wait has a cause that should be logged.
    const pollingEndMs = clock.monotonicMs() + POLLING_MS
    const registration = this.#options.registration()
    let reported = ''
    const backoff = new Backoff({ firstMs: 50, longestMs: 1_000 })
    for (;;) {
      const isPolling = pollMs !== undefined && clock.monotonicMs() < pollingEndMs
      try {
        this.#brokerEpoch = await this.#options.channel.registerBroker(registration)
        break
      } catch (error) {
        if (!isRetriable(error) || this.#stopped || clock.monotonicMs() >= deadlineMs) {
          throw error instanceof KafkaError ? new RegistrationRefused(brokerId, error) : error
        }
        const { message: reason } = error
        if (!isPolling && backoff.isLongest && reason !== reported) {
          reported = reason
          logger.warn({ reason }, 'waiting for the registration of this broker')
        }
      }
      const retryMs = backoff.next()
      await pause(clock, isPolling ? pollMs : retryMs)
    }
    logger.info({ brokerEpoch: this.#brokerEpoch }, 'registered')
    this.#beat()
  }

  /**
   * Resolves when this broker's metadata contain its registration, with all
   * changes that it caused. Rejects if the broker is stopped before that.
   */
  async seen(): Promise<void> {
    const { clock, metadata } = this.#options
    while (metadata.current.offset <= this.#brokerEpoch) {
      if (this.#stopped) throw new KafkaError(ErrorCode.BROKER_NOT_AVAILABLE)
      await pause(clock, FOLLOWING_MS)
    }
  }

  /** Asks the controller to unfence this broker, and resolves when it has done so. */
  enterService(): Promise<void> {
    this.#wantFence = false
    this.#beatSoon(0)
    return this.#until(() => !this.#isFenced)
  }

  /** Tells the controller at once that log directories have been cordoned or released. */
  reportCordoning(): void {
    if (this.#brokerEpoch !== -1) this.#beatSoon(0)
  }

  /**
   * Requests a controlled shutdown. Resolves to true when nothing depends on this broker any more,
   * because the controller has agreed or no other broker remains that could take over. Resolves to
   * false after `timeoutMs`, or when there can be no controller: often the whole cluster is being
   * stopped. `hasUntoldMembers` keeps the broker in Metadata for a while, since some clients look for
   * another coordinator only when theirs has refused them.
   */
  async shutDown(
    timeoutMs: number,
    hasReportedCommits = false,
    hasUntoldMembers = (): boolean => false,
  ): Promise<boolean> {
    if (this.#brokerEpoch === -1 || this.#stopped) return false
    const { clock, metadata } = this.#options
    this.#wantShutDown = true
    this.#hasReportedCommits = hasReportedCommits
    const listedUntilMs = clock.monotonicMs() + LISTED_MS
    this.#staysListed = () => hasUntoldMembers() && clock.monotonicMs() < listedUntilMs
    this.#beatSoon(0)
    const isOver = () => this.#mayStop || this.#isStranded || this.#isLast() || this.#stopped
    const finished = this.#until(isOver)
    const leastEndMs = hasUntoldMembers() ? listedUntilMs + LAST_HEARTBEAT_MS : 0
    const endMs = Math.max(clock.monotonicMs() + timeoutMs, leastEndMs)
    // A heartbeat hangs if the other voters have stopped meanwhile, so the metadata is watched too.
    while (!isOver() && clock.monotonicMs() < endMs)
      await within(clock, EAGER_HEARTBEAT_MS, finished, () => undefined)
    // Without its report, the other replicas cannot lead if this broker stays down or loses its disks.
    if (hasReportedCommits && this.#isLast() && metadata.current.brokers.size > 1) {
      const told = this.#until(() => this.#hasAskedToStop)
      await within(clock, LAST_HEARTBEAT_MS, told, () => undefined)
    }
    this.stop()
    return this.#mayStop || this.#isLast()
  }

  /**
   * Reports whether all other brokers have stopped or are stopping. When a whole cluster
   * stops, the last brokers would otherwise wait for a quorum that no longer exists.
   */
  #isLast(): boolean {
    const { metadata, brokerId } = this.#options
    for (const broker of metadata.current.brokers.values()) {
      if (broker.brokerId === brokerId || broker.fenced || broker.inControlledShutdown) continue
      return false
    }
    return true
  }

  /** False if too few voters run. One that refuses the question runs. */
  mayHaveController(): Promise<boolean> {
    return this.#options.mayHaveController().catch((error: unknown) => {
      if (error instanceof KafkaError || error instanceof NetworkError) return true
      throw error
    })
  }

  /** Stops sending heartbeats. Idempotent. */
  stop(): void {
    this.#stopped = true
    this.lease.stop()
    this.#timer?.cancel()
    for (const { resolve } of this.#waiting.splice(0)) resolve()
  }

  #beat(): void {
    this.#timer?.cancel()
    if (this.#stopped || this.#beating !== undefined) return
    const isUnknown = this.#registeringAgain !== undefined
    const asksToStop = this.#wantShutDown
    this.#beating = (isUnknown ? this.#registerAgain() : this.#heartbeat()).finally(() => {
      this.#beating = undefined
      this.#hasAskedToStop = asksToStop
      this.#settle()
      const isOutdated = this.#saidCordoned !== this.#options.isCordoned()
      const changes = this.#isFenced || this.#wantShutDown || isOutdated
      const longestMs = this.#isUnheard
        ? EAGER_HEARTBEAT_MS
        : Math.floor(this.lease.sessionMs / HEARTBEATS_PER_SESSION)
      const { clock, heartbeatMs } = this.#options
      const pauseMs = coalescedMs(clock, Math.min(heartbeatMs(), longestMs))
      this.#beatSoon(changes ? (this.#options.pollMs ?? EAGER_HEARTBEAT_MS) : pauseMs)
    })
  }

  #beatSoon(delayMs: number): void {
    this.#timer?.cancel()
    if (!this.#stopped) this.#timer = this.#options.clock.after(delayMs, () => this.#beat())
  }

  async #heartbeat(): Promise<void> {
    const { channel, clock, metadata, logger, failed } = this.#options
    const sentMs = clock.monotonicMs()
    this.lease.noticeSleep(sentMs)
    const fromMs = this.#options.followedAtMs?.() ?? sentMs
    const lacksRoom = this.#options.lacksRoom()
    // Others are asked to take over the leaderships, so this broker gives them up at once, before
    // the metadata confirm it.
    if (lacksRoom && !this.#lackedRoom) this.lease.yield()
    this.#lackedRoom = lacksRoom
    this.#saidCordoned = this.#options.isCordoned()
    try {
      const response = await channel.heartbeat({
        brokerId: this.#options.brokerId,
        brokerEpoch: this.#brokerEpoch,
        metadataOffset: metadata.current.offset,
        wantFence: this.#wantFence,
        wantShutDown: this.#wantShutDown,
        lacksRoom,
        isCordoned: this.#saidCordoned,
        maxPartitions: this.#options.maxPartitions?.() ?? 0,
        silentLeaders: this.#options.silentLeaders?.() ?? [],
        hasReportedCommits: this.#hasReportedCommits,
        staysListed: this.#staysListed(),
      })
      const { isFenced, shouldShutDown } = response
      this.lease.renew(response, fromMs, sentMs)
      this.#isUnheard = fromMs < this.lease.wokeAtMs
      if (isFenced !== this.#isFenced) logger.info({ isFenced }, newStateOf(response))
      this.#isFenced = isFenced
      this.unansweredFollowers = response.unansweredFollowers
      this.#mayStop = shouldShutDown && this.#wantShutDown
      this.#settle()
    } catch (error) {
      if (error instanceof KafkaError && error.code === ErrorCode.STALE_BROKER_EPOCH) {
        this.stop()
        failed(new Error(`another process has registered as this broker: ${error.message}`))
        return
      }
      if (error instanceof KafkaError && error.code === ErrorCode.BROKER_ID_NOT_REGISTERED) {
        await this.#registerAgain()
        return
      }
      if (!(error instanceof KafkaError || error instanceof NetworkError)) throw error
      this.#isUnheard = isLeaderless(error)
      const fields = { reason: error.message }
      if (isRetriable(error)) logger.debug(fields, 'heartbeat not answered')
      else logger.error(fields, 'heartbeat refused')
      if (this.#wantShutDown) this.#isStranded = !(await this.#options.mayHaveController())
    }
  }

  /**
   * Registers again, after this broker was unregistered while it is alive. Retries repeat the same
   * registration: an earlier attempt may have succeeded, and with another incarnation id, this
   * broker would conflict with itself.
   */
  async #registerAgain(): Promise<void> {
    const { channel, logger } = this.#options
    this.#isFenced = true
    this.#lackedRoom = false
    this.#registeringAgain ??= { ...this.#options.registration(), livesOn: true }
    try {
      this.#brokerEpoch = await channel.registerBroker(this.#registeringAgain)
      this.#registeringAgain = undefined
      logger.warn({ brokerEpoch: this.#brokerEpoch }, 'registered again: it had been unregistered')
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof NetworkError)) throw error
      logger.warn({ reason: error.message }, 'unregistered, and not registered again yet')
    }
  }

  #until(until: () => boolean): Promise<void> {
    if (until() || this.#stopped) return Promise.resolve()
    return new Promise((resolve) => this.#waiting.push({ until, resolve }))
  }

  #settle(): void {
    const waiting = this.#waiting
    this.#waiting = []
    for (const one of waiting) {
      if (one.until()) one.resolve()
      else this.#waiting.push(one)
    }
  }
}

function newStateOf({ isFenced, shouldShutDown }: BrokerHeartbeatReply): string {
  if (shouldShutDown) return 'the controller lets this broker stop'
  return isFenced ? 'the controller has fenced this broker' : 'this broker is in service'
}

/**
 * Reports whether a request can be retried: it was not answered, there is no controller,
 * its disk is full, or a session from before the restart has not expired yet.
 */
function isRetriable(error: unknown): error is KafkaError | NetworkError {
  if (error instanceof NetworkError) return true
  if (!(error instanceof KafkaError)) return false
  return (
    error.code === ErrorCode.NOT_CONTROLLER ||
    error.code === ErrorCode.KAFKA_STORAGE_ERROR ||
    error.code === ErrorCode.DUPLICATE_BROKER_REGISTRATION
  )
}
