import { ErrorCode, KafkaError } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { ReplicaRules } from '../../config/like/rules/replicas.ts'
import { isAlone } from '../../config/node-roles.ts'
import { recoveryTimeoutMs } from '../../config/recovery-timeout.ts'
import type { TopicConfig } from '../../config/topic-config.ts'
import type { Clock, Logger, Random, Timer } from '../../env/env.ts'
import { TruncatedRecords } from '../log/deletion/truncated-records.ts'
import type { FlushPolicy, Log } from '../log/log.ts'
import type { LogManager } from '../log/log-manager.ts'
import { folderName } from '../log/segments/file-names.ts'
import type { BrokerImage, ImageDelta, MetadataView, TopicImage } from '../metadata/image.ts'
import { noteLeadership } from '../tiered/last-leader.ts'
import { FencedLeaders } from './fenced-leaders.ts'
import { FetchWakeups } from './fetch/fetch-wakeups.ts'
import { FolderQueue } from './folder-queue.ts'
import { FollowerFetchers } from './follower/follower-fetchers.ts'
import type { ConnectToLeader } from './follower/leader-endpoint.ts'
import { Handovers } from './handovers.ts'
import { ComparisonWaits } from './leader/comparison-waits.ts'
import type { PartitionAlterations } from './leader/isr-changes.ts'
import { IsrChanges } from './leader/isr-changes.ts'
import { LagChecks } from './leader/lag-checks.ts'
import type { FollowerReports } from './leader/silent-followers.ts'
import { handOverUnopened } from './leader/unopened-leader.ts'
import { UnreportedCommits } from './leader/unreported-commits.ts'
import { askForUnusedEpoch, hasUsedEpoch } from './leader/used-epoch.ts'
import { Partition } from './partition.ts'
import { PartitionEvents } from './partition-events.ts'
import type { NodeClocks, Replication } from './replication.ts'
import { RoleChanges } from './role-changes.ts'

/**
 * Delay before a log that could not be opened is retried: the volume was full, or the process had
 * too many open files.
 */
const OPEN_AGAIN_MS = 10_000
/** A follower that is silent for this many fetch waits may have stopped following. */
const FETCH_PAUSES = 3
/**
 * A fetch waits for at most the broker's session timeout divided by this. With longer waits, a
 * leader that is cut off would trust its followers until it is replaced.
 */
const FETCHES_PER_SESSION = FETCH_PAUSES + 1

export interface ReplicaManagerOptions {
  readonly clock: Clock
  readonly clocks?: NodeClocks | undefined
  readonly random: Random
  readonly logger: Logger
  readonly config: BrokerConfig
  readonly logs: LogManager
  readonly metadata: MetadataView
  readonly brokerId: number
  /** Sends ISR changes to the controller. */
  readonly alterations: PartitionAlterations
  readonly connect: ConnectToLeader
  /** Reports whether no other broker can have replaced this one as a leader unnoticed. */
  readonly isInTouch: () => boolean
  readonly hasYielded: () => boolean
  /** The broker's lease (`BrokerLease`), or undefined for the only node of a cluster. */
  readonly lease?:
    | {
        readonly sessionMs: number
        readonly wokeAtMs: number
        whenRenewed(leastMs?: number): Promise<void> | undefined
      }
    | undefined
  readonly followerReports?: FollowerReports | undefined
}

