import { ErrorCode } from '#protocol'
import { keepNewest } from '../../base/keep-newest.ts'
import { NewestMap } from '../../base/newest-map.ts'
import { topicIn } from '../../base/partition-key.ts'
import type { Caller, RequestContext } from '../../broker/api/request-context.ts'
import { claimsToBeService } from '../../broker/api/services-of-nodes.ts'
import type { Clock } from '../../env/env.ts'
import { haveFetched, IDLE_GAP_MS, NEXT_REQUEST_MS } from './verdicts.ts'

/** The most known groups, client ids, connections, or members of a group. The oldest make room. */
export const MAX_KNOWN = 1_000
/** The most partitions that are known of one group or client id. */
export const MAX_PARTITIONS = 10_000

/** What the consumers with one client id have done. Fetch and ListOffsets name no group. */
export class KnownClient {
  readonly id: string
  /** The latest fetch, and how long it could wait. kafkajs sends no heartbeat meanwhile. */
  lastFetch = { atMs: Number.NEGATIVE_INFINITY, waitMs: 0 }
  /** When one of them has last left its group. */
  leftAtMs = Number.NEGATIVE_INFINITY
  /** The shortest session timeout with which one of them has joined. */
  sessionTimeoutMs = Number.POSITIVE_INFINITY
  /** For each partition from which records were fetched, its high watermark at that time. */
  readonly fetchedTo = new NewestMap<number>(MAX_PARTITIONS)

  constructor(id: string) {
    this.id = id
  }
}

/** A connection that fetches, or asks for the ends of partitions as the driver of Spark does. */
export interface KnownFetcher {
  readonly caller: Caller
  readonly clientId: string
  readonly brokerId: number
  /** True for one of Ottla's services, such as a continuous query. */
  readonly isService: boolean
  readonly positions: NewestMap<FetchPosition>
  /** The first end that it was told. `isReader` is set when a test has waited for it. */
  readonly ends: NewestMap<{ firstEnd: number; isRepeated: boolean; isReader?: boolean }>
  openFetches: number
  answeredAtMs: number
  /** True from a response with records until the first pause between two fetches has ended. */
  mayPauseForHandler: boolean
}

/** Where a connection has last fetched in a partition. */
export interface FetchPosition {
  readonly fetcher: KnownFetcher
  readonly name: string
  readonly topic: string
  readonly topicId: string
  readonly index: number
  readonly isOfGroup: boolean
  offset: number
  firstOffset?: number
  errorCode: number
  /** False if the latest fetch has left the partition out. */
  isAsked: boolean
  askedAtMs: number
  /** True if the client was sent the records at `offset`. */
  hasGotRecords: boolean
  gotAtMs: number
  /** True if it has got records since the topic was last cleared. */
  hasWorked: boolean
  /** Since when the calls of the test have waited for a fetch at a valid offset. */
  awaitedSinceMs?: number | undefined
}

export interface AssignedPartition {
  readonly assignedAtMs: number
  hasFetched?: boolean
  /**
   * The ListOffsets requests that the member must still send to have its position. Undefined until
   * it has asked for its committed offset.
   */
  lookUps?: number
}

/** A consumer, which stays known when the coordinator has removed it, since it will join again. */
export interface KnownMember {
  readonly group: KnownGroup
  readonly client: KnownClient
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
  /** The requests that its library sends only when the handler has ended, if there are any. */
  showsEndBy: 'commit' | 'commit and fetch' | undefined
  topics: readonly string[]
  /** By `partitionName`, like all maps of partitions here. */
  assigned: Map<string, AssignedPartition>
}

/** The records of a partition that a group has got since the partition was last cleared. */
export interface Delivery {
  readonly topicId: string
  readonly clientId: string
  readonly firstOffset: number
  readonly endOffset: number
  /** True if its library fetches again only when the handler has ended. */
  readonly fetchesAfterHandler: boolean
  /** Where the last of them were fetched. A share group has no position. */
  readonly position?: FetchPosition
}

export class KnownGroup {
  readonly groupId: string
  readonly members = new Set<KnownMember>()
  /** The end of each partition at which the group started, for lack of a committed offset. */
  readonly startedAt = new NewestMap<number>(MAX_PARTITIONS)
  /** The part of `startedAt` behind records that are from the test or a client, not from a seed. */
  readonly skipsWrites = new NewestMap<number>(MAX_PARTITIONS)
  readonly committed = new NewestMap<number>(MAX_PARTITIONS)
  readonly delivered = new NewestMap<Delivery>(MAX_PARTITIONS)
  /** Topics to which the test has written although the group was not ready for them. */
  readonly unreadyTopics = new Set<string>()
  type: 'classic' | 'consumer' | 'share' | 'streams' = 'classic'
  /** True for an application of Kafka Streams, with either protocol. */
  isOfKafkaStreams = false
  /** Since when the calls of the test have waited for the group's next assignment. */
  awaitedSinceMs: number | undefined

  constructor(groupId: string) {
    this.groupId = groupId
  }

