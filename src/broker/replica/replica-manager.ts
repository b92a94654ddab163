import { ErrorCode, KafkaError } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { TopicConfig } from '../../config/topic-config.ts'
import { type Clock, type Disk, DiskError, type Logger, type Timer } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import { folderName } from '../log/file-names.ts'
import type { FlushPolicy, Log } from '../log/log.ts'
import type { LogManager } from '../log/log-manager.ts'
import type { BrokerImage, ImageDelta, MetadataView, TopicImage } from '../metadata/image.ts'
import type { RemoteLogManager } from '../tiered/remote-log-manager.ts'
import { FetchMemory } from './fetch-memory.ts'
import { FetchWakeups } from './fetch-wakeups.ts'
import { FolderQueue } from './folder-queue.ts'
import { FollowerFetchers } from './follower-fetchers.ts'
import type { PartitionAlterations } from './isr-changes.ts'
import { IsrChanges } from './isr-changes.ts'
import type { ConnectToLeader } from './leader-endpoint.ts'
import { Partition } from './partition.ts'
import { PartitionEvents } from './partition-events.ts'
import type { ProducerChecks } from './producer-checks.ts'
import { readReplicaFor } from './read-replica.ts'
import type { FollowerIdentity, Replication } from './replication.ts'
import { ReplicationThrottle } from './replication-throttle.ts'
import { RetryOrder } from './retry-order.ts'
import { RoleChanges } from './role-changes.ts'

/**
 * Interval at which waiting producers check the disks again. Unwritten bytes at the limit take a
 * disk longer than this.
 */
const DISK_LAG_CHECK_MS = 10
/**
 * How long producers wait for a log that pauses. After that they are refused, since other requests
 * wait behind theirs.
 */
const MAX_PAUSE_MS = 250
/**
 * Delay before a log that could not be opened is retried: the volume was full, or the process had
 * too many open files.
 */
const OPEN_AGAIN_MS = 10_000
/**
 * Interval of the check for lagging followers, unless half of `replica.lag.time.max.ms` is shorter.
 */
const LAG_CHECK_MS = 1_000
const MIN_LAG_CHECK_MS = 10
/**
 * Multiple of `replica.fetch.wait.max.ms`. A follower that is silent for longer may have stopped
 * following.
 */
const FETCH_PAUSES = 3

export interface ReplicaManagerOptions {
  readonly clock: Clock
  readonly disk: Disk
  readonly logger: Logger
  readonly config: BrokerConfig
  readonly logs: LogManager
  readonly metadata: MetadataView
  readonly brokerId: number
  /** Sends ISR changes to the controller. */
  readonly alterations: PartitionAlterations
  readonly connect: ConnectToLeader
  /** See `Replication`. */
  readonly isInTouch: () => boolean
  readonly hasYielded: () => boolean
}

/** A log directory as reported by DescribeLogDirs. */
export interface HostingDirectory {
  readonly path: string
  readonly isOffline: boolean
  /** True if it gets no new partitions (KIP-1066). */
  readonly isCordoned: boolean
  /** -1 if unknown. */
  readonly totalBytes: number
  readonly usableBytes: number
  /** Free space below which it is full, and refuses producers. */
  readonly reserveBytes: number
  readonly isFull: boolean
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

/** The partitions of one topic on this broker. */
class HostedTopic {
  image: TopicImage
  /** By partition index. Undefined where this broker has no replica, or its log is not open. */
  readonly partitions: (Partition | undefined)[] = []
  /** Logs that are being opened, by partition index. */
  readonly opening = new Map<number, Promise<void>>()
  /** Indexes of partitions whose logs could not be opened. */
  readonly failed = new Set<number>()
  isDeleted = false
  readonly config: () => TopicConfig
  readonly flushPolicy: () => FlushPolicy

