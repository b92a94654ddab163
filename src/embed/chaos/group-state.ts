import type { Caller, RequestContext } from '../../broker/api/request-context.ts'
import { type Client, clientOf } from './clients.ts'
import type { Disturber } from './disturber.ts'

/** For how long after an event a group may still be looking for its offsets. */
const RESUMING_MS = 30_000
const ASKING_MS = 1_000

/** Where a group is in a partition. */
export class Position {
  /** The id that the topic had when the partition was last assigned. */
  topicId: string | undefined
  /** The committed offset, or undefined if there is none. */
  committed: number | undefined
  /** The offset from which a member began to read. */
  start: number | undefined
  /** The offset that was last asked for. */
  fetchOffset = -1
  /**
   * The connection that asked for it. Its later fetches in a session need not name the partition.
   * After a member's leave, there is none until its successor fetches.
   */
  fetcher: Caller | undefined
  /** The time until which the partition's next reader resumes after an event. */
  resumesUntilMs = -Infinity
  /** True from an assignment of the partition until the group's offset in it is asked for. */
  isNewlyAssigned = false
  /** The offset after the last batch that was sent, or -1. */
  sentEnd = -1
  /** The same without markers and aborted records. */
  recordsEnd = -1
  /** The records from the first of these offsets to the second count as repeated if they are sent. */
  repeatsFrom = 0
  repeatsUpTo = 0
  /** How many records were sent again, and have not been committed since. */
  uncommittedRepeats = 0

  /** Forgets the reader that has left, so that no event decides where its successor starts. */
  forgetReader(): void {
    this.start = undefined
    this.fetcher = undefined
    this.resumesUntilMs = -Infinity
  }
}

/**
 * What chaos knows of a group. A consumer with `auto.offset.reset=latest` skips records if it loses
 * a partition before its first commit there. In production that time is short, and in a test it is
 * all the time, so the rejoin that an event has caused resumes where the group began.
 */
export class GroupState {
  readonly rebalances
  readonly losses
  readonly moves
  readonly members = new Map<string, Member>()
  /** Counts the joins and leaves that the coordinator has been asked for. */
  changes = 0
  /** How the group has stored its progress, if it has. One transaction outweighs other commits. */
  commitsBy: 'OffsetCommit' | 'TxnOffsetCommit' | undefined
  /** When a member was first sent records. */
  firstSentMs: number | undefined
  /** The time of the last eviction that chaos has caused. */
  rebalancedMs = -Infinity
  /** True if a member has got records since the last commit or heartbeat. */
  hasNews = false
  /** The time until which the members get no more records, unless an eviction comes first. */
  stallsUntilMs: number | undefined
  /** The offsets of the last commit whose response was lost, as text. */
  lostCommit: string | undefined
  /** Members whose connection chaos has closed, and who must not leave for that. */
  readonly disconnected = new Set<string>()
  /** The positions in the partitions that have been assigned, by names such as `orders-0`. */
  readonly positions = new Map<string, Position>()
  readonly #disturber: Disturber

  constructor(disturber: Disturber) {
    this.#disturber = disturber
    this.rebalances = disturber.schedule('rebalance')
    this.losses = disturber.schedule('lost-commit-response')
    this.moves = disturber.schedule('coordinator-move')
  }

  at(partition: string): Position {
    return this.positions.getOrInsertComputed(partition, () => new Position())
  }

  /** Reports whether it is known where the group would resume in these partitions. */
  canResume(partitions: Iterable<string> = this.#assigned()): boolean {
    return [...partitions].every(
      (name) => (this.at(name).committed ?? this.at(name).start) !== undefined,
    )
  }

  #assigned(): string[] {
    return [...this.members.values()].flatMap(({ assigned }) => [...assigned])
  }

  /** Notes that an event makes the group look for its offsets in these partitions. */
  resume(partitions: Iterable<string> = this.#assigned()): void {
    const untilMs = this.#disturber.clock.monotonicMs() + RESUMING_MS
    for (const name of partitions) this.at(name).resumesUntilMs = untilMs
  }

  /** Notes that the partition's reader has asked for its offset. It may do so twice at once. */
  noteResumed(position: Position): void {
    const untilMs = this.#disturber.clock.monotonicMs() + ASKING_MS
    position.resumesUntilMs = Math.min(position.resumesUntilMs, untilMs)
    position.isNewlyAssigned = false
  }

  isResuming({ resumesUntilMs }: Position): boolean {
    return this.#disturber.clock.monotonicMs() < resumesUntilMs
  }

  /** Reports whether a commit of this offset would be a step forward. */
  isProgress(partition: string, offset: number): boolean {
    const position = this.positions.get(partition)
    return offset > (position?.committed ?? position?.start ?? 0)
  }
}

/**
 * How a member hands over partitions: all at each rebalance, only those that move, or by the
 * heartbeats of KIP-848. Kafka Streams and Connect have a way of their own.
 */
export type Protocol = 'eager' | 'cooperative' | 'consumer' | 'own'

/** Tells the protocol of a classic member from the name of its assignor. */
export function protocolOf(type: string, assignor: string | null | undefined): Protocol {
  if (type !== 'consumer' || assignor === 'stream') return 'own'
  return assignor?.includes('cooperative') ? 'cooperative' : 'eager'
}

/** A member of a group that has been given an assignment. */
export class Member {
  readonly groupId: string
  readonly group: GroupState
  readonly id: string
  readonly clientId: string | null
  readonly client: Client
  protocol: Protocol = 'eager'
  /** The connection over which it last spoke to its coordinator. */
  caller: Caller
  /** Its partitions, as the coordinator has them. */
  assigned: ReadonlySet<string> = new Set()
  /** When it last received an assignment. */
  assignedMs = -Infinity
  /** When it last fetched over each of its connections. */
  readonly fetchedMs = new WeakMap<Caller, number>()
  isAimedAt = false
  /** True once chaos has removed it from its group. */
  isEvicted = false
  /** True if its next fetch must fail, which makes kafkajs rejoin. */
  failsNextFetch = false
  /** The connection that fetches each partition. */
  readonly fetchers = new Map<string, Caller>()
  /** The connections that have been sent records, and have not fetched again. */
  readonly busy = new Set<Caller>()

  constructor(context: RequestContext, groupId: string, group: GroupState, id: string) {
    this.groupId = groupId
    this.group = group
    this.id = id
    this.clientId = context.clientId
    this.client = clientOf(context)
    this.caller = context.caller
  }

  /** True if it has asked for more after all records that it was sent. */
  get isIdle(): boolean {
    return [...this.busy].every(({ closed }) => closed)
  }
}