  find(isWanted: (member: KnownMember) => boolean): KnownMember | undefined {
    return [...this.members].find(isWanted)
  }

  noteDelivery(name: string, delivery: Delivery): void {
    const before = this.delivered.get(name)
    const { firstOffset } = before?.topicId === delivery.topicId ? before : delivery
    this.delivered.set(name, { ...delivery, firstOffset })
  }
}

export type TopicFilter = (topic: string) => boolean
type Sender = Pick<RequestContext, 'caller' | 'clientId'>

/** What the requests of clients have shown of their consumers. */
export class KnownConsumers {
  /** The machine's clock, which clients follow too. */
  readonly clock: Clock
  readonly groups = new NewestMap<KnownGroup>(MAX_KNOWN)
  readonly clients = new NewestMap<KnownClient>(MAX_KNOWN)
  /** Until when a consumer may be about to join, by the group or client id that suggests it. */
  readonly expected = new NewestMap<number>(MAX_KNOWN)
  /** The topics that librdkafka has asked for in vain, each with the connection that asked. */
  readonly missedTopics = new NewestMap<Sender>(MAX_KNOWN)
  /** Who has last looked for the coordinator of each group. */
  readonly lookups = new NewestMap<Sender>(MAX_KNOWN)
  /** The connections that have looked for the coordinator of a group, or joined one. */
  readonly ofConsumers = new WeakSet<Caller>()
  readonly fetchers = new Map<Caller, KnownFetcher>()
  /** The latest write to each topic. One of `produce` has no client id. */
  readonly writes = new NewestMap<{ clientId?: string; atMs: number }>(MAX_PARTITIONS)
  /** The topics of which nobody has got a record since the test has last written to them. */
  readonly unread = new NewestMap<true>(MAX_PARTITIONS)
  /** The warnings about the last reset, for the error of a wait. */
  readonly harmsOfReset = new Set<string>()
  /** When a consumer last got records of each topic, committed them, or seemed to end a handler. */
  readonly workedAtMs = new NewestMap<number>(MAX_PARTITIONS)

  constructor(clock: Clock) {
    this.clock = clock
  }

  get nowMs(): number {
    return this.clock.monotonicMs()
  }

  get members(): KnownMember[] {
    return [...this.groups.values()].flatMap(({ members }) => [...members])
  }

  fetcherOf({ caller, clientId, broker }: RequestContext): KnownFetcher {
    const fetcher = this.fetchers.get(caller) ?? {
      caller,
      clientId: clientId ?? '',
      brokerId: broker.brokerId,
      isService: claimsToBeService(caller),
      positions: new NewestMap(MAX_PARTITIONS),
      ends: new NewestMap(MAX_PARTITIONS),
      openFetches: 0,
      answeredAtMs: Number.NEGATIVE_INFINITY,
      mayPauseForHandler: false,
    }
    for (const it of this.fetchers.delete(caller) ? [] : this.fetchers.values()) {
      const isGone = it.caller.closed && it.answeredAtMs < this.nowMs - NEXT_REQUEST_MS
      if (isGone) this.fetchers.delete(it.caller)
    }
    keepNewest(this.fetchers.set(caller, fetcher), MAX_KNOWN)
    return fetcher
  }

  /**
   * librdkafka may ask for a topic on its connection to the coordinator, and joins no group while
   * it has no topic. Only the client id then shows that the connection is a consumer's.
   */
  isConsumer({ caller, clientId }: Sender): boolean {
    const isWaiting = ([groupId, sender]: [string, Sender]) =>
      sender.clientId === clientId &&
      !sender.caller.closed &&
      !this.groups.get(groupId)?.members.size
    return this.ofConsumers.has(caller) || [...this.lookups].some(isWaiting)
  }

  /** Returns the members that are connected, and have not missed a heartbeat. */
  liveMembersOf({ members }: KnownGroup): KnownMember[] {
    return [...members].filter(
      ({ caller, dueMs, client }) =>
        !caller?.closed && this.nowMs < dueMs + client.lastFetch.waitMs,
    )
  }

  /** A member that has lost its connection may be back by its next heartbeat. */
  mayRun({ caller, dueMs }: KnownMember): boolean {
    return !caller?.closed || this.nowMs < dueMs
  }

  /** Returns the connected members that may have sent a request of this client id, oldest first. */
  membersWith(clientId: string): KnownMember[] {
    return this.members.filter((it) => it.client.id === clientId && !it.caller?.closed)
  }

  get allPositions(): FetchPosition[] {
    return [...this.fetchers.values()].flatMap(({ positions }) => [...positions.values()])
  }

  /** The positions of the clients that are connected, without those of Ottla's services. */
  get positions(): FetchPosition[] {
    return this.allPositions.filter(({ fetcher }) => !fetcher.caller.closed && !fetcher.isService)
  }