  constructor(image: TopicImage, config: BrokerConfig) {
    this.image = image
    this.config = () => config.topicConfig(this.image.configs)
    // Internal topics hold the state of the coordinators, which must survive a power cut once they
    // have answered.
    this.flushPolicy = image.internal ? () => 'sync' : () => config.get('ottla.flush.policy')
  }
}

/**
 * All partitions of which this broker has a replica. Follows the metadata: changes of leaders take
 * effect at once, while logs are opened, created and deleted in the background.
 */
export class ReplicaManager {
  readonly #options: ReplicaManagerOptions
  readonly #byName = new Map<string, HostedTopic>()
  readonly #byId = new Map<string, HostedTopic>()
  readonly #wakeups: FetchWakeups
  readonly #folders: FolderQueue
  readonly #replication: Replication
  readonly #fetchers: FollowerFetchers
  readonly #roleChanges: RoleChanges
  /** Limits what followers copy from this broker. */
  readonly throttle: ReplicationThrottle
  readonly retryOrder: RetryOrder
  /** Memory held by the fetches of clients. */
  readonly fetchMemory: FetchMemory
  /** Undefined unless this broker has a bucket. Must be set before the first image. */
  remoteLogs: RemoteLogManager | undefined
  /** Set once there are coordinators, before any producer is served. */
  checks: ProducerChecks | undefined
  /** Undefined while no partition led by this broker has followers. */
  #lagCheck: Timer | undefined
  /** Undefined unless a log could not be opened. */
  #openAgain: Timer | undefined
  #stopped = false

