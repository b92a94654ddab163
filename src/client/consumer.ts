import { ErrorCode } from '#protocol'
import { hasCode } from './broker-error.ts'
import { commitOffsets, committedOffsets } from './committed-offsets.ts'
import { GroupMember } from './group-member.ts'
import type { KafkaClient } from './kafka-client.ts'
import { Leaders } from './leaders.ts'
import { type IsolationLevel, OffsetTime } from './offsets.ts'
import { knownOffsets } from './partial-reads.ts'
import { Reader, type ReaderOptions } from './reader.ts'
import type { ReceivedRecord } from './received-records.ts'
import { type Start, startingPoints } from './starting-points.ts'
import { type Position, partitionKey, type TopicPartition } from './topic-partition.ts'
import { listTopics } from './topics.ts'

export interface ConsumerOptions extends Pick<ReaderOptions, 'onUnreadable' | 'onOpenTransaction'> {
  /** Topic names, or a predicate for names, which is evaluated again periodically. */
  readonly topics: readonly string[] | ((name: string) => boolean)
  /** The partitions to read, or undefined for all. A consumer with a group cannot choose. */
  readonly partitions?: readonly number[] | undefined
  /** Reports whether a partition stays unread, as one that is known to be down. */
  readonly leavesOut?: (partition: TopicPartition) => boolean
  /**
   * With it, and without a group, partitions that are down at the start are read once they are back,
   * and the others at once. It is called with their errors by `partitionKey`.
   */
  readonly onPostponed?: ((failures: ReadonlyMap<string, Error>) => void) | undefined
  /** Where to start. With a group, this applies to partitions without a committed offset. */
  readonly start: Start
  readonly isolation?: IsolationLevel
  readonly groupId?: string | undefined
}

/** Interval at which new topics and partitions are looked for. */
const LOOK_AGAIN_MS = 10_000
const COMMIT_MS = 5_000
/** Longest time between two checks whether the group rebalances. */
const MAX_WAIT_MS = 500

/** Reads topics, alone or as a member of a group. */
export class Consumer {
  readonly #client: KafkaClient
  readonly #options: ConsumerOptions
  readonly #reader: Reader
  readonly #member: GroupMember | undefined
  /** Next offsets to commit, by partition. */
  readonly #passed = new Map<string, Position>()
  #assigned: ReadonlySet<string> = new Set()
  /** The time of the next search for new partitions. It is undefined before the first. */
  #lookAtMs: number | undefined
  /** The partitions that were down at the start, by `partitionKey`, with where they begin. */
  readonly #postponed = new Map<string, Start>()
  #commitAtMs = 0
  #isClosed = false

