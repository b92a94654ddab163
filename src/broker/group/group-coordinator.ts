import { ErrorCode, KafkaError } from '#protocol'
import { OFFSETS_TOPIC } from '../../config/internal-topics.ts'
import { type GroupRules, groupRulesOf } from '../../config/like/rules/groups.ts'
import type { LimitUse } from '../../config/limit-use.ts'
import type { Random } from '../../env/env.ts'
import { endOfTurn } from '../../env/pause.ts'
import { type CoordinatorOptions, CoordinatorTopic } from '../coordinator/coordinator-topic.ts'
import type { MarkerToAppend, TransactionalProducer } from '../coordinator/partition-store.ts'
import { isStorableText } from '../coordinator/storable-text.ts'
import type { ImageDelta } from '../metadata/image.ts'
import type {
  GroupDescription,
  JoinRequest,
  LeavingMember,
  SyncRequest,
} from './classic/classic-requests.ts'
import {
  type JoinResponse,
  refusedJoin,
  refusedSync,
  type SyncResponse,
} from './classic/classic-responses.ts'
import type { ResolvedPattern } from './consumer/consumer-records.ts'
import type {
  ConsumerGroupDescription,
  ConsumerHeartbeatRequest,
  ConsumerHeartbeatResponse,
} from './consumer/consumer-requests.ts'
import { PatternSubscriptions } from './consumer/pattern-subscriptions.ts'
import { GroupCoordinatorShard } from './group-coordinator-shard.ts'
import { GroupCount } from './group-count.ts'
import type { GroupListing } from './group-listing.ts'
import { type CommittedOffset, type GroupRecord, groupRecordCodec } from './group-records.ts'
import { requireValidConsumerHeartbeat } from './heartbeat-checks.ts'
import {
  MAX_INSTANCE_ID_BYTES,
  MAX_OFFSETS_PER_COMMIT,
  MAX_PROTOCOLS_PER_MEMBER,
  MAX_WAITING_JOIN_BYTES,
} from './limits.ts'
import { bytesKept, type MemberProtocol, NO_BYTES, ownProtocols } from './member.ts'
import type { CommittedTopic, TopicPartitionId } from './offsets/group-offsets.ts'
import { type CommitRequest, chunksOf, type OffsetToCommit } from './offsets/offset-protocol.ts'
import { ShareGroups } from './share/share-groups.ts'
import type { SharePersister } from './share/share-requests.ts'
import { StreamsGroups } from './streams/streams-groups.ts'
import type { SubscribedSince } from './subscription-times.ts'

export interface GroupCoordinatorOptions extends CoordinatorOptions {
  readonly random: Random
  /** Stores the positions of share groups. */
  readonly shareCoordinator: SharePersister
}

/** Maximum time that the removal of a deleted topic's offsets waits for a loading partition. */
const FORGET_WAIT_MS = 60_000

/**
 * The group coordinator of this broker, for all groups whose partition of
 * `__consumer_offsets` it leads. Methods throw `KafkaError` for errors that concern the whole
 * request (not coordinator, loading, invalid group id), and return all other error codes.
 *
 * Must be created after `replica` has subscribed to the metadata.
 */
export class GroupCoordinator {
  readonly shares: ShareGroups
  readonly streams: StreamsGroups
  readonly limits: () => LimitUse[]
  readonly #options: GroupCoordinatorOptions
  readonly #rules: GroupRules
  readonly #subscriptions: PatternSubscriptions
  readonly #topic: CoordinatorTopic<GroupCoordinatorShard, GroupRecord>