  constructor(options: ReplicaManagerOptions) {
    const { clock, logger, config, brokerId, alterations, connect } = options
    this.#options = options
    this.#wakeups = new FetchWakeups(clock)
    this.retryOrder = new RetryOrder(clock)
    this.#folders = new FolderQueue(clock)
    const brokerEpoch = () => this.#registered(brokerId)?.brokerEpoch ?? -1
    const events = new PartitionEvents(clock, logger)
    this.#roleChanges = new RoleChanges(events, brokerId)
    this.#replication = {
      brokerId,
      clock,
      logger,
      events,
      lagTimeMaxMs: () => config.get('replica.lag.time.max.ms'),
      eligibleEpoch: (id) => {
        const broker = this.#registered(id)
        if (broker === undefined || broker.lacksRoom) return undefined
        return broker.fenced || broker.inControlledShutdown ? undefined : broker.brokerEpoch
      },
      isrChanges: new IsrChanges({ clock, logger, alterations, brokerEpoch }),
      isInTouch: options.isInTouch,
      hasYielded: options.hasYielded,
      longestFetchPauseMs: () => FETCH_PAUSES * config.get('replica.fetch.wait.max.ms'),
    }
    this.throttle = new ReplicationThrottle('leader', { config, clock, brokerId })
    this.fetchMemory = new FetchMemory(config)
    this.#fetchers = new FollowerFetchers({
      clock,
      logger,
      events,
      config,
      connect,
      brokerId,
      brokerEpoch,
    })
  }

  #registered(brokerId: number): BrokerImage | undefined {
    return this.#options.metadata.current.brokers.get(brokerId)
  }

  /** Subscribes to the metadata. Must be called before the first image is published. */
  start(): void {
    this.#options.metadata.subscribe((_image, delta) => this.#follow(delta))
  }

  /**
   * Resolves when all partitions known so far are ready. Must be called once the metadata has
   * caught up, since it sets aside the logs that no replica of this node uses.
   */
  async caughtUp(): Promise<void> {
    for (const topic of this.#byId.values()) await Promise.all(topic.opening.values())
    const { logs } = this.#options
    const strays = [...logs.all()].filter((log) => !this.#isHosted(log))
    await Promise.all(strays.map((log) => this.#setAside(log)))
    if (!this.#stopped) await logs.allHaveOwners()
    if (this.#stopped) return
    this.remoteLogs?.start()
    if (!this.remoteLogs?.isTiering) this.#reportUntiered()
  }

  #reportUntiered(): void {
    const isTiered = ({ config, log }: Partition) =>
      config['remote.storage.enable'] || log.remotePart !== undefined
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

  /**
   * There may be thousands, if topics were deleted while this broker was down, and clients wait for
   * it to start.
   */
  #setAside(log: Log): Promise<void> {
    const { logs } = this.#options
    // The topic may be created again at any moment, in the same folder.
    return this.#folders.run(folderName(log.topic, log.partition), async (onRenamed) => {
      // A broker that has stopped in the meantime no longer knows its topics.
      if (this.#stopped || logs.directoryOf(log) === undefined || this.#isHosted(log)) return
      await logs.setAside(log, { onRenamed })
    })
  }

  #isHosted(log: Log): boolean {
    return this.#byName.get(log.topic)?.partitions[log.partition]?.log === log
  }

  /**
   * Answers all parked fetches, because the broker is stopping. Appends in progress still finish.
   */
  completeParkedFetches(): void {
    for (const { waiting } of this.partitions()) {
      while (waiting.first !== undefined) waiting.first.waiter?.expire()
    }
  }

  /**
   * Fails the appends that wait for followers, because the broker is stopping, and followers can no
   * longer fetch from it.
   */
  leaveFollowers(): void {
    for (const partition of this.partitions()) {
      if (partition.inSyncFollowers.length > 0) partition.resign(partition.leaderEpoch)
    }
  }

  /**
   * Closes all partitions and answers everything that waits. The logs are closed by their owner.
   */
  stop(): void {
    this.#stopped = true
    this.#lagCheck?.cancel()
    this.#openAgain?.cancel()
    this.#fetchers.stop()
    this.remoteLogs?.stop()
    this.#replication.isrChanges.stop()
    this.#replication.events.stop()
    for (const partition of this.partitions()) partition.close(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    this.#byName.clear()
    this.#byId.clear()
  }

  /**
   * Returns undefined if this broker has no open replica; see `absence`. `nameOrId` is a topic id
   * if `byId` is true.
   */
  find(nameOrId: string, byId: boolean, index: number): Partition | undefined {
    const topic = byId ? this.#byId.get(nameOrId) : this.#byName.get(nameOrId)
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
    const hasFailed = this.#byId.get(topic.topicId)?.failed.has(index) ?? false
    return hasFailed ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.NOT_LEADER_OR_FOLLOWER
  }

  /**
   * Returns the reason why a broker may not fetch as a follower, or NONE. It must be registered,
   * and its epoch must not be outdated: since a restart it may have lost what it had before.
   */
  refusalOf({ brokerId, brokerEpoch }: FollowerIdentity): ErrorCode {
    const broker = this.#registered(brokerId)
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
    const keepUp = logs.unwrittenBytes <= config.get('ottla.log.unwritten.max.bytes')
    // A log that is moving to another directory pauses briefly. Waiting is better than refusing its
    // producers.
    if (keepUp && !logs.moves.isPausing(MAX_PAUSE_MS)) return undefined
    return pause(clock, DISK_LAG_CHECK_MS)
  }

  /** True if other brokers may lead partitions of this one without its knowledge. */
  get isCutOff(): boolean {
    if (this.#options.isInTouch()) return false
    for (const partition of this.partitions()) {
      if (partition.isLeader && partition.refusal(-1) === ErrorCode.NOT_LEADER_OR_FOLLOWER) {
        return true
      }
    }
    return false
  }

  /** Yields every open partition. */
  *partitions(): Generator<Partition> {
    for (const topic of this.#byId.values()) {
      for (const partition of topic.partitions) if (partition !== undefined) yield partition
    }
  }

  directories(): HostingDirectory[] {
    const { logs, disk } = this.#options
    const partitions = [...this.partitions()]
    return logs.directories.map((directory) => ({
      path: directory.path,
      isOffline: directory.offline !== undefined,
      isCordoned: logs.isCordoned(directory),
      reserveBytes: directory.reserveBytes,
      isFull: directory.refusesProducers,
      ...spaceOf(disk, directory.path),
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
    if (logs.isCordoned(directory)) return ErrorCode.INVALID_REPLICA_ASSIGNMENT
    const partition = this.find(topic, false, index)
    if (partition === undefined) {
      logs.prefer(topic, index, directory)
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
    const topic = this.#byId.get(topicId)
    if (topic === undefined) throw new KafkaError(ErrorCode.UNKNOWN_TOPIC_ID)
    await Promise.all(topic.opening.values())
    if (topic.isDeleted) throw new KafkaError(ErrorCode.UNKNOWN_TOPIC_ID)
    if (topic.failed.size > 0) throw new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR)
  }

  /** Resolves once this broker serves the partition as its leader; rejects if it does not. */
  async whenOpen(topic: string, index: number): Promise<Partition> {
    await this.#byName.get(topic)?.opening.get(index)
    return this.leaderOf(topic, index)
  }

  #follow(delta: ImageDelta): void {
    for (const image of delta.deleted) this.#delete(image)
    for (const image of delta.created) this.#host(image)
    for (const image of delta.changed) this.#host(image)
    // The high watermark need not wait for brokers that are fenced or shutting down.
    if (!delta.brokersChanged) return
    for (const partition of this.partitions()) {
      if (partition.hasFollowers) partition.inSyncChanged()
    }
  }

  /**
   * Applies a new or changed topic: open partitions get their role, and missing ones are opened.
   */
  #host(image: TopicImage): void {
    let topic = this.#byId.get(image.topicId)
    if (topic === undefined) {
      topic = new HostedTopic(image, this.#options.config)
      this.#byName.set(image.name, topic)
      this.#byId.set(image.topicId, topic)
    } else this.#roleChanges.report(topic.image, image)
    const before = topic.image.partitions
    topic.image = image
    for (const [index, partition] of image.partitions.entries()) {
      const open = topic.partitions[index]
      if (open !== undefined) open.remoteLog ??= this.remoteLogs?.attach(open)
      open?.log.reviewKeyIndex()
      // New configs of the topic matter to the high watermark, but only if there are followers.
      if (open?.hasFollowers === false && partition === before[index]) continue
      const isHosted = partition.replicas.includes(this.#options.brokerId)
      if (open !== undefined) {
        if (isHosted) this.#giveRole(topic, open)
        else this.#leave(topic, open)
      } else if (isHosted) {
        if (!topic.opening.has(index)) this.#open(topic, index)
      } else if (topic.failed.delete(index)) this.#options.logs.giveUp(image.name, index)
    }
  }

  /**
   * Gives the partition its role from the latest metadata. It has none while its log is being
   * truncated or moved.
   */
  #giveRole(topic: HostedTopic, partition: Partition): void {
    const image = topic.image.partitions[partition.index]
    if (image === undefined || partition.closed) return
    const { leaderId, leaderEpoch } = image
    const leads = leaderId === this.#options.brokerId
    const hasSameRole = partition.leaderId === leaderId && partition.leaderEpoch === leaderEpoch
    if (partition.changing !== undefined && !hasSameRole) {
      partition.resign(leaderEpoch)
      this.#fetchers.unfollow(partition)
      void partition.changing.then(() => this.#giveRole(topic, partition))
    } else if (leads) {
      this.#fetchers.unfollow(partition)
      partition.lead(image)
      if (partition.hasFollowers) this.#checkLag()
    } else if (leaderId === -1) {
      this.#fetchers.unfollow(partition)
      partition.resign(leaderEpoch)
    } else {
      partition.follow(image)
      this.#fetchers.follow(partition)
    }
  }

  /** Starts the periodic check for lagging followers. */
  #checkLag(): void {
    if (this.#lagCheck !== undefined || this.#stopped) return
    const { clock } = this.#options
    const halfMs = this.#replication.lagTimeMaxMs() / 2
    const delayMs = Math.max(MIN_LAG_CHECK_MS, Math.min(halfMs, LAG_CHECK_MS))
    this.#lagCheck = clock.after(delayMs, () => {
      this.#lagCheck = undefined
      let hasFollowers = false
      for (const partition of this.partitions()) {
        if (!partition.hasFollowers) continue
        hasFollowers = true
        partition.lookAfterFollowers()
      }
      if (hasFollowers) this.#checkLag()
    })
  }

  /**
   * Removes a replica that a reassignment has taken from this broker. By then the other replicas
   * have caught up.
   */
  #leave(topic: HostedTopic, partition: Partition): void {
    topic.partitions[partition.index] = undefined
    this.#close(partition, ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }

  /** The files are deleted in the background, like those of a deleted topic. */
  #close(partition: Partition, errorCode: ErrorCode): void {
    this.#fetchers.unfollow(partition)
    partition.close(errorCode)
    const { topic, index } = partition
    void this.#folders.run(folderName(topic, index), async (leave) => {
      await partition.changing
      await this.#options.logs.delete(partition.log, leave)
    })
  }

  #open(topic: HostedTopic, index: number): void {
    const { name } = topic.image
    const opening = this.#folders.run(folderName(name, index), async () => {
      await this.#openLog(topic, index)
      topic.opening.delete(index)
      // The replica may have been removed and added again in the meantime.
      if (!topic.failed.has(index)) this.#openMissing(topic, index)
    })
    topic.opening.set(index, opening)
  }

  #openMissing(topic: HostedTopic, index: number): void {
    if (topic.isDeleted || this.#stopped) return
    if (topic.partitions[index] !== undefined || topic.opening.has(index)) return
    const { replicas = [] } = topic.image.partitions[index] ?? {}
    if (replicas.includes(this.#options.brokerId)) this.#open(topic, index)
  }

  async #openLog(topic: HostedTopic, index: number): Promise<void> {
    if (topic.isDeleted || this.#stopped) return
    const { logs, logger } = this.#options
    const { name, topicId } = topic.image
    try {
      const { config, flushPolicy } = topic
      const owner = { config, flushPolicy, onProgress: () => undefined }
      const log = await logs.create(name, index, topicId, owner, this.#mayBeLost(topic, index))
      if (this.#stopped) return
      topic.failed.delete(index)
      const image = topic.image.partitions[index]
      const isHosted = image?.replicas.includes(this.#options.brokerId) ?? false
      if (topic.isDeleted || !isHosted) await logs.delete(log)
      else this.#opened(topic, index, log)
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      if (this.#stopped) return
      if (!topic.failed.has(index)) {
        topic.failed.add(index)
        const reason = error.message
        logger.error({ topic: name, partition: index, reason }, 'partition could not be opened')
      }
      this.#openAgain ??= this.#options.clock.after(OPEN_AGAIN_MS, () => this.#openFailed())
    }
  }

  /** Reports whether this replica may start empty if its log is missing. */
  #mayBeLost({ image, config }: HostedTopic, index: number): boolean {
    const { inSyncReplicas = [] } = image.partitions[index] ?? {}
    const isElsewhere = inSyncReplicas.some((id) => id !== this.#options.brokerId)
    return isElsewhere || config()['unclean.leader.election.enable']
  }

  #openFailed(): void {
    this.#openAgain = undefined
    for (const topic of this.#byId.values()) {
      for (const index of topic.failed) this.#openMissing(topic, index)
    }
  }

  #opened(topic: HostedTopic, index: number, log: Log): void {
    const { name, topicId, internal } = topic.image
    const partition = new Partition({
      topic: name,
      index,
      topicId,
      internal,
      log,
      config: topic.config,
      flushPolicy: topic.flushPolicy,
      areAllInSync: () => {
        const { replicas = [], inSyncReplicas = [] } = topic.image.partitions[index] ?? {}
        return inSyncReplicas.length === replicas.length
      },
      mirrored: () => topic.image.mirrored,
      partitionCount: () => topic.image.partitions.length,
      replication: this.#replication,
      onProgress: (progressed) => this.#wakeups.mark(progressed),
    })
    topic.partitions[index] = partition
    partition.remoteLog = this.remoteLogs?.attach(partition)
    this.#giveRole(topic, partition)
  }

  #delete(image: TopicImage): void {
    const topic = this.#byId.get(image.topicId)
    if (topic === undefined) return
    topic.isDeleted = true
    this.#byId.delete(image.topicId)
    if (this.#byName.get(image.name) === topic) this.#byName.delete(image.name)
    for (const partition of topic.partitions) {
      if (partition !== undefined) this.#close(partition, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    }
  }
}

function spaceOf(disk: Disk, path: string): { totalBytes: number; usableBytes: number } {
  try {
    const { freeBytes, totalBytes } = disk.space(path)
    return { totalBytes, usableBytes: freeBytes }
  } catch (error) {
    if (error instanceof DiskError) return { totalBytes: -1, usableBytes: -1 }
    throw error
  }
}
