import { ErrorCode, KafkaError } from '#protocol'
import type { Clock } from '../../../env/env.ts'
import { eachInChunks } from '../../../env/time-budget.ts'
import type { CoordinatorTopic } from '../../coordinator/coordinator-topic.ts'
import type { MetadataView } from '../../metadata/image.ts'
import type { GroupCoordinatorShard } from '../group-coordinator-shard.ts'
import type { GroupRecord } from '../group-records.ts'
import { requireValidShareHeartbeat } from '../heartbeat-checks.ts'
import { withPrepared } from './share-protocol.ts'
import type { StatefulTopic } from './share-records.ts'
import {
  partitionsIn,
  type ShareGroupDescription,
  type ShareHeartbeatRequest,
  type ShareHeartbeatResponse,
  type SharePartitionKey,
  type SharePersister,
  type ShareProgress,
  type ShareStart,
  type StartingTopic,
} from './share-requests.ts'

export interface ShareGroupsOptions {
  readonly groups: CoordinatorTopic<GroupCoordinatorShard, GroupRecord>
  readonly clock: Clock
  readonly metadata: MetadataView
  readonly persister: SharePersister
}

export interface ProgressInTopic {
  readonly topicId: string
  readonly topicName: string
  readonly partitions: readonly {
    readonly partition: number
    /** The position, or the error if it could not be read. */
    readonly progress: ShareProgress | KafkaError
  }[]
}

/**
 * State epoch with which a group starts to read a partition. Resetting the group's offsets uses a
 * higher one.
 */
const FIRST_STATE_EPOCH = 1
/** Position in a partition that the group does not read. */
const NOT_BEGUN: ShareProgress = { leaderEpoch: 0, startOffset: -1, completeCount: 0 }

/**
 * The coordinator's interface for share groups (KIP-932). Members and subscriptions are
 * stored as for other groups; `share` stores the positions. Methods throw `KafkaError`.
 */
export class ShareGroups {
  readonly #options: ShareGroupsOptions
  /** For each group, a promise that resolves when its last queued operation has ended. */
  readonly #turns = new Map<string, Promise<void>>()

  constructor(options: ShareGroupsOptions) {
    this.#options = options
  }

