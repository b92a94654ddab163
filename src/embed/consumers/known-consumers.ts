import { ErrorCode } from '#protocol'
import { getOrMake } from '../../base/get-or-make.ts'
import { keepNewest } from '../../base/keep-newest.ts'
import { NameMap } from '../../base/name-map.ts'
import type { Caller } from '../../broker/api/request-context.ts'
import type { Clock } from '../../env/env.ts'
import { haveFetched, IDLE_GAP_MS, NEXT_REQUEST_MS } from './verdicts.ts'

/** The most known groups, client ids, connections, or members of a group. The oldest make room. */
export const MAX_KNOWN = 1_000
/** The most partitions that are known of one group or client id. */
export const MAX_PARTITIONS = 10_000

/** What the consumers with one client id have done. Fetch and ListOffsets name no group. */
export class KnownClient {
  readonly id: string
  /** How long the latest fetch could wait. kafkajs sends no heartbeat meanwhile. */
  fetchWaitMs = 0
  fetchedAtMs = Number.NEGATIVE_INFINITY
  /** When one of them has last left its group. */
  leftAtMs = Number.NEGATIVE_INFINITY
  /** The shortest session timeout with which one of them has joined. */
  sessionTimeoutMs = Number.POSITIVE_INFINITY
  /** For each partition from which records were fetched, its high watermark at that time. */
  readonly fetchedTo = new Map<string, number>()

  constructor(id: string) {
    this.id = id
  }
}

/** A connection that fetches. */
export interface KnownFetcher {
  readonly caller: Caller
  readonly clientId: string
  readonly brokerId: number
  /** True for one of Ottla's services, such as a continuous query. */
  readonly isService: boolean
  readonly positions: Map<string, FetchPosition>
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
  firstOffset: number | undefined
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
  awaitedSinceMs: number | undefined
}

/** A connection without a group that asks for the ends of partitions, as the driver of Spark does. */
export interface KnownPoller {
  readonly clientId: string
  /** The first end that it was told. `isReader` is set when a test has waited for it. */
  readonly partitions: Map<string, { firstEnd: number; isRepeated: boolean; isReader: boolean }>
}

export interface AssignedPartition {
  readonly topic: string
  readonly assignedAtMs: number
  hasFetched: boolean
  /**
   * The ListOffsets requests that the member must still send to have its position. Undefined until
   * it has asked for its committed offset.
   */
  lookUps: number | undefined
}

/** A consumer, which stays known when the coordinator has removed it, since it will join again. */
export interface KnownMember {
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

export class KnownGroup {
  readonly groupId: string
  readonly members = new Set<KnownMember>()
  /** The end of each partition at which the group started, for lack of a committed offset. */
  readonly startedAt = new Map<string, number>()
  /** The partitions of `startedAt` whose records are from the test or a client, not from a seed. */
  readonly skipsWrites = new Set<string>()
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

export type TopicFilter = (topic: string) => boolean
const ALL_TOPICS: TopicFilter = () => true

interface Sender {
  readonly caller: Caller
  readonly clientId: string | null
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
  readonly missedTopics = new NameMap<Sender>()
  /** Who has last looked for the coordinator of each group. */
  readonly lookups = new NameMap<Sender>()
  /** The connections that have looked for the coordinator of a group, or joined one. */
  readonly ofConsumers = new WeakSet<Caller>()
  readonly fetchers = new Map<Caller, KnownFetcher>()
  readonly pollers = new Map<Caller, KnownPoller>()
  /** The latest write to each topic. One of `produce` has no client id. */
  readonly writes = new Map<
    string,
    { readonly clientId: string | undefined; readonly atMs: number }
  >()
  /** The warnings about the last reset, for the error of a wait. */
  readonly harmsOfReset = new Set<string>()
  /** When any consumer last got new records. */
  deliveredAtMs = Number.NEGATIVE_INFINITY
  /** When a consumer last got records of each topic, committed them, or seemed to end a handler. */
  readonly workedAtMs = new Map<string, number>()

  constructor(clock: Clock) {
    this.clock = clock
  }

  groupOf(groupId: string): KnownGroup {
    return newest(this.groups, groupId, () => new KnownGroup(groupId))
  }