/** The partitions of one topic on this broker. */
class HostedTopic {
  image: TopicImage
  /** The partitions by index, with undefined where this broker has no replica with an open log. */
  readonly partitions: (Partition | undefined)[] = []
  /** Logs that are being opened, by partition index. */
  readonly opening = new Map<number, Promise<void>>()
  /** Indexes of partitions whose logs could not be opened. */
  readonly failed = new Set<number>()
  isDeleted = false
  /** The number of partitions at the start of this broker. Their logs are from an earlier run. */
  countAtStart = 0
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

/** Opens and deletes the logs of this broker's replicas, and gives each replica its role. */
export class HostedTopics {
  readonly byName = new Map<string, HostedTopic>()
  readonly byId = new Map<string, HostedTopic>()
  readonly fetchers: FollowerFetchers
  readonly #options: ReplicaManagerOptions
  readonly #remoteLogOf: (partition: Partition) => Partition['remoteLog']
  readonly #wakeups: FetchWakeups
  readonly #fencedLeaders: FencedLeaders
  readonly #folders: FolderQueue
  readonly #replication: Replication
  readonly roleChanges: RoleChanges
  readonly #lagChecks: LagChecks
  /** The timer that retries the logs that could not be opened, if there are any. */
  #openAgain: Timer | undefined
  /** See `Replication.othersDueMs`. Undefined until the logs of the start are open. */
  #othersDueMs: number | undefined
  /** True from the start until this broker is unfenced. The others get their time from then on. */
  #awaitsService = false
  /** False after a crash, or if the disks are older than this broker's last run. */
  wasClean: boolean
  readonly comparisons: ComparisonWaits
  readonly truncated: TruncatedRecords
  readonly handovers: Handovers
  readonly unreported: UnreportedCommits
  isDraining = false
  isStopped = false

  constructor(
    options: ReplicaManagerOptions,
    rules: ReplicaRules,
    remoteLogOf: (partition: Partition) => Partition['remoteLog'],
  ) {
    const { clock, logger, config, brokerId, alterations, connect, lease } = options
    this.#options = options
    this.#remoteLogOf = remoteLogOf
    const { wasClean, disk, directories } = options.logs
    this.wasClean = wasClean
    const online = directories.flatMap(({ offline, path }) => (offline === undefined ? path : []))
    this.truncated = new TruncatedRecords(disk, online)
    this.unreported = new UnreportedCommits(disk, logger, online)
    this.comparisons = new ComparisonWaits(clock)
    const servedAtMs = (partition: Partition) => this.fetchers.servedAtMs(partition)
    const isServed = (partition: Partition) => servedAtMs(partition) !== undefined
    const registered = (id: number) => this.#registered(id)
    this.handovers = new Handovers({ clock, brokerId, registered, isServed })
    this.#wakeups = new FetchWakeups(clock)
    this.#folders = new FolderQueue(clock)
    const brokerEpoch = () => this.#registered(brokerId)?.brokerEpoch ?? -1
    const fetchWaitMs = () =>
      Math.min(
        config.get('replica.fetch.wait.max.ms'),
        (lease?.sessionMs ?? Number.POSITIVE_INFINITY) / FETCHES_PER_SESSION,
      )
    const longestFetchPauseMs = () => FETCH_PAUSES * fetchWaitMs()
    this.#fencedLeaders = new FencedLeaders({ clock, registered, servedAtMs, longestFetchPauseMs })
    const events = new PartitionEvents(clock, logger)
    this.roleChanges = new RoleChanges(events, brokerId)
    this.#replication = {
      brokerId,
      clock,
      clocks: options.clocks,
      logger,
      events,
      lagTimeMaxMs: () => config.get('replica.lag.time.max.ms'),
      rules,
      eligibleEpoch: (id, isNeeded) => {
        const broker = this.#registered(id)
        if (broker === undefined || (broker.lacksRoom && !isNeeded)) return undefined
        return broker.fenced || broker.inControlledShutdown ? undefined : broker.brokerEpoch
      },
      isDraining: () => this.isDraining,
      unreported: this.unreported,
      isrChanges: new IsrChanges({ clock, logger, alterations, brokerEpoch }),
      isInTouch: options.isInTouch,
      hasYielded: options.hasYielded,
      whenLeaseRenewed: () => lease?.whenRenewed(),
      longestFetchPauseMs,
      formerLeaderMs: (partition) => this.#fencedLeaders.msLeft(partition),
      wokeAtMs: () => lease?.wokeAtMs ?? Number.NEGATIVE_INFINITY,
      othersDueMs: () => this.#othersDueMs ?? Number.POSITIVE_INFINITY,
      comparisonTimeoutMs: () => recoveryTimeoutMs(config),
      truncated: this.truncated,
      random: options.random,
      isAlone: isAlone(config),
    }
    this.#lagChecks = new LagChecks(this.#replication, options.followerReports)
    this.fetchers = new FollowerFetchers({
      clock,
      logger,
      events,
      config,
      connect,
      brokerId,
      brokerEpoch,
      fetchWaitMs,
    })
  }