  constructor(options: GroupCoordinatorOptions) {
    this.#options = options
    const { clock, random, config, logger, metadata, expiryTimeMs } = options
    const rules = groupRulesOf(config)
    this.#rules = rules
    const groupCount = new GroupCount(clock, logger, config)
    this.limits = () => groupCount.limits()
    const refreshPatterns = () => this.#subscriptions.refreshSoon()
    const parts = {
      clock,
      random,
      config,
      rules,
      logger,
      metadata,
      groupCount,
      refreshPatterns,
      expiryTimeMs,
    }
    const groups = new CoordinatorTopic(
      OFFSETS_TOPIC,
      options,
      groupRecordCodec,
      (host) => new GroupCoordinatorShard({ ...parts, host }),
    )
    this.#topic = groups
    this.#subscriptions = new PatternSubscriptions(groups.runtime, clock, metadata, logger)
    this.shares = new ShareGroups({ groups, clock, metadata, persister: options.shareCoordinator })
    this.streams = new StreamsGroups(groups, clock, rules)
    metadata.subscribe((_image, delta) => this.#forgetDeletedTopics(delta))
  }

  /** Stops the coordinator. Parked requests are answered with COORDINATOR_NOT_AVAILABLE. */
  stop(): void {
    this.#subscriptions.stop()
    this.#topic.runtime.stop()
  }

  /** Returns the broker that coordinates the group, or -1. Creates the internal topic if needed. */
  coordinatorOf(groupId: string, waits = true): Promise<number> {
    return this.#topic.coordinatorOf(groupId, waits)
  }

  // Members

  /** A join of a usual size waits briefly for a partition that is loading, if `waits` agrees. */
  async join(request: JoinRequest, waits?: () => boolean): Promise<JoinResponse> {
    requireGroupId(request.groupId)
    const refusal = this.#refuseJoin(request)
    if (refusal !== undefined) return refusedJoin(request.memberId, refusal)
    const distinct = { ...request, protocols: distinctProtocols(request.protocols) }
    const mayWait = waits !== undefined && bytesKept(distinct, NO_BYTES) <= MAX_WAITING_JOIN_BYTES
    const load = mayWait ? this.#topic.loadOf(request.groupId, waits) : undefined
    if (load === undefined) return this.#topic.run(request.groupId, (shard) => shard.join(distinct))
    return this.#joinAfter(load, { ...distinct, protocols: ownProtocols(distinct.protocols) })
  }

  #joinAfter(load: Promise<unknown>, request: JoinRequest): Promise<JoinResponse> {
    return load.then(() => this.join(request))
  }