  clientOf(clientId: string | null): KnownClient {
    return newest(this.clients, clientId ?? '', () => new KnownClient(clientId ?? ''))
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

  /** Returns the members of all groups that have this client id, and may still run. */
  membersWith(clientId: string, ignore?: readonly string[]): KnownMember[] {
    const nowMs = this.clock.monotonicMs()
    return [...this.groups.values()]
      .flatMap(({ groupId, members }) => (isIgnored(groupId, ignore) ? [] : [...members]))
      .filter(
        ({ client, caller, dueMs }) => client.id === clientId && (!caller?.closed || nowMs < dueMs),
      )
  }

  /** The positions of the clients that are connected, without those of Ottla's services. */
  get positions(): FetchPosition[] {
    return [...this.fetchers.values()].flatMap(({ caller, isService, positions }) =>
      caller.closed || isService ? [] : [...positions.values()],
    )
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
    const others = this.membersWith(client.id).filter((it) => it !== member && !it.caller?.closed)
    partition.hasFetched = haveFetched({
      leftAtMs: client.leftAtMs,
      assignedAtMs: [member, ...others].flatMap((it) => it.assigned.get(name)?.assignedAtMs ?? []),
      fetchedAtMs: this.positionsOfMembers(client.id, name).map((it) => it.askedAtMs),
    })
    return partition.hasFetched
  }

  /** Returns the clients that have asked for the end of a partition more than once. */
  pollersOf(name: string) {
    return [...this.pollers].flatMap(([{ closed }, { clientId, partitions }]) => {
      const seen = partitions.get(name)
      return !closed && seen?.isRepeated ? { clientId, seen } : []
    })
  }

  /** Returns how long ago the last fetch at this position has ended, or 0 while it fetches. */
  silentMs({ fetcher, isAsked, askedAtMs }: FetchPosition): number {
    if (isAsked && fetcher.openFetches > 0) return 0
    const silentMs = this.clock.monotonicMs() - (isAsked ? fetcher.answeredAtMs : askedAtMs)
    return isAsked && silentMs < IDLE_GAP_MS ? 0 : silentMs
  }

  /** Reports whether a fetch waits at this position, or has only just ended. */
  isReading(position: FetchPosition): boolean {
    const { fetcher, isAsked, errorCode } = position
    if (!isAsked || errorCode !== ErrorCode.NONE || fetcher.caller.closed) return false
    return this.silentMs(position) === 0
  }

  /** Reports whether the last fetch is so recent that the client may be about to send another. */
  mayFetchAgain(position: FetchPosition): boolean {
    return this.silentMs(position) < NEXT_REQUEST_MS
  }

  forgetClosedFetchers(): void {
    const limitMs = this.clock.monotonicMs() - NEXT_REQUEST_MS
    for (const { caller, answeredAtMs } of this.fetchers.values()) {
      if (caller.closed && answeredAtMs < limitMs) this.fetchers.delete(caller)
    }
  }

  noteWrite(topic: string, clientId?: string): void {
    this.writes.delete(topic)
    keepNewest(this.writes.set(topic, { clientId, atMs: this.clock.monotonicMs() }), MAX_PARTITIONS)
  }

  noteWork(topic: string): void {
    this.workedAtMs.delete(topic)
    keepNewest(this.workedAtMs.set(topic, this.clock.monotonicMs()), MAX_PARTITIONS)
  }

  /** Forgets the work on the topics that `clearRecords` has waited for, and the removed records. */
  noteCleared(isFinished: TopicFilter, isRemoved: TopicFilter): void {
    const forget = (names: Map<string, unknown> | Set<string>, isMeant: TopicFilter) => {
      for (const name of names.keys()) if (isMeant(topicIn(name))) names.delete(name)
    }
    for (const topic of this.writes.keys()) if (isFinished(topic)) this.writes.delete(topic)
    for (const { positions } of this.fetchers.values()) {
      for (const position of positions.values()) position.hasWorked &&= !isFinished(position.topic)
    }
    for (const { fetchedTo } of this.clients.values()) forget(fetchedTo, isFinished)
    for (const { startedAt, skipsWrites } of this.groups.values()) {
      forget(skipsWrites, isFinished)
      forget(startedAt, isRemoved)
    }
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
    this.noteCleared(ALL_TOPICS, ALL_TOPICS)
    this.pollers.clear()
    this.harmsOfReset.clear()
    for (const group of this.groups.values()) {
      for (const each of [group.committed, group.unreadyTopics]) each.clear()
      group.awaitedSinceMs = undefined
      // Under a fixed date kafkajs sends no heartbeats, but an error of its fetch makes it rejoin.
      for (const member of group.members) {
        const { fetchedAtMs, fetchWaitMs } = member.client
        const isFetching = nowMs < fetchedAtMs + fetchWaitMs + NEXT_REQUEST_MS
        if (isFetching) member.dueMs = Math.max(member.dueMs, nowMs + NEXT_REQUEST_MS)
      }
      if (!group.find(({ caller }) => !caller?.closed)) this.groups.delete(group.groupId)
    }
  }
}

export function partitionName(topic: string, partition: number): string {
  return `${topic}-${partition}`
}

/** Returns the topic in a result of `partitionName`. */
export function topicIn(name: string): string {
  return name.slice(0, name.lastIndexOf('-'))
}

/** Reports whether the option `ignore` has a group or client id. It may end a prefix with `*`. */
export function isIgnored(name: string, ignore: readonly string[] = []): boolean {
  return ignore.some((it) => (it.endsWith('*') ? name.startsWith(it.slice(0, -1)) : name === it))
}

/** Returns an entry, and makes it the last one to be forgotten. */
function newest<Value>(entries: NameMap<Value>, name: string, make: () => Value): Value {
  const value = getOrMake(entries, name, make)
  entries.delete(name)
  entries.set(name, value)
  keepNewest(entries, MAX_KNOWN)
  return value
}
