import { type ControlRequest, type ControlResponseBody, ErrorCode, KafkaError } from '#protocol'
import { type ReplicaRules, replicaRulesOf } from '../../config/like/rules/replicas.ts'
import { type Clock, DiskError } from '../../env/env.ts'
import { endOfTurn, pause, within } from '../../env/pause.ts'
import type { TruncatedRecords } from '../log/deletion/truncated-records.ts'
import type { Scrubber } from '../log/scrub/scrubber.ts'
import { noteLeadership } from '../tiered/last-leader.ts'
import type { RemoteLogManager } from '../tiered/remote-log-manager.ts'
import { ReaderStarts } from './backlog/reader-starts.ts'
import { FetchMemory } from './fetch/fetch-memory.ts'
import { readReplicaFor, selectsReplicas } from './fetch/read-replica.ts'
import type { FollowerLag } from './follower/follower-fetchers.ts'
import type { Handovers } from './handovers.ts'
import { HostedTopics, type ReplicaManagerOptions } from './hosted-topics.ts'
import { whenDrained, whenReported } from './leader/drain.ts'
import type { Partition } from './partition.ts'
import type { ProducerChecks } from './produce/producer-checks.ts'
import { RetryOrder } from './produce/retry-order.ts'
import type { FollowerIdentity } from './replication.ts'
import { ReplicationThrottle } from './replication-throttle.ts'

/**
 * The interval at which waiting producers check the disks again. It is shorter than the time that a
 * disk needs to write `ottla.log.unwritten.max.bytes`.
 */
const DISK_LAG_CHECK_MS = 10
/** How long a handover waits for the last records of tiered partitions to be committed. */
const DRAIN_MS = 500
/** The time that followers then get to learn the high watermark, which none of them confirms. */
const TELL_MS = 20
/**
 * How long producers wait for a log that pauses. After that they are refused, since other requests
 * wait behind theirs.
 */
const MAX_PAUSE_MS = 250

/** A log directory as reported by DescribeLogDirs. */
export interface HostingDirectory {
  readonly path: string
  readonly isOffline: boolean
  /** True if the directory gets no new partitions (KIP-1066). */
  readonly isCordoned: boolean
  /** The size of the volume at the last periodic check, or -1 if it is unknown. */
  readonly totalBytes: number
  readonly usableBytes: number
  /** The free space below which the directory counts as full, and refuses producers. */
  readonly reserveBytes: number
  readonly isFull: boolean
  readonly isHung: boolean
  readonly scrubber: Pick<Scrubber, 'endedMs' | 'damagedCount'> | undefined
  readonly partitions: readonly Partition[]
  /** Copies of partitions that are being moved to this directory (KIP-113). */
  readonly future: readonly FutureReplica[]
}

export interface FutureReplica {
  readonly partition: Partition
  readonly sizeBytes: number
  /** Number of offsets that the copy still lacks. */
  readonly offsetLag: number
}

/**
 * All partitions of which this broker has a replica. Follows the metadata: changes of leaders take
 * effect at once, while logs are opened, created and deleted in the background.
 */
export class ReplicaManager {
  readonly #options: ReplicaManagerOptions
  readonly #topics: HostedTopics
  readonly rules: ReplicaRules
  /** Limits what followers copy from this broker. */
  readonly throttle: ReplicationThrottle
  readonly retryOrder: RetryOrder
  /** Memory held by the fetches of clients. */
  readonly fetchMemory: FetchMemory
  /** Undefined on a broker without metrics. */
  readonly readerStarts: ReaderStarts | undefined
  /** The records that were converted from and to the message formats of old clients. */
  readonly conversions = { produced: 0, fetched: 0 }
  /** The tiered logs, if this broker has a bucket. Must be set before the first metadata image. */
  remoteLogs: RemoteLogManager | undefined
  /** The checks of producers. They are set after the coordinators exist, before serving begins. */
  checks: ProducerChecks | undefined
  /** The last result of `#isUnsureToLead`, kept so that not every request checks all partitions. */
  #lastCheck: { readonly renewed: Promise<void>; readonly isUnsure: boolean } | undefined
  #isHandingOver = false
  #drained: Promise<void> | undefined

