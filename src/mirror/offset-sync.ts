import { ErrorCode, type MirrorProblem } from '#protocol'
import { inChunks } from '../base/in-chunks.ts'
import { BrokerError, hasCode } from '../client/broker-error.ts'
import {
  type CommittedOffset,
  commitOffsets,
  committedOffsets,
} from '../client/committed-offsets.ts'
import { type GroupListing, listGroups } from '../client/groups.ts'
import type { KafkaClient } from '../client/kafka-client.ts'
import { OffsetTime, offsetsAt } from '../client/offsets.ts'
import { partitionKey, type TopicPartition } from '../client/topic-partition.ts'
import { TimeBudget } from '../env/time-budget.ts'
import type { Cluster } from './cluster.ts'
import { lacksPermission, problemOf, someOf } from './problems.ts'

export interface SyncedGroup {
  readonly groupId: string
  /** The group's committed offsets at the source, for the copied topics. */
  readonly offsets: readonly CommittedOffset[]
  readonly isActiveAtSource: boolean
  readonly isActiveHere: boolean
}

export interface SyncedOffsets {
  readonly groups: readonly SyncedGroup[]
  /** The source's share groups, whose state is not copied. */
  readonly shareGroupIds: readonly string[]
  readonly problems: readonly MirrorProblem[]
}

interface SourceGroup {
  readonly listing: GroupListing
  readonly offsets: readonly CommittedOffset[]
}

const GROUPS_AT_ONCE = 32
/**
 * Offsets here are rechecked at this interval, even if unchanged at the source: they may expire.
 */
const REVIEW_MS = 60_000
/**
 * Unchanged offsets are committed again at this interval. Their retention counts from the last
 * commit, so those of an idle topic could otherwise expire just when the source is lost.
 */
const RENEWAL_MS = 3_600_000

/** Copies the committed offsets of groups, as far as the copies reach. */
export class OffsetSync {
  readonly #cluster: Cluster
  readonly #source: KafkaClient
  readonly #name: string
  /** The offsets of the last round, by group and partition. */
  #synced = new Map<string, ReadonlyMap<string, number>>()
  /** Both are times of the wall clock, by which offsets expire. */
  #reviewedMs = Number.NEGATIVE_INFINITY
  #renewedMs = Number.NEGATIVE_INFINITY

  constructor(cluster: Cluster, source: KafkaClient, name: string) {
    this.#cluster = cluster
    this.#source = source
    this.#name = name
  }