  /** Returns the open connections with which the members that have this client id fetch. */
  positionsOfMembers(clientId: string, name: string): FetchPosition[] {
    return [...this.fetchers.values()].flatMap(({ caller, clientId: id, positions }) => {
      const position = id === clientId && !caller.closed ? positions.get(name) : undefined
      return position?.isOfGroup && position.errorCode === ErrorCode.NONE ? position : []
    })
  }

  /** Reports whether a member has fetched its partition at a valid offset since it got it. */
  hasFetched(member: KnownMember, name: string): boolean {
    const { client, assigned } = member
    const partition = assigned.get(name)
    if (partition === undefined || partition.hasFetched) return true
    const others = this.membersWith(client.id).filter((it) => it !== member)
    partition.hasFetched = haveFetched({
      leftAtMs: client.leftAtMs,
      assignedAtMs: [member, ...others].flatMap((it) => it.assigned.get(name)?.assignedAtMs ?? []),
      fetchedAtMs: this.positionsOfMembers(client.id, name).map((it) => it.askedAtMs),
    })
    return partition.hasFetched
  }

  /** Returns the clients that have asked for the end of a partition more than once. */
  pollersOf(name: string) {
    return [...this.fetchers.values()].flatMap(({ caller, clientId, ends }) => {
      const seen = ends.get(name)
      const isPoller = !caller.closed && seen?.isRepeated && !this.#isAdminOfStreams(clientId)
      return isPoller ? { clientId, seen } : []
    })
  }

  /** Kafka Streams asks for the ends of its changelogs when it gets tasks, and reads no further. */
  #isAdminOfStreams(clientId: string): boolean {
    if (!clientId.endsWith('-admin')) return false
    const ofThreads = clientId.replace(/admin$/, 'StreamThread-')
    return this.members.some(
      (it) => it.group.isOfKafkaStreams && it.client.id.startsWith(ofThreads),
    )
  }

  /** Returns how long ago the last fetch at this position has ended, or 0 while it fetches. */
  silentMs({ fetcher, isAsked, askedAtMs }: FetchPosition): number {
    if (isAsked && fetcher.openFetches > 0) return 0
    const silentMs = this.nowMs - (isAsked ? fetcher.answeredAtMs : askedAtMs)
    return isAsked && silentMs < IDLE_GAP_MS ? 0 : silentMs
  }

  /** Reports whether a fetch waits at this position, or has only just ended. */
  isReading(position: FetchPosition): boolean {
    const { fetcher, isAsked, errorCode } = position
    if (!isAsked || errorCode !== ErrorCode.NONE || fetcher.caller.closed) return false
    return this.silentMs(position) === 0
  }

  /** Forgets the work on the topics that `clearRecords` has waited for, and the removed records. */
  noteCleared(isFinished: TopicFilter, isRemoved: TopicFilter): void {
    const forget = (names: NewestMap<unknown>, isMeant: TopicFilter) => {
      for (const name of names.keys()) if (isMeant(topicIn(name))) names.delete(name)
    }
    for (const topic of this.writes.keys()) if (isFinished(topic)) this.writes.delete(topic)
    for (const topic of this.unread.keys()) if (isFinished(topic)) this.unread.delete(topic)
    for (const position of this.allPositions) position.hasWorked &&= !isFinished(position.topic)
    for (const { fetchedTo } of this.clients.values()) forget(fetchedTo, isFinished)
    for (const { startedAt, skipsWrites, delivered } of this.groups.values()) {
      forget(skipsWrites, isFinished)
      forget(startedAt, isRemoved)
      forget(delivered, isRemoved)
    }
  }

  /** Must precede the closing of all connections, which then says nothing about the members. */
  expectReconnects(): void {
    for (const member of this.members) if (!member.caller?.closed) member.caller = undefined
  }

  /** Forgets all offsets, and the groups that nobody will join again. */
  reset(): void {
    const { nowMs } = this
    const all = () => true
    this.noteCleared(all, all)
    this.harmsOfReset.clear()
    for (const { ends } of this.fetchers.values()) ends.clear()
    for (const group of this.groups.values()) {
      for (const each of [group.committed, group.unreadyTopics]) each.clear()
      group.awaitedSinceMs = undefined
      if (!group.find(({ caller }) => !caller?.closed)) this.groups.delete(group.groupId)
    }
    // Under a fixed date kafkajs sends no heartbeats, but an error of its fetch makes it rejoin.
    for (const member of this.members) {
      const { atMs, waitMs } = member.client.lastFetch
      const isFetching = nowMs < atMs + waitMs + NEXT_REQUEST_MS
      if (isFetching) member.dueMs = Math.max(member.dueMs, nowMs + NEXT_REQUEST_MS)
    }
  }
}

/** Reports whether the option `ignore` has a group or client id. It may end a prefix with `*`. */
export function isIgnored(name: string, ignore: readonly string[] = []): boolean {
  return ignore.some((it) => (it.endsWith('*') ? name.startsWith(it.slice(0, -1)) : name === it))
}

export function isIgnoredMember({ group, client }: KnownMember, ignore?: readonly string[]) {
  return isIgnored(group.groupId, ignore) || isIgnored(client.id, ignore)
}