  constructor(options: ReplicaManagerOptions) {
    const { clock, config, brokerId } = options
    this.#options = options
    this.rules = replicaRulesOf(config)
    this.#topics = new HostedTopics(options, this.rules, (partition) =>
      this.remoteLogs?.attach(partition),
    )
    this.retryOrder = new RetryOrder(clock)
    this.throttle = new ReplicationThrottle('leader', { config, clock, brokerId })
    this.fetchMemory = new FetchMemory(config, options.clock)
    const hasMetrics = config.get('ottla.metrics.port') !== null
    this.readerStarts = hasMetrics ? new ReaderStarts(clock) : undefined
  }

  /** Subscribes to the metadata. Must be called before the first image is published. */
  start(): void {
    this.#options.metadata.subscribe((_image, delta) => this.#topics.follow(delta))
  }

  /**
   * Resolves when all partitions known so far are ready. Must be called once the metadata has
   * caught up, since it sets aside the logs that no replica of this node uses.
   */
  async caughtUp(): Promise<void> {
    await this.#topics.caughtUp()
    if (this.#topics.isStopped) return
    this.remoteLogs?.start()
    if (!this.remoteLogs?.isTiering) this.#reportUntiered()
  }

  /** Must be called before the first image if the disks are older than this broker's last run. */
  noteOldCopy(): void {
    this.#topics.wasClean = false
    this.truncated.owedCopy ??= 'unconfirmed'
  }

  get truncated(): TruncatedRecords {
    return this.#topics.truncated
  }

  #reportUntiered(): void {
    const isTiered = ({ config, log }: Partition) =>
      config['remote.storage.enable'] || log.tiering.remotePart !== undefined
    const topics = new Set([...this.partitions()].filter(isTiered).map(({ topic }) => topic))
    if (topics.size === 0) return
    const [example] = topics
    this.#options.logger.error(
      { topics: topics.size, example },
      this.remoteLogs === undefined
        ? 'topics are tiered, but ottla.remote.storage.url is not set: their older records cannot be read, and nothing is uploaded'
        : 'topics are tiered, but remote.log.storage.system.enable is false: nothing is uploaded',
    )
  }

  /** Consumers that read from a follower wait for its high watermark, and so does a next leader. */
  get delaysHighWatermarks(): boolean {
    return !this.#isHandingOver && !selectsReplicas(this.#options.config)
  }

  /**
   * Tells followers every high watermark at once from now on. If the next leader stops too, it puts
   * into the bucket only what it knows to be committed.
   */
  prepareHandover(): void {
    this.#isHandingOver = true
    for (const partition of this.partitions()) partition.wakeReaders()
  }

  /**
   * Answers acks=1 only when the ISR has the batch from now on, since no handover follows without a
   * controller. Reports the records that a leader has taken alone, so that only their partition waits.
   */
  drain(mayHaveController: () => Promise<boolean>): Promise<void> {
    const { clock } = this.#options
    this.#topics.isDraining = true
    for (const { leaderState } of this.partitions())
      if (leaderState.remote?.isAheadOfLastKnown) void leaderState.remote.countAsCommit()
    this.#drained = whenDrained(clock, this.partitions())
    return whenReported(clock, this.partitions(), mayHaveController)
  }

  /** Resolves when this broker and the others have fetched from each other what they must. */
  async whenHandedOver(): Promise<void> {
    await this.#drained
    await this.handovers.whenOver()
  }

  get handovers(): Handovers {
    return this.#topics.handovers
  }

  /** Returns true if the replicas of `lastKnownElr` may lead instead. See `UnreportedCommits.end`. */
  endUnreportedCommits(): boolean {
    for (const { leaderState } of this.partitions())
      if (leaderState.remote?.isAheadOfLastKnown) return false
    return this.#topics.unreported.end()
  }

  /** Keeps what the next leaders may lack. After a restart, nothing shows that it was acknowledged. */
  async setAsideUnreplicated(): Promise<void> {
    for (const { isFollower, leaderId, truncation } of [...this.partitions()])
      if (isFollower) await truncation.setAsideUnreplicated(leaderId)
    await this.#topics.unreported.stored
  }

  /**
   * Leaves new records of tiered partitions to their next leaders, and resolves when the others are
   * committed. A next leader that stops too could not tell whether they were acknowledged.
   */
  async drainTiered(clock: Clock): Promise<void> {
    const commits: Promise<void>[] = []
    for (const partition of this.partitions()) {
      const { remoteLog, isLeader, hasFollowers, log } = partition
      if (remoteLog === undefined) continue
      remoteLog.isDraining = true
      if (!isLeader || !hasFollowers || !partition.hasEnoughInSync) continue
      commits.push(partition.whenCommitted(log.logEndOffset))
    }
    if (commits.length === 0) return
    await within(clock, DRAIN_MS, Promise.allSettled(commits), () => undefined)
    await pause(clock, TELL_MS)
  }

  /** Answers all parked fetches when the broker stops. Appends in progress still finish. */
  completeParkedFetches(): void {
    for (const { waiting, changes } of this.partitions()) {
      changes.changed()
      while (waiting.first !== undefined) waiting.first.waiter?.expire()
    }
  }

  /**
   * Fails the appends that wait for followers, because the broker is stopping, and followers can no
   * longer fetch from it.
   */
  leaveFollowers(): void {
    for (const partition of this.partitions()) {
      noteLeadership(partition)
      if (partition.leaderState.inSyncFollowers.length > 0) partition.resign(partition.leaderEpoch)
      else if (partition.hasFollowers && partition.hasOpenAcks) void this.#failOnceStored(partition)
    }
  }

  /** A leader that is alone in its ISR answers what its disks suffice for. The rest waits for others. */
  async #failOnceStored(partition: Partition): Promise<void> {
    await Promise.allSettled([partition.log.flush()])
    await this.#topics.unreported.stored
    await endOfTurn(this.#options.clock)
    partition.giveUp(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  /** Closes all partitions and answers all that waits. `LogManager` closes the logs. */
  stop(): void {
    this.remoteLogs?.stop()
    this.#topics.stop()
  }

  /** Answers `StoredSinceRequest`. Returns undefined for any other message. */
  receive(request: ControlRequest): Promise<ControlResponseBody> | undefined {
    if (request.request !== 'storedSince') return undefined
    const { topic, partition, timeMs } = request.storedSince
    const { storeTimes } = this.leaderOf(topic ?? '', partition ?? 0).log.appends
    return Promise.resolve({
      storedSince: { offset: storeTimes?.firstOffsetFrom(timeMs ?? 0) ?? -1 },
    })
  }

  /** Returns this broker's open replica of a partition, or undefined; `absence` tells why. */
  find(nameOrId: string, byId: boolean, index: number): Partition | undefined {
    const topic = byId ? this.#topics.byId.get(nameOrId) : this.#topics.byName.get(nameOrId)
    return topic?.partitions[index]
  }

  /** Returns the reason why `find` returned undefined. */
  absence(nameOrId: string, byId: boolean, index: number): ErrorCode {
    const { current } = this.#options.metadata
    const topic = byId ? current.topicsById.get(nameOrId) : current.topicsByName.get(nameOrId)
    if (topic === undefined) {
      return byId ? ErrorCode.UNKNOWN_TOPIC_ID : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    }
    if (topic.partitions[index] === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    const hasFailed = this.#topics.byId.get(topic.topicId)?.failed.has(index) ?? false
    return hasFailed ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.NOT_LEADER_OR_FOLLOWER
  }

  /**
   * Returns the reason why a broker may not fetch as a follower, or NONE. It must be registered,
   * and its epoch must not be outdated: since a restart it may have lost what it had before.
   */
  refusalOf({ brokerId, brokerEpoch }: FollowerIdentity): ErrorCode {
    const broker = this.#options.metadata.current.brokers.get(brokerId)
    if (broker === undefined || brokerId === this.#options.brokerId || brokerEpoch < 0) {
      return ErrorCode.CLUSTER_AUTHORIZATION_FAILED
    }
    return brokerEpoch < broker.brokerEpoch ? ErrorCode.STALE_BROKER_EPOCH : ErrorCode.NONE
  }

  /** Returns the broker from which a consumer in that rack should read, or `HERE`. */
  readReplicaFor(partition: Partition, fetchOffset: number, rackId: string): number {
    return readReplicaFor(this.#options, partition, fetchOffset, rackId)
  }

  /**
   * Returns the partition if this broker leads it in `currentLeaderEpoch` (-1 for any). Throws the
   * reason otherwise.
   */
  leaderOf(topic: string, index: number, currentLeaderEpoch = -1): Partition {
    const partition = this.find(topic, false, index)
    if (partition === undefined) throw new KafkaError(this.absence(topic, false, index))
    partition.requireLeader(currentLeaderEpoch)
    return partition
  }

  /**
   * Applies back-pressure to producers. Returns undefined while the disks keep up, otherwise a
   * promise after which to check again. The limit is `ottla.log.unwritten.max.bytes`.
   */
  whenDisksKeepUp(): Promise<void> | undefined {
    const { clock, config, logs } = this.#options
    const keepUp = logs.unwrittenBytes <= config.memory.bufferBytes('ottla.log.unwritten.max.bytes')
    // A log that is moving to another directory pauses briefly. Waiting is better than refusing its
    // producers.
    if (keepUp && !logs.moves.isPausing(MAX_PAUSE_MS)) return undefined
    return pause(clock, DISK_LAG_CHECK_MS)
  }

  /**
   * While requests would be refused only because the lease has just run out, or logs are being
   * compared, returns a promise after which to check again. `leastMs` is passed to
   * `BrokerLease.whenRenewed`.
   */
  whenSureToLead(leastMs: number): Promise<void> | undefined {
    const renewed = this.#options.lease?.whenRenewed(leastMs)
    if (renewed === undefined) return this.#topics.comparisons.whenOver()
    if (this.#lastCheck?.renewed !== renewed) {
      this.#lastCheck = { renewed, isUnsure: this.#isUnsureToLead }
    }
    return this.#lastCheck.isUnsure ? renewed : undefined
  }

  get isrCounts(): { readonly shrinks: number; readonly expands: number } {
    return this.#topics.roleChanges.isrCounts
  }

  followerLags(): FollowerLag[] {
    return this.#topics.fetchers.lags()
  }

  /** The brokers that do not answer the fetches of this one. */
  get silentLeaders(): number[] {
    return this.#topics.fetchers.silentLeaders
  }

  /** True if no other broker can have replaced this one as a leader unnoticed. */
  get isInTouch(): boolean {
    return this.#options.isInTouch()
  }

  /** True if other brokers may lead partitions of this one without its knowledge. */
  get isCutOff(): boolean {
    const { isInTouch, lease } = this.#options
    return !isInTouch() && lease?.whenRenewed() === undefined && this.#isUnsureToLead
  }

  get #isUnsureToLead(): boolean {
    for (const partition of this.partitions()) {
      if (partition.isLeader && partition.refusal(-1) === ErrorCode.NOT_LEADER_OR_FOLLOWER) {
        return true
      }
    }
    return false
  }

  partitions(): Generator<Partition> {
    return this.#topics.partitions()
  }

  directories(): HostingDirectory[] {
    const { logs } = this.#options
    const partitions = [...this.partitions()]
    return logs.directories.map((directory) => ({
      path: directory.path,
      isOffline: directory.offline !== undefined,
      isCordoned: logs.placement.isCordoned(directory),
      reserveBytes: directory.space.reserveBytes,
      isFull: directory.refusesProducers,
      isHung: directory.isHung,
      scrubber: logs.tasks.scrubbers.get(directory),
      totalBytes: directory.space.measured?.totalBytes ?? -1,
      usableBytes: directory.space.measured?.freeBytes ?? -1,
      partitions: partitions.filter(({ log }) => logs.directoryOf(log) === directory),
      future: partitions.flatMap((partition) => {
        const move = logs.moves.of(partition.log)
        if (move?.to !== directory) return []
        return [{ partition, sizeBytes: move.sizeBytes, offsetLag: move.offsetLag }]
      }),
    }))
  }

  /**
   * Moves this broker's replica to another of its log directories. If the replica does not exist
   * yet, it will be created there (KIP-113): a reassignment chooses the directory first.
   */
  async moveReplica(topic: string, index: number, path: string): Promise<ErrorCode> {
    const { logs } = this.#options
    const directory = logs.directories.find((each) => each.path === path)
    if (directory === undefined) return ErrorCode.LOG_DIR_NOT_FOUND
    if (directory.offline !== undefined) return ErrorCode.KAFKA_STORAGE_ERROR
    if (logs.placement.isCordoned(directory)) return ErrorCode.INVALID_REPLICA_ASSIGNMENT
    const partition = this.find(topic, false, index)
    if (partition === undefined) {
      logs.placement.prefer(topic, index, directory)
      const reason = this.absence(topic, false, index)
      return reason === ErrorCode.NOT_LEADER_OR_FOLLOWER ? ErrorCode.REPLICA_NOT_AVAILABLE : reason
    }
    try {
      await logs.moves.begin(partition.log, directory)
      return ErrorCode.NONE
    } catch (error) {
      if (error instanceof DiskError) return ErrorCode.KAFKA_STORAGE_ERROR
      if (error instanceof KafkaError) return error.code
      throw error
    }
  }

  /** Resolves once all replicas of the topic on this broker are ready. */
  async whenReady(topicId: string): Promise<void> {
    const topic = this.#topics.byId.get(topicId)
    if (topic === undefined) throw new KafkaError(ErrorCode.UNKNOWN_TOPIC_ID)
    await Promise.all(topic.opening.values())
    if (topic.isDeleted) throw new KafkaError(ErrorCode.UNKNOWN_TOPIC_ID)
    if (topic.failed.size > 0) throw new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR)
  }

  /** Resolves once this broker serves the partition as its leader; rejects if it does not. */
  async whenOpen(topic: string, index: number): Promise<Partition> {
    await this.#topics.byName.get(topic)?.opening.get(index)
    await this.find(topic, false, index)?.leaderState.whenCompared
    return this.leaderOf(topic, index)
  }
}