  /** Syncs once. The last round waits for offsets in open transactions, and checks every group. */
  async run(isLast: boolean): Promise<SyncedOffsets> {
    const nowMs = this.#cluster.host.clock.now()
    const renews = Math.abs(nowMs - this.#renewedMs) > RENEWAL_MS
    const reviews = isLast || renews || Math.abs(nowMs - this.#reviewedMs) > REVIEW_MS
    if (reviews) this.#reviewedMs = nowMs
    const failures = new Failures(new TimeBudget(this.#cluster.host.clock))
    const listed = await listGroups(this.#source)
    const shareGroupIds = listed.filter(isShareGroup).map(({ groupId }) => groupId)
    const atSource = await this.#read(listed, isLast, failures)
    if (atSource.length === 0) return { groups: [], shareGroupIds, problems: failures.problems }
    const clamp = await this.#clamping(atSource)
    const here = new Map((await listGroups(this.#cluster.client)).map((one) => [one.groupId, one]))
    const before = this.#synced
    this.#synced = new Map()
    const groups = await failures.each(atSource, async ({ listing, offsets }) => {
      const { groupId } = listing
      const last = before.get(groupId)
      if (last !== undefined) this.#synced.set(groupId, last)
      const own = here.get(groupId)
      const targets = offsets.map(clamp)
      const isSame = targets.every((one) => last?.get(partitionKey(one)) === one.offset)
      const write = () => this.#write(groupId, targets, own, renews)
      const isActiveHere = isActive(own) || ((reviews || !isSame) && !(await write()))
      return { groupId, offsets, isActiveAtSource: isActive(listing), isActiveHere }
    })
    if (renews) this.#renewedMs = nowMs
    return { groups, shareGroupIds, problems: failures.problems }
  }

  /** Keeps the offsets that a mirror has copied from expiring while its source is away. */
  async renewAlone(): Promise<void> {
    const { client, host } = this.#cluster
    const nowMs = host.clock.now()
    if (Math.abs(nowMs - this.#renewedMs) <= RENEWAL_MS) return
    for (const { groupId, protocolType } of await listGroups(client)) {
      if (protocolType !== '') continue
      const offsets = await committedOffsets(client, groupId)
      const due = offsets.filter((one) => this.#isCopied(one) && (one.leaderEpoch ?? -1) < 0)
      await commitOffsets(client, { groupId }, due)
    }
    this.#renewedMs = nowMs
  }

  async #read(
    listed: readonly GroupListing[],
    isLast: boolean,
    failures: Failures,
  ): Promise<SourceGroup[]> {
    const candidates = listed
      .filter((listing) => !isShareGroup(listing))
      .map((listing) => ({ listing }))
    const groups = await failures.each(candidates, async ({ listing }) => {
      const all = await committedOffsets(this.#source, listing.groupId, undefined, {
        requireStable: isLast,
      })
      // The last round includes leaderless partitions, so that an election here loses no offset.
      const offsets = all.filter((one) => this.#isCopied(one) && (isLast || this.#hasLeader(one)))
      return { listing, offsets }
    })
    return groups.filter(({ offsets }) => offsets.length > 0)
  }

  #isCopied({ topic, partition }: TopicPartition): boolean {
    const { mirrored, partitions } = this.#cluster.image.topicsByName.get(topic) ?? {}
    const isCopying = mirrored?.mirrorName === this.#name && mirrored.state === 'copying'
    return isCopying && partitions?.[partition] !== undefined
  }

  #hasLeader({ topic, partition }: TopicPartition): boolean {
    return (this.#cluster.image.topicsByName.get(topic)?.partitions[partition]?.leaderId ?? -1) >= 0
  }

  /** Returns a function that clamps an offset to the copy's range, so that no consumer resets. */
  async #clamping(groups: readonly SourceGroup[]) {
    const budget = new TimeBudget(this.#cluster.host.clock)
    const partitions = new Map<string, TopicPartition>()
    for (const { offsets } of groups) {
      for (const one of offsets) partitions.set(partitionKey(one), one)
      if (budget.isOver(true)) await budget.pause()
    }
    const distinct = [...partitions.values()]
    const starts = await offsetsAt(this.#cluster.client, distinct, OffsetTime.earliest)
    const ends = await offsetsAt(this.#cluster.client, distinct, OffsetTime.latest)
    return (committed: CommittedOffset): CommittedOffset => {
      const key = partitionKey(committed)
      const offset = Math.min(Math.max(committed.offset, starts.get(key) ?? 0), ends.get(key) ?? 0)
      return { ...committed, offset }
    }
  }

  /** Commits the offsets that are due. Resolves to false if the group has gained members here. */
  async #write(
    groupId: string,
    targets: readonly CommittedOffset[],
    own: GroupListing | undefined,
    renews: boolean,
  ): Promise<boolean> {
    const { client } = this.#cluster
    const committed = await committedOffsets(client, groupId)
    const here = new Map(committed.map((one) => [partitionKey(one), one]))
    const last = this.#synced.get(groupId)
    const hasHadMembers = (own?.protocolType ?? '') !== ''
    const due = targets.filter((one) => {
      const key = partitionKey(one)
      const { offset, leaderEpoch = -1 } = here.get(key) ?? {}
      // A mirror commits without an epoch, so an offset with one is a consumer's.
      const isOfConsumer = hasHadMembers || leaderEpoch >= 0
      const isRenewed = renews && offset === one.offset && !isOfConsumer
      const isDue = isRenewed || replaces(one.offset, offset, last?.get(key), isOfConsumer)
      return isDue && this.#isCopied(one)
    })
    try {
      await commitOffsets(client, { groupId }, due)
    } catch (error) {
      if (hasCode(error, ErrorCode.UNKNOWN_MEMBER_ID)) return false
      throw error
    }
    this.#synced.set(groupId, new Map(targets.map((one) => [partitionKey(one), one.offset])))
    return true
  }
}

/**
 * Reports whether the source's offset replaces the one here. One that the mirror has written
 * follows the source, also backwards. One that a consumer here has committed only ever moves
 * forwards, when the group has got further at the source.
 */
export function replaces(
  source: number,
  here: number | undefined,
  lastSynced: number | undefined,
  isOfConsumer: boolean,
): boolean {
  if (here === undefined || here === source) return here === undefined
  if (lastSynced === undefined) return source > here || !isOfConsumer
  return here === lastSynced || (source > here && source !== lastSynced)
}

function isShareGroup({ type }: GroupListing): boolean {
  return type.toLowerCase() === 'share'
}

function isActive(group: GroupListing | undefined): boolean {
  return group !== undefined && !['Empty', 'Dead', ''].includes(group.state)
}

/** Runs work for each consumer group, and collects the failures instead of stopping. */
class Failures {
  readonly #failed: { readonly groupId: string; readonly reason: string }[] = []
  readonly #budget: TimeBudget

  constructor(budget: TimeBudget) {
    this.#budget = budget
  }

  async each<Group extends { readonly listing: GroupListing }, Result>(
    groups: readonly Group[],
    work: (group: Group) => Promise<Result>,
  ): Promise<Result[]> {
    const results: Result[] = []
    const attempt = async (group: Group) => {
      try {
        results.push(await work(group))
      } catch (error) {
        const code = error instanceof BrokerError ? error.code : undefined
        if (code === ErrorCode.GROUP_ID_NOT_FOUND) return
        const isRefused = code === ErrorCode.GROUP_AUTHORIZATION_FAILED
        const reason = isRefused ? lacksPermission('Describe') : problemOf(error)
        this.#failed.push({ groupId: group.listing.groupId, reason })
      }
    }
    for (const some of inChunks(groups, GROUPS_AT_ONCE)) {
      await Promise.all(some.map(attempt))
      // Groups with unchanged offsets await no request, so this loop has to yield by itself.
      if (this.#budget.isOver(true)) await this.#budget.pause()
    }
    return results
  }

  get problems(): MirrorProblem[] {
    return [...Map.groupBy(this.#failed, ({ reason }) => reason)].map(([reason, failed]) => {
      const groupIds = someOf(failed.map(({ groupId }) => groupId).sort())
      return {
        topic: null,
        message: `the offsets of groups (${groupIds}) are not copied: ${reason}`,
      }
    })
  }
}
