import { KafkaError } from '#protocol'
import type { TopicConfig } from '../../../config/topic-config.ts'
import type { Clock } from '../../../env/env.ts'
import type { Partition } from '../partition.ts'
import { UnreadBytes } from './unread-bytes.ts'

/** Where a group is in a partition. */
export interface GroupPosition {
  /** The group's committed offset, or -1 if it has none. */
  readonly offset: number
  readonly hasMembers: boolean
}

/** Looks up a group's committed offset. Resolves to undefined if the coordinator cannot tell. */
export type FindPosition = (
  groupId: string,
  topicId: string,
  partition: number,
) => Promise<GroupPosition | undefined>

export interface GroupBacklog {
  readonly groupId: string
  /**
   * The group's position. If it or `bytes` is unknown (undefined), the group delays no producer.
   */
  readonly position: GroupPosition | undefined
  readonly bytes: number | undefined
}

/** How long a group's last position counts while its coordinator moves or loads. */
const LAST_KNOWN_MS = 3_000

export function limitsBacklog(config: TopicConfig): boolean {
  return config['ottla.backlog.groups'].length > 0 && config['ottla.backlog.max.bytes'] >= 0
}

/** The backlogs of a partition's groups as they were last measured, under one config and leader. */
export class PartitionBacklog {
  readonly partition: Partition
  readonly config: TopicConfig
  readonly maxBytes: number
  /** The backlog of each group, or undefined before the first measurement. */
  groups: readonly GroupBacklog[] | undefined
  /** The groups whose backlog is over the limit, and that therefore hold the producers. */
  holders: readonly GroupBacklog[] = []
  readonly #leaderEpoch: number
  readonly #clock: Clock
  readonly #unread = new Map<string, UnreadBytes>()
  readonly #unstable: UnreadBytes
  /** The time since which each group's coordinator has not told its position, by group id. */
  readonly #unknownSinceMs = new Map<string, number>()
  /** The value of the partition's `acceptedBytes` up to which no group can be over the limit. */
  #safeUpTo = -1
  /**
   * The first offset of a transaction open at the last measurement. No backlog grows until it ends.
   */
  #openFrom: number | undefined

  constructor(partition: Partition, clock: Clock) {
    this.partition = partition
    this.config = partition.config
    this.maxBytes = this.config['ottla.backlog.max.bytes']
    this.#leaderEpoch = partition.leaderEpoch
    this.#clock = clock
    this.#unstable = new UnreadBytes(partition, clock)
  }

  get isCurrent(): boolean {
    const { config, leaderEpoch, isLeader } = this.partition
    return isLeader && config === this.config && leaderEpoch === this.#leaderEpoch
  }

  /** True if a group would be over the limit, had it read nothing since the last measurement. */
  get mayBeOver(): boolean {
    const { partition } = this
    return partition.acceptedBytes > this.#safeUpTo && partition.lastStableOffset !== this.#openFrom
  }

  /** Marks all backlogs as unknown, after a measurement has failed or taken too long. */
  forget(): void {
    this.groups = this.#groupIds.map((groupId) => ({
      groupId,
      position: undefined,
      bytes: undefined,
    }))
    this.holders = []
    this.#safeUpTo = Number.POSITIVE_INFINITY
  }

  async measure(findPosition: FindPosition): Promise<void> {
    const { partition, maxBytes } = this
    const groupIds = this.#groupIds
    const positions = await Promise.all(
      groupIds.map((groupId) => findPosition(groupId, partition.topicId, partition.index)),
    )
    const { lastStableOffset: stable, highWatermark } = partition
    // A transaction that is larger than the limit could never end if it counted while it is open.
    const isOpen = stable < highWatermark
    const open = isOpen ? await this.#bytesFrom(this.#unstable, stable) : undefined
    const groups: GroupBacklog[] = []
    let largest = Number.NEGATIVE_INFINITY
    for (const [at, groupId] of groupIds.entries()) {
      const position = this.#orLastKnown(at, groupId, positions[at])
      const unread = this.#unread.getOrInsertComputed(
        groupId,
        () => new UnreadBytes(partition, this.#clock),
      )
      const next = position && (await unread.nextReadable(position.offset, stable))
      const from = next === undefined ? undefined : await this.#bytesFrom(unread, next)
      const end = isOpen ? open : -partition.acceptedBytes
      const isKnown = from !== undefined && end !== undefined
      if (isKnown) largest = Math.max(largest, from)
      const bytes = isKnown ? (isOpen && next === stable ? 0 : Math.max(0, from - end)) : undefined
      groups.push({ groupId, position, bytes })
    }
    this.groups = groups
    this.holders = groups.filter(({ bytes = 0 }) => bytes > maxBytes)
    this.#safeUpTo = maxBytes - largest
    this.#openFrom = isOpen ? stable : undefined
  }

  #orLastKnown(at: number, groupId: string, position: GroupPosition | undefined) {
    if (position !== undefined) {
      this.#unknownSinceMs.delete(groupId)
      return position
    }
    const nowMs = this.#clock.monotonicMs()
    const sinceMs = this.#unknownSinceMs.getOrInsertComputed(groupId, () => nowMs)
    return nowMs - sinceMs < LAST_KNOWN_MS ? this.groups?.[at]?.position : undefined
  }

  get #groupIds(): readonly string[] {
    return [...new Set(this.config['ottla.backlog.groups'])]
  }

  async #bytesFrom(unread: UnreadBytes, offset: number): Promise<number | undefined> {
    try {
      return this.isCurrent ? await unread.bytesBeforeAccepted(offset) : undefined
    } catch (error) {
      if (error instanceof KafkaError) return undefined
      throw error
    }
  }
}