  /**
   * Handles a heartbeat. The state of partitions is created before they are assigned, so
   * that the member gets them at once. In Kafka it has to wait for its second heartbeat.
   */
  async heartbeat(request: ShareHeartbeatRequest): Promise<ShareHeartbeatResponse> {
    requireValidShareHeartbeat(request)
    const { groups, persister } = this.#options
    const { groupId, memberEpoch } = request
    const beat = (prepared: readonly StatefulTopic[]) =>
      groups.run(groupId, (shard) => shard.share.heartbeat(request, prepared))
    const missing = () => groups.read(groupId, (shard) => shard.share.unprepared(request))
    if (memberEpoch < 0 || (await missing()).length === 0) return beat([])
    const isMember = memberEpoch > 0
    // A member must not lose its session over partitions that it does not read yet: its next
    // heartbeat asks for them again.
    if (isMember && this.#turns.has(groupId)) return beat([])
    return this.#inTurn(groupId, async () => {
      const topics = await missing()
      try {
        await this.#begin(groupId, topics)
        return await beat(topics)
      } catch (error) {
        // The state just created is deleted again where the group does not list it, or it would
        // leak.
        await this.#deleteEach(
          groupId,
          await groups.read(groupId, (shard) => shard.share.unlisted(groupId, topics)),
          (key) => failureOf(persister.delete(key)),
        )
        if (isMember && error instanceof KafkaError) return beat([])
        throw error
      }
    })
  }

  /**
   * Runs the operations that create or delete a group's state one after another. A member that
   * joins during a deletion could otherwise get partitions whose state is about to be deleted.
   */
  async #inTurn<T>(groupId: string, run: () => Promise<T>): Promise<T> {
    const turn = (this.#turns.get(groupId) ?? Promise.resolve()).then(run)
    const end = turn.then(nothing, nothing)
    this.#turns.set(groupId, end)
    try {
      return await turn
    } finally {
      if (this.#turns.get(groupId) === end) this.#turns.delete(groupId)
    }
  }

  /** Describes a share group. Returns undefined if there is none with this id. */
  async describe(groupId: string): Promise<ShareGroupDescription | undefined> {
    return this.#options.groups.read(groupId, (shard) => shard.share.describe(groupId))
  }

  /**
   * Returns the group's positions. `wanted` selects partitions by topic name; undefined selects all
   * that the group reads.
   */
  async progress(
    groupId: string,
    wanted: ReadonlyMap<string, readonly number[]> | undefined,
  ): Promise<ProgressInTopic[]> {
    const { clock, groups, metadata } = this.#options
    const read = await groups.read(groupId, (shard) => shard.share.topics(groupId))
    const { topicsByName } = metadata.current
    const requested =
      wanted === undefined
        ? read
        : [...wanted].map(([topicName, partitions]) => {
            const topicId = topicsByName.get(topicName)?.topicId ?? ''
            return { topicId, topicName, partitions }
          })
    const known = new Map(read.map(({ topicId, partitions }) => [topicId, new Set(partitions)]))
    const keys = [...partitionsIn(requested)].map((partition) => ({ groupId, ...partition }))
    const found = await eachInChunks(clock, keys, async (key) =>
      known.get(key.topicId)?.has(key.partition) ? this.#read(key) : NOT_BEGUN,
    )
    let next = 0
    return requested.map(({ partitions, ...topic }) => ({
      ...topic,
      partitions: partitions.map((partition) => ({ partition, progress: found[next++]! })),
    }))
  }

  async #read(key: SharePartitionKey): Promise<ShareProgress | KafkaError> {
    try {
      return await this.#options.persister.read(key, -1)
    } catch (error) {
      if (error instanceof KafkaError) return error
      throw error
    }
  }

  /**
   * Sets the offsets at which the group continues, or begins: a group that does not exist is
   * created for the client on `clientHost`. The result has one entry per partition, undefined on
   * success.
   */
  move(
    groupId: string,
    starts: readonly ShareStart[],
    clientHost: string,
  ): Promise<readonly (KafkaError | undefined)[]> {
    return this.#inTurn(groupId, () => this.#move(groupId, starts, clientHost))
  }

  async #move(
    groupId: string,
    starts: readonly ShareStart[],
    clientHost: string,
  ): Promise<readonly (KafkaError | undefined)[]> {
    const { clock, groups, persister, metadata } = this.#options
    const set = new Map<string, StatefulTopic & { readonly partitions: number[] }>()
    for (const { topicId, topicName, partition } of starts) {
      const topic = set.getOrInsertComputed(topicId, () => ({ topicId, topicName, partitions: [] }))
      topic.partitions.push(partition)
    }
    const change = (known: readonly StatefulTopic[]) => {
      const listed = new Map(known.map((topic) => [topic.topicId, topic]))
      return [...withPrepared(listed, [...set.values()], metadata.current.topicsById).values()]
    }
    const creator = starts.length > 0 ? clientHost : undefined
    const epoch = await groups.run(groupId, (shard) =>
      shard.share.changeTopics(groupId, change, creator),
    )
    return eachInChunks(clock, starts, ({ topicId, partition: index, startOffset }) =>
      failureOf(persister.initialize({ groupId, topicId, partition: index }, epoch, startOffset)),
    )
  }

  /** Deletes an empty group's state of these topics. Returns the ids of those that had state. */
  forget(groupId: string, topicIds: ReadonlySet<string>): Promise<ReadonlySet<string>> {
    return this.#inTurn(groupId, () => this.#forget(groupId, topicIds))
  }

  async #forget(groupId: string, topicIds: ReadonlySet<string>): Promise<ReadonlySet<string>> {
    const { groups, persister } = this.#options
    const isGone = ({ topicId }: StatefulTopic) => topicIds.has(topicId)
    const read = await groups.read(groupId, (shard) => shard.share.idleTopics(groupId))
    const topics = read.filter(isGone)
    // The group lists its topics until their state is deleted, so that an interrupted deletion can
    // be repeated.
    await this.#deleteEach(groupId, topics, (key) => persister.delete(key))
    await groups.run(groupId, (shard) =>
      shard.share.changeTopics(groupId, (known) => known.filter((topic) => !isGone(topic))),
    )
    return new Set(topics.map(({ topicId }) => topicId))
  }

  /** Deletes all state of the group, before the group itself is deleted. */
  async forgetAll(groupId: string): Promise<void> {
    const topics = await this.#options.groups.read(groupId, (shard) => shard.share.topics(groupId))
    await this.forget(groupId, new Set(topics.map(({ topicId }) => topicId)))
  }

  /** Creates the delivery state of the partitions in the share coordinator. */
  async #begin(groupId: string, topics: readonly StartingTopic[]): Promise<void> {
    const states = topics.flatMap(({ startOffset, ...topic }) =>
      [...partitionsIn([topic])].map((partition) => ({ startOffset, ...partition })),
    )
    await eachInChunks(this.#options.clock, states, async ({ startOffset, ...partition }) => {
      const key = { groupId, ...partition }
      const begun = this.#options.persister.initialize(key, FIRST_STATE_EPOCH, startOffset)
      const failure = await failureOf(begun)
      // FENCED_STATE_EPOCH: the state exists, because an administrator has reset the offset.
      if (failure !== undefined && failure.code !== ErrorCode.FENCED_STATE_EPOCH) throw failure
    })
  }

  /**
   * Deletes state with `run`. Throws as soon as another broker is the coordinator: members may have
   * joined there that read the same partitions.
   */
  async #deleteEach(
    groupId: string,
    topics: readonly StatefulTopic[],
    run: (key: SharePartitionKey) => Promise<unknown>,
  ): Promise<void> {
    const { clock, groups } = this.#options
    await eachInChunks(clock, [...partitionsIn(topics)], async (partition) => {
      await groups.read(groupId, nothing)
      await run({ groupId, ...partition })
    })
  }
}

function nothing(): void {}

async function failureOf(work: Promise<void>): Promise<KafkaError | undefined> {
  try {
    await work
    return undefined
  } catch (error) {
    if (error instanceof KafkaError) return error
    throw error
  }
}