  #refuseJoin(request: JoinRequest): ErrorCode | undefined {
    const { config } = this.#options
    const { sessionTimeoutMs, groupInstanceId, clientHost, clientId } = request
    if (
      sessionTimeoutMs < config.get('group.min.session.timeout.ms') ||
      sessionTimeoutMs > config.get('group.max.session.timeout.ms')
    ) {
      return ErrorCode.INVALID_SESSION_TIMEOUT
    }
    if (groupInstanceId !== null && Buffer.byteLength(groupInstanceId) > MAX_INSTANCE_ID_BYTES) {
      return ErrorCode.INVALID_REQUEST
    }
    if (!isStorableText(clientId) || !isStorableText(clientHost)) return ErrorCode.INVALID_REQUEST
    return this.#refuseProtocols(request)
  }

  #refuseProtocols({ protocolType, protocols }: JoinRequest): ErrorCode | undefined {
    if (!isStorableText(protocolType) || protocols.length > MAX_PROTOCOLS_PER_MEMBER) {
      return ErrorCode.INVALID_REQUEST
    }
    let metadataBytes = 0
    for (const { name, metadata } of protocols) {
      if (!isStorableText(name)) return ErrorCode.INVALID_REQUEST
      metadataBytes += metadata.length
    }
    // Metadata larger than a batch could never be stored, so the member is refused before the
    // leader assigns.
    return metadataBytes > this.#topic.maxBatchBytes ? ErrorCode.INVALID_REQUEST : undefined
  }

  async sync(request: SyncRequest): Promise<SyncResponse> {
    requireGroupId(request.groupId)
    // There is no `await`, which would keep the request in memory while it waits for other members.
    return this.#topic.run(request.groupId, (shard) => shard.sync(request)).catch(syncWhileLoading)
  }

  /**
   * Handles Heartbeat. It returns synchronously unless the group's partition has pending appends.
   */
  heartbeat(
    groupId: string,
    memberId: string,
    groupInstanceId: string | null,
    generation: number,
  ): ErrorCode | Promise<ErrorCode> {
    requireGroupId(groupId)
    try {
      return this.#topic.read(groupId, (shard) =>
        shard.heartbeat(groupId, memberId, groupInstanceId, generation),
      )
    } catch (error) {
      // Sessions start after the load, so the member risks nothing, and old clients do not know the
      // loading error here.
      if (isLoading(error)) return ErrorCode.NONE
      throw error
    }
  }

  /** Returns one error code per leaving member. */
  async leave(groupId: string, leaving: readonly LeavingMember[]): Promise<readonly ErrorCode[]> {
    requireGroupId(groupId)
    return this.#topic.run(groupId, (shard) => shard.leave(groupId, leaving))
  }

  // Members of consumer groups (KIP-848)

  /** Handles a heartbeat. Throws `KafkaError` with a message for the client if it is refused. */
  async consumerHeartbeat(request: ConsumerHeartbeatRequest): Promise<ConsumerHeartbeatResponse> {
    const { groupId, subscribedTopicRegex: regex } = request
    requireValidConsumerHeartbeat(request, this.#options.config)
    const partition = this.partitionOf(groupId)
    const { runtime } = this.#topic
    const heartbeat = (pattern?: ResolvedPattern) =>
      runtime.run(partition, (shard) => shard.consumerHeartbeat(request, pattern))
    if (request.memberEpoch < 0 || !regex) return heartbeat()
    return this.#subscriptions.resolve(regex, request.maySee, async (resolved) => {
      if (this.#rules.resolvesPatternsBeforeJoin) return heartbeat(resolved)
      // As in Kafka, a new pattern matches nothing until the heartbeat has been handled.
      const response = await heartbeat({ ...resolved, topics: [], version: 0 })
      await runtime.run(partition, (shard) => shard.patternResolved(groupId, regex, resolved))
      return response
    })
  }

  /** Creates a member id, for clients that do not create their own. */
  newMemberId(): string {
    return this.#options.random.bytes(16).toString('base64url')
  }

  /** Describes a consumer group. Returns undefined if there is none with this id. */
  async describeConsumer(groupId: string): Promise<ConsumerGroupDescription | undefined> {
    requireStorableGroupId(groupId)
    return this.#topic.read(groupId, (shard) => shard.describeConsumer(groupId))
  }

  /** Throws unless the client may read the group's offsets. Only members can be refused. */
  async requireReadAllowed(
    groupId: string,
    memberId: string | null,
    memberEpoch: number,
  ): Promise<void> {
    requireStorableGroupId(groupId)
    await this.#topic.read(groupId, (shard) =>
      shard.requireReadAllowed(groupId, memberId, memberEpoch),
    )
  }

  // Offsets. Clients have always been able to commit with an empty group id, so such a group can
  // also be described and deleted.

  /**
   * Commits offsets, and returns one error code for each. If they need several batches, other
   * requests are served in between, and `beforeTurns` is called first, so that the caller can make
   * a later commit of the same client wait.
   */
  async commitOffsets(
    request: CommitRequest,
    beforeTurns?: () => void,
  ): Promise<readonly ErrorCode[]> {
    requireStorableGroupId(request.groupId)
    if (request.offsets.length > MAX_OFFSETS_PER_COMMIT) {
      throw new KafkaError(ErrorCode.INVALID_REQUEST, 'too many offsets in one request')
    }
    const chunks = chunksOf(request, this.#topic.maxBatchBytes)
    if (chunks.length > 1 && !this.#rules.splitsLargeCommits) {
      throw new KafkaError(ErrorCode.INVALID_COMMIT_OFFSET_SIZE)
    }
    if (chunks.length > 1) beforeTurns?.()
    return this.#commitEach(request, chunks)
  }

  /**
   * Appends each chunk in its own turn, without waiting until earlier ones are committed. If that
   * took long, the client could have given up and committed newer offsets, which the rest of these
   * would overwrite.
   */
  async #commitEach(
    request: CommitRequest,
    [offsets = [], ...others]: readonly (readonly OffsetToCommit[])[],
  ): Promise<readonly ErrorCode[]> {
    const codes = this.#topic.run(request.groupId, (shard) => shard.commit({ ...request, offsets }))
    if (others.length === 0) return codes
    const rest = endOfTurn(this.#options.clock).then(() => this.#commitEach(request, others))
    // The response waits for all chunks, even after a refusal. Otherwise the client could commit
    // newer offsets, which the remaining chunks would overwrite.
    await Promise.allSettled([codes, rest])
    return (await Promise.all([codes, rest])).flat()
  }

  /**
   * Returns one error code per offset. The offsets take effect when the producer's transaction is
   * committed. The caller has to ensure that the group's partition is part of that transaction.
   * Also rejects with the errors of the log.
   */
  async commitTransactionalOffsets(
    request: CommitRequest,
    producer: TransactionalProducer,
  ): Promise<readonly ErrorCode[]> {
    requireGroupId(request.groupId)
    if (request.offsets.length > MAX_OFFSETS_PER_COMMIT) {
      throw new KafkaError(ErrorCode.INVALID_REQUEST, 'too many offsets in one request')
    }
    const partition = this.partitionOf(request.groupId)
    return this.#topic.runtime.runTransactional(partition, producer, (shard) =>
      shard.commit(request, producer),
    )
  }

  /** Writes a transaction marker to a partition of `__consumer_offsets`, and awaits its commit. */
  async endTransaction(partition: number, marker: MarkerToAppend): Promise<void> {
    return this.#topic.runtime.endTransaction(partition, marker)
  }

  /**
   * Returns the committed offset of each partition in order, undefined where there is none. With
   * `requireStable`, returns `UNSTABLE_OFFSET` where an open transaction may replace the offset.
   */
  async committedOffsets(
    groupId: string,
    partitions: readonly (TopicPartitionId & { readonly topicId: string })[],
    requireStable = false,
  ): Promise<readonly (CommittedOffset | undefined)[]> {
    requireStorableGroupId(groupId)
    return this.#topic.read(groupId, (shard) =>
      partitions.map((partition) => shard.offsets.committed(groupId, partition, requireStable)),
    )
  }

  /** Returns all committed offsets of a group, with `requireStable` as for `committedOffsets`. */
  async allCommittedOffsets(
    groupId: string,
    requireStable = false,
  ): Promise<readonly CommittedTopic[]> {
    requireStorableGroupId(groupId)
    const idOf = (name: string) => this.#options.metadata.current.topicsByName.get(name)?.topicId
    return this.#topic.read(groupId, ({ offsets }) =>
      offsets.allCommitted(groupId, requireStable, idOf),
    )
  }

  /** Returns since when a group reads each of its topics. A share group has no such times. */
  async subscribedSince(groupId: string): Promise<SubscribedSince> {
    return this.#topic.read(groupId, (shard) => shard.subscriptionTimes.of(groupId))
  }

  /** Returns one error code per partition. */
  async deleteOffsets(
    groupId: string,
    partitions: readonly TopicPartitionId[],
  ): Promise<readonly ErrorCode[]> {
    requireGroupId(groupId)
    return this.#topic.run(groupId, (shard) => shard.deleteOffsets(groupId, partitions))
  }

  // Groups

  /** Returns all groups that this broker coordinates. */
  async list(): Promise<readonly GroupListing[]> {
    const listed = await this.#topic.runtime.readEach((shard) => shard.list())
    return listed.flat()
  }

  /** Like `list`, but at once: it may show changes that are still being replicated. */
  peekList(): GroupListing[] {
    const { runtime } = this.#topic
    return runtime.ledPartitions().flatMap((at) => runtime.peek(at, (shard) => shard.list()))
  }

  /** Reads the shard of a group in the same way. */
  peek<Value>(groupId: string, read: (shard: GroupCoordinatorShard) => Value): Value {
    return this.#topic.peek(groupId, read)
  }

  /** Describes a classic group. Returns undefined if there is none with this id. */
  async describe(groupId: string): Promise<GroupDescription | undefined> {
    requireStorableGroupId(groupId)
    return this.#topic.read(groupId, (shard) => shard.describe(groupId))
  }

  /** Reports whether a group of any type exists. */
  async exists(groupId: string): Promise<boolean> {
    return this.#topic.read(groupId, (shard) => shard.has(groupId))
  }

  async hasMembers(groupId: string): Promise<boolean> {
    return this.#topic.read(groupId, (shard) => shard.hasMembers(groupId))
  }

  async delete(groupId: string): Promise<ErrorCode> {
    requireStorableGroupId(groupId)
    if ((await this.shares.describe(groupId)) !== undefined) await this.shares.forgetAll(groupId)
    return this.#topic.run(groupId, (shard) => shard.delete(groupId))
  }

  /**
   * Returns the partition of `__consumer_offsets` that stores the group. Throws NOT_COORDINATOR
   * while the topic does not exist.
   */
  partitionOf(groupId: string): number {
    return this.#topic.partitionOf(groupId)
  }

  #forgetDeletedTopics(delta: ImageDelta): void {
    const names = delta.deleted.map(({ name }) => name).filter((name) => name !== OFFSETS_TOPIC)
    if (names.length === 0) return
    const topics = new Set(names)
    for (const partition of this.#topic.runtime.ledPartitions()) {
      this.#forgetTopics(partition, topics).catch((error: unknown) => {
        // The offsets that remain are removed by the next expiry, wherever the coordinator is by
        // then.
        if (error instanceof KafkaError && error.code === ErrorCode.NOT_COORDINATOR) return
        this.#options.logger.warn(
          { err: error, partition, topics: names.length },
          'some offsets of deleted topics were not removed',
        )
      })
    }
  }

  async #forgetTopics(partition: number, topics: ReadonlySet<string>): Promise<void> {
    const deletedMs = this.#options.clock.now()
    for (let more = true; more;) {
      await this.#topic.runtime.whenActive(partition, FORGET_WAIT_MS)
      more = await this.#topic.runtime.run(partition, (shard) =>
        shard.offsets.forgetTopics(topics, deletedMs),
      )
    }
  }
}

/**
 * Answers a SyncGroup that arrives during a load with REBALANCE_IN_PROGRESS, which makes the member
 * rejoin. Its incomplete generation is lost, and the Java client fails on the loading error.
 */
function syncWhileLoading(error: unknown): SyncResponse {
  if (isLoading(error)) return refusedSync(ErrorCode.REBALANCE_IN_PROGRESS)
  throw error
}

function isLoading(error: unknown): boolean {
  return error instanceof KafkaError && error.code === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
}

function requireGroupId(groupId: string): void {
  if (groupId === '') throw new KafkaError(ErrorCode.INVALID_GROUP_ID)
  requireStorableGroupId(groupId)
}

function requireStorableGroupId(groupId: string): void {
  if (!isStorableText(groupId)) throw new KafkaError(ErrorCode.INVALID_GROUP_ID)
}

/** Removes repeated protocols, which would be counted twice, and keeps the first of each. */
function distinctProtocols(protocols: readonly MemberProtocol[]): readonly MemberProtocol[] {
  const names = new Set(protocols.map(({ name }) => name))
  if (names.size === protocols.length) return protocols
  return protocols.filter(({ name }) => names.delete(name))
}
