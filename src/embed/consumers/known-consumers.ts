import { getOrMake } from '../../base/get-or-make.ts'
import { keepNewest } from '../../base/keep-newest.ts'
import { NameMap } from '../../base/name-map.ts'
import type { Caller } from '../../broker/api/request-context.ts'
import type { Clock } from '../../env/env.ts'

/** The most groups, client ids, or members of one group that are known. The oldest make room. */
export const MAX_KNOWN = 1_000
/** The most partitions that are known of one group or client id. */
export const MAX_PARTITIONS = 10_000
/** How long a consumer may take from the end of a fetch to its next request. */
const NEXT_FETCH_MS = 2_000

/** What the consumers with one client id have done. Fetch and ListOffsets name no group. */
export class KnownClient {
  /** How long the latest fetch could wait. kafkajs sends no heartbeat meanwhile. */
  fetchWaitMs = 0
  fetchedAtMs = Number.NEGATIVE_INFINITY
  /** The shortest session timeout with which one of them has joined. */
  sessionTimeoutMs = Number.POSITIVE_INFINITY
  /** For each partition from which records were fetched, its high watermark at that time. */
  readonly fetchedTo = new Map<string, number>()
}

export interface AssignedPartition {
  readonly topic: string
  /**
   * The ListOffsets requests that the member must still send to have its position. Undefined until
   * it has asked for its committed offset.
   */
  lookUps: number | undefined
}

/** A consumer, which stays known when the coordinator has removed it, since it will join again. */
export interface KnownMember {
  readonly client: KnownClient
  readonly isKafkajs: boolean
  memberId: string
  /** The connection to the coordinator. Undefined if a restore has closed it. */
  caller: Caller | undefined
  /** A member is refused once it has been told that the coordinator does not know it. */
  state: 'joining' | 'assigned' | 'refused'
  /** When a member that is alive has sent its next request at the latest. */
  dueMs: number
  /** When the member last came nearer to its positions. */
  steppedAtMs: number
  /** True if it keeps its positions through a rebalance. */
  isCooperative: boolean
  topics: readonly string[]
  /** By `partitionName`, like all maps of partitions here. */
  assigned: Map<string, AssignedPartition>
}

export class KnownGroup {
  readonly groupId: string
  readonly members = new Set<KnownMember>()
  /** The end of each partition at which the group started, for lack of a committed offset. */
  readonly startedAt = new Map<string, number>()
  readonly committed = new Map<string, number>()
  /** Topics to which the test has written although the group was not ready for them. */
  readonly unreadyTopics = new Set<string>()
  type: 'classic' | 'consumer' | 'share' = 'classic'
  /** Since when the calls of the test have waited for the group's next assignment. */
  awaitedSinceMs: number | undefined

  constructor(groupId: string) {
    this.groupId = groupId
  }

  find(isWanted: (member: KnownMember) => boolean): KnownMember | undefined {
    for (const member of this.members) if (isWanted(member)) return member
    return undefined
  }
}

/** What the requests of clients have shown of their consumers. */
export class KnownConsumers {
  /** The machine's clock, which clients follow too. */
  readonly clock: Clock
  readonly groups = new NameMap<KnownGroup>()
  readonly clients = new NameMap<KnownClient>()
  /** Until when a consumer may be about to join, by the group or client id that suggests it. */
  readonly expected = new NameMap<number>()
  /** The topics that librdkafka has asked for in vain, each with the connection that asked. */
  readonly missedTopics = new NameMap<Caller>()
  /** The connections that have looked for the coordinator of a group. */
  readonly ofConsumers = new WeakSet<Caller>()

  constructor(clock: Clock) {
    this.clock = clock
  }

  groupOf(groupId: string): KnownGroup {
    return newest(this.groups, groupId, () => new KnownGroup(groupId))
  }

  clientOf(clientId: string | null): KnownClient {
    return newest(this.clients, clientId ?? '', () => new KnownClient())
  }

  expect(name: string, withinMs: number): void {
    this.expected.set(name, this.clock.monotonicMs() + withinMs)
    keepNewest(this.expected, MAX_KNOWN)
  }

  /** Returns the members that are connected, and have not missed a heartbeat. */
  liveMembersOf({ members }: KnownGroup): KnownMember[] {
    const nowMs = this.clock.monotonicMs()
    return [...members].filter(
      ({ caller, dueMs, client }) => !caller?.closed && nowMs < dueMs + client.fetchWaitMs,
    )
  }

  /** Must precede the closing of all connections, which then says nothing about the members. */
  expectReconnects(): void {
    for (const group of this.groups.values()) {
      for (const member of group.members) if (!member.caller?.closed) member.caller = undefined
    }
  }

  /** Forgets all offsets, and the groups that nobody will join again. */
  reset(): void {
    const nowMs = this.clock.monotonicMs()
    for (const client of this.clients.values()) client.fetchedTo.clear()
    for (const group of this.groups.values()) {
      for (const each of [group.startedAt, group.committed, group.unreadyTopics]) each.clear()
      group.awaitedSinceMs = undefined
      // Under a fixed date kafkajs sends no heartbeats, but an error of its fetch makes it rejoin.
      for (const member of group.members) {
        const { fetchedAtMs, fetchWaitMs } = member.client
        const isFetching = nowMs < fetchedAtMs + fetchWaitMs + NEXT_FETCH_MS
        if (isFetching) member.dueMs = Math.max(member.dueMs, nowMs + NEXT_FETCH_MS)
      }
      if (!group.find(({ caller }) => !caller?.closed)) this.groups.delete(group.groupId)
    }
  }
}

export function partitionName(topic: string, partition: number): string {
  return `${topic}-${partition}`
}

/** Returns an entry, and makes it the last one to be forgotten. */
function newest<Value>(entries: NameMap<Value>, name: string, make: () => Value): Value {
  const value = getOrMake(entries, name, make)
  entries.delete(name)
  entries.set(name, value)
  keepNewest(entries, MAX_KNOWN)
  return value
}