  constructor(client: KafkaClient, options: ConsumerOptions) {
    const {
      groupId,
      isolation = 'read_uncommitted',
      start,
      onUnreadable,
      onOpenTransaction,
    } = options
    this.#client = client
    this.#options = options
    this.#reader = new Reader(client, {
      isolation,
      onUnreadable,
      onOpenTransaction,
      takesTurns: true,
      reset: start === 'latest' ? 'latest' : 'earliest',
    })
    this.#member = groupId === undefined ? undefined : new GroupMember(client, groupId)
  }

  /** Returns records of one partition, or none after `timeoutMs`. */
  async next(timeoutMs: number): Promise<readonly ReceivedRecord[]> {
    const { clock } = this.#client.world
    const endMs = clock.monotonicMs() + timeoutMs
    while (!this.#isClosed) {
      await this.#keepAssignment()
      const leftMs = endMs - clock.monotonicMs()
      const records = await this.#reader.next(Math.max(0, Math.min(leftMs, MAX_WAIT_MS)))
      if (records.length > 0 || leftMs <= MAX_WAIT_MS) return records
    }
    return []
  }

  /** Marks a record as processed, so that its offset can be committed. */
  passed({ topic, partition, offset }: ReceivedRecord): void {
    if (this.#member === undefined) return
    const next = { topic, partition, offset: offset + 1 }
    this.#passed.set(partitionKey(next), next)
  }

  /**
   * Reports whether all records before these offsets have been returned. Partitions that this
   * consumer does not read are ignored.
   */
  hasPassed(ends: readonly Position[]): boolean {
    const positions = new Map(
      this.#reader.undelivered.map((each) => [partitionKey(each), each.offset]),
    )
    return ends.every((end) => (positions.get(partitionKey(end)) ?? Infinity) >= end.offset)
  }

  /** Commits the offsets, leaves the group, and closes the consumer's own connections. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#reader.close()
    try {
      await this.#commit()
      await this.#member?.leave()
    } finally {
      this.#member?.close()
    }
  }

  async #keepAssignment(): Promise<void> {
    const nowMs = this.#client.world.clock.monotonicMs()
    if (this.#member === undefined) {
      if (nowMs < (this.#lookAtMs ?? nowMs)) return
      await this.#readAll()
    } else if (this.#member.mustJoin) {
      await this.#joinGroup(this.#member)
    } else if (nowMs >= this.#commitAtMs) {
      await this.#commit()
    }
    this.#lookAtMs = nowMs + LOOK_AGAIN_MS
  }

  async #readAll(): Promise<void> {
    const isFirst = this.#lookAtMs === undefined
    const partitions = this.#readable(await this.#allPartitions())
    const fresh = partitions.filter((each) => !this.#assigned.has(partitionKey(each)))
    if (fresh.length === 0) return
    const startOf = (each: TopicPartition) =>
      // Partitions that appear later are read from their start.
      isFirst ? this.#options.start : (this.#postponed.get(partitionKey(each)) ?? 'earliest')
    const added: Position[] = []
    for (const [start, own] of Map.groupBy(await this.#thoseUp(fresh, isFirst), startOf)) {
      added.push(...(await startingPoints(this.#client, own, start, this.#options.isolation)))
    }
    if (added.length === 0) return
    // A new assignment discards received records that `next` has not returned yet, so these are
    // fetched again.
    this.#assign([...this.#reader.undelivered, ...added])
  }

  async #thoseUp(
    partitions: readonly TopicPartition[],
    isFirst: boolean,
  ): Promise<readonly TopicPartition[]> {
    const { start, onPostponed } = this.#options
    if (onPostponed === undefined || !(isFirst || this.#postponed.size > 0)) return partitions
    // By the time a partition is found again, its end may be past new records.
    const later = start === 'latest' ? { timeMs: this.#client.world.clock.now() } : start
    const time = start === 'earliest' ? OffsetTime.earliest : OffsetTime.latest
    const { failures } = await knownOffsets(
      this.#client,
      partitions,
      time,
      isFirst ? {} : { retryMs: 0 },
    )
    if (isFirst) {
      // With nothing to read, the consumer waits and fails as usual.
      if (failures.size === 0 || failures.size === partitions.length) return partitions
      for (const key of failures.keys()) this.#postponed.set(key, later)
      onPostponed(failures)
    }
    return partitions.filter((each) => !failures.has(partitionKey(each)))
  }

  async #joinGroup(member: GroupMember): Promise<void> {
    await this.#commit()
    const partitions = this.#readable(await member.join(await this.#topicNames()))
    const committed = await committedOffsets(this.#client, member.committer.groupId, partitions)
    const known = new Set(committed.map(partitionKey))
    const fresh = partitions.filter((each) => !known.has(partitionKey(each)))
    const { start, isolation } = this.#options
    const started = await startingPoints(this.#client, fresh, start, isolation)
    this.#assign([...committed, ...started])
    // Also commits the starting offsets, so that records that arrive while no member is reading are
    // not skipped.
    for (const position of started) this.#passed.set(partitionKey(position), position)
  }

  #readable(partitions: readonly TopicPartition[]): TopicPartition[] {
    return partitions.filter((each) => !this.#options.leavesOut?.(each))
  }

  #assign(positions: readonly Position[]): void {
    this.#assigned = new Set(positions.map(partitionKey))
    this.#reader.assign(positions)
  }

  async #topicNames(): Promise<readonly string[]> {
    const { topics } = this.#options
    if (typeof topics !== 'function') return topics
    return (await listTopics(this.#client)).map(({ name }) => name).filter(topics)
  }

  async #allPartitions(): Promise<TopicPartition[]> {
    const names = await this.#topicNames()
    const leaders = await this.#client.withRetries(() =>
      Leaders.of(this.#client, names, { creating: true }),
    )
    const { partitions: wanted } = this.#options
    if (wanted === undefined) return leaders.partitions
    return names.flatMap((topic) =>
      wanted.map((partition) => {
        leaders.idOf({ topic, partition })
        return { topic, partition }
      }),
    )
  }

  /**
   * Commits the processed offsets. If the generation has ended, the coordinator's refusal is
   * ignored, and other members continue from the last commit.
   */
  async #commit(): Promise<void> {
    if (this.#member === undefined) return
    this.#commitAtMs = this.#client.world.clock.monotonicMs() + COMMIT_MS
    const positions = [...this.#passed.values()]
    this.#passed.clear()
    try {
      await commitOffsets(this.#client, this.#member.committer, positions)
    } catch (error) {
      const isOver = hasCode(error, ErrorCode.ILLEGAL_GENERATION, ErrorCode.UNKNOWN_MEMBER_ID)
      if (!isOver) throw error
    }
  }
}