  #registered(brokerId: number): BrokerImage | undefined {
    return this.#options.metadata.current.brokers.get(brokerId)
  }

  *partitions(): Generator<Partition> {
    for (const topic of this.byId.values()) {
      for (const partition of topic.partitions) if (partition !== undefined) yield partition
    }
  }

  /** Resolves when all logs are open, and those without a replica are set aside. */
  async caughtUp(): Promise<void> {
    for (const topic of this.byId.values()) await Promise.all(topic.opening.values())
    const { logs } = this.#options
    this.#awaitOthers()
    const strays = [...logs.all()].filter((log) => !this.#isHosted(log))
    await Promise.all(strays.map((log) => this.#setAside(log)))
    if (!this.isStopped) await logs.allHaveOwners()
  }

  #awaitOthers(): void {
    const { clock, config, brokerId } = this.#options
    const waitMs = this.byId.size === 0 ? 0 : recoveryTimeoutMs(config, this.wasClean)
    this.#othersDueMs = clock.monotonicMs() + waitMs
    this.#awaitsService = this.#registered(brokerId)?.fenced === true
  }

  /**
   * Sets aside a log that belongs to no replica of this broker, or deletes it with its topic. This
   * is queued, because there may be thousands, and clients wait for the start of the broker.
   */
  #setAside(log: Log): Promise<void> {
    const { logs } = this.#options
    // The topic may be created again at any moment, in the same folder.
    return this.#folders.run(folderName(log.topic, log.partition), async (onRenamed) => {
      // A broker that has stopped in the meantime no longer knows its topics.
      if (this.isStopped || logs.directoryOf(log) === undefined || this.#isHosted(log)) return
      if (this.#wasDeleted(log)) await logs.delete(log, onRenamed)
      else await logs.setAside(log, { onRenamed })
    })
  }

  /** Reports whether the metadata log has the deletion of the topic. Its absence proves nothing. */
  #wasDeleted({ topicId }: Log): boolean {
    if (topicId === undefined || this.byId.has(topicId)) return false
    return this.#options.metadata.sawDeletion(topicId)
  }

  #isHosted(log: Log): boolean {
    return this.byName.get(log.topic)?.partitions[log.partition]?.log === log
  }

  stop(): void {
    this.isStopped = true
    this.#lagChecks.stop()
    this.handovers.stop()
    this.#openAgain?.cancel()
    this.fetchers.stop()
    this.#replication.isrChanges.stop()
    this.#replication.events.stop()
    for (const partition of this.partitions()) partition.close(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    this.byName.clear()
    this.byId.clear()
  }

  follow(delta: ImageDelta): void {
    if (this.#awaitsService) this.#awaitOthers()
    for (const image of delta.deleted) this.#delete(image)
    for (const image of delta.created) this.#host(image)
    for (const image of delta.changed) this.#host(image)
    if (this.#othersDueMs !== undefined) this.#forgetLosses()
    if (!delta.brokersChanged) return
    for (const topic of this.byId.values()) for (const at of topic.failed) this.#handOver(topic, at)
    // The high watermark need not wait for brokers that are fenced or shutting down.
    for (const partition of this.partitions()) {
      if (partition.hasFollowers) partition.inSyncChanged()
      partition.leaderState.compare()
    }
  }

  /** Once all its replicas are in sync again, a broker that has lost records is like any other. */
  #forgetLosses(): void {
    const { logs, brokerId } = this.#options
    if (!logs.mayHaveLost) return
    const isWhole = ({ image, partitions }: HostedTopic) =>
      image.partitions.every(({ replicas, inSyncReplicas, recovering }, index) => {
        if (replicas.length === 1 || !replicas.includes(brokerId)) return true
        const isSound = partitions[index]?.log.damage.length === 0
        return isSound && inSyncReplicas.includes(brokerId) && !recovering
      })
    if ([...this.byId.values()].every(isWhole)) void logs.forgetLosses()
  }

  /** Applies a new or changed topic: gives open partitions their role, and opens the rest. */
  #host(image: TopicImage): void {
    let topic = this.byId.get(image.topicId)
    if (topic === undefined) {
      topic = new HostedTopic(image, this.#options.config)
      if (this.#othersDueMs === undefined) topic.countAtStart = image.partitions.length
      this.byName.set(image.name, topic)
      this.byId.set(image.topicId, topic)
    } else this.roleChanges.report(topic.image, image)
    const { partitions: before, configs, mirrored } = topic.image
    const hasSameConfigs = configs === image.configs && mirrored === image.mirrored
    topic.image = image
    this.unreported.review(image)
    for (const [index, partition] of image.partitions.entries()) {
      const open = topic.partitions[index]
      if (open !== undefined) open.remoteLog ??= this.#remoteLogOf(open)
      open?.log.reviewKeyIndex()
      // New configs of the topic matter to the high watermark, but only if there are followers.
      const isSame = partition === before[index] && (hasSameConfigs || !open?.hasFollowers)
      if (open !== undefined && isSame) continue
      if (open !== undefined) this.#update(topic, open)
      else if (partition.replicas.includes(this.#options.brokerId)) {
        if (!topic.opening.has(index)) this.#open(topic, index)
      } else if (topic.failed.delete(index)) this.#options.logs.giveUp(image.name, index)
    }
  }

  /** Applies the latest metadata to an open partition, unless its leader has to hand over first. */
  #update(topic: HostedTopic, partition: Partition): void {
    const image = topic.image.partitions[partition.index]
    if (image === undefined || partition.closed) return
    const { brokerId } = this.#options
    if (this.handovers.delays(partition, image, () => this.#update(topic, partition))) {
      if (image.leaderId !== brokerId) partition.leaderState.follows(image)
    } else if (image.replicas.includes(brokerId)) this.#giveRole(topic, partition)
    else this.#leave(topic, partition)
  }

  /**
   * Gives the partition its role from the latest metadata. It has none while its log is being
   * truncated or moved.
   */
  #giveRole(
    topic: HostedTopic,
    partition: Partition,
    mayReuseEpoch = this.#replication.isAlone,
  ): void {
    const image = topic.image.partitions[partition.index]
    if (image === undefined || partition.closed) return
    const { leaderId, leaderEpoch } = image
    const leads = leaderId === this.#options.brokerId
    noteLeadership(partition)
    if (!leads) partition.leaderState.follows(image)
    const hasSameRole = partition.leaderId === leaderId && partition.leaderEpoch === leaderEpoch
    if (!hasSameRole) this.#fencedLeaders.leave(partition)
    if (partition.changing !== undefined && !hasSameRole) {
      partition.resign(leaderEpoch)
      this.fetchers.unfollow(partition)
      void partition.changing.then(() => this.#giveRole(topic, partition))
    } else if (
      leads &&
      !hasSameRole &&
      !mayReuseEpoch &&
      hasUsedEpoch(partition.log, leaderEpoch)
    ) {
      this.fetchers.unfollow(partition)
      partition.resign(leaderEpoch)
      askForUnusedEpoch(this.#replication, partition, image, {
        usedEpoch: partition.log.latestEpoch,
        isWanted: () => !partition.closed && topic.image.partitions[partition.index] === image,
        onIgnored: () => this.#giveRole(topic, partition, true),
      })
    } else if (leads) {
      this.fetchers.unfollow(partition)
      partition.lead(image)
      if (!hasSameRole) this.comparisons.add(partition)
      if (partition.hasFollowers) this.#lagChecks.add(partition)
    } else if (leaderId === -1) {
      this.fetchers.unfollow(partition)
      partition.resign(leaderEpoch)
    } else {
      partition.follow(image)
      this.fetchers.follow(partition)
    }
  }

  /** Removes a replica that a reassignment has moved away, once the others have caught up. */
  #leave(topic: HostedTopic, partition: Partition): void {
    topic.partitions[partition.index] = undefined
    const { leaderId = -1 } = topic.image.partitions[partition.index] ?? {}
    this.#close(partition, ErrorCode.NOT_LEADER_OR_FOLLOWER, leaderId)
  }

  /** Closes a partition, and deletes its files in the background. A moved one has a `leaderId`. */
  #close(partition: Partition, errorCode: ErrorCode, leaderId?: number): void {
    this.fetchers.unfollow(partition)
    partition.close(errorCode)
    const { topic, index } = partition
    void this.#folders.run(folderName(topic, index), async (leave) => {
      await partition.changing
      if (leaderId !== undefined) await partition.truncation.setAsideUnreplicated(leaderId)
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
    if (topic.isDeleted || this.isStopped) return
    if (topic.partitions[index] !== undefined || topic.opening.has(index)) return
    const { replicas = [] } = topic.image.partitions[index] ?? {}
    if (replicas.includes(this.#options.brokerId)) this.#open(topic, index)
  }

  async #openLog(topic: HostedTopic, index: number): Promise<void> {
    if (topic.isDeleted || this.isStopped) return
    const { logs, logger } = this.#options
    const { name, topicId } = topic.image
    try {
      const { config, flushPolicy } = topic
      const owner = { config, flushPolicy, onProgress: () => undefined }
      const earlier = logs.get(name, index)
      if (earlier !== undefined && this.#wasDeleted(earlier)) await logs.delete(earlier)
      if (this.isStopped) return
      const log = await logs.create(name, index, topicId, owner, this.#mayBeLost(topic, index))
      if (this.isStopped) return
      topic.failed.delete(index)
      const image = topic.image.partitions[index]
      const isHosted = image?.replicas.includes(this.#options.brokerId) ?? false
      if (topic.isDeleted || !isHosted) await logs.delete(log)
      else this.#opened(topic, index, log)
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      if (this.isStopped) return
      if (!topic.failed.has(index)) {
        topic.failed.add(index)
        const reason = error.message
        logger.error({ topic: name, partition: index, reason }, 'partition could not be opened')
      }
      this.#handOver(topic, index)
      this.#openAgain ??= this.#options.clock.after(OPEN_AGAIN_MS, () => this.#openFailed())
    }
  }

  #handOver(topic: HostedTopic, index: number, hasWaited = false): void {
    if (!topic.failed.has(index) || this.isStopped) return
    const { image } = topic
    const isCurrent = () =>
      topic.failed.has(index) && topic.image.partitions[index] === image.partitions[index]
    const mayReturn = this.#options.logs.isOutOfReach(image.name, index)
    const otherwise = hasWaited ? (mayReturn ? 'resign' : 'take any') : 'stay'
    handOverUnopened(this.#replication, image, index, isCurrent, otherwise)
  }

  /** Reports whether this replica may start empty if its log is missing. */
  #mayBeLost({ image, config }: HostedTopic, index: number): boolean {
    const { inSyncReplicas = [] } = image.partitions[index] ?? {}
    const isElsewhere = inSyncReplicas.some((id) => id !== this.#options.brokerId)
    return isElsewhere || config()['unclean.leader.election.enable']
  }

  #openFailed(): void {
    this.#openAgain = undefined
    for (const topic of this.byId.values()) {
      for (const index of topic.failed) {
        this.#openMissing(topic, index)
        void topic.opening.get(index)?.then(() => this.#handOver(topic, index, true))
      }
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
      onProgress: (progressed, isBehindAcks) => this.#wakeups.mark(progressed, isBehindAcks),
    })
    if (index < topic.countAtStart) {
      partition.leaderState.isComplete = false
      partition.truncation.owe(this.truncated.owedCopy)
    }
    topic.partitions[index] = partition
    partition.remoteLog = this.#remoteLogOf(partition)
    this.#giveRole(topic, partition)
  }

  #delete(image: TopicImage): void {
    const topic = this.byId.get(image.topicId)
    if (topic === undefined) return
    topic.isDeleted = true
    this.unreported.review(image, true)
    this.byId.delete(image.topicId)
    if (this.byName.get(image.name) === topic) this.byName.delete(image.name)
    for (const partition of topic.partitions) {
      if (partition !== undefined) this.#close(partition, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    }
  }
}
