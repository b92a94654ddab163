import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Position } from '../../client/topic-partition.ts'
import { SNAPSHOT } from '../notices/choices.ts'
import type { Finding } from '../notices/notice.ts'
import { type Cleanup, isCompactedAfter } from './cleanup.ts'

/** What a reader stores with its position. Lists have an entry for each partition. */
export type TableFacts = {
  /** The log starts at which the reader began. It is missing if the reader lacks no record. */
  readonly lostBefore?: number[]
  /** Whether retention or compaction may have removed deletes before the reader reached them. */
  readonly mayLackDeletes?: boolean
  /** The reader has all that the topic had at this time, or began to read then. */
  readonly caughtUpAt?: number
}

/** How far a reader is in one partition. */
export interface PartitionProgress {
  readonly offset: number
  /** The end of the partition, or Infinity while that is unknown. */
  readonly end: number
}

export const KEEP_WHOLE =
  'Give the topic retention.ms=-1, or cleanup.policy=compact, which loses the history of each key'
export const NEW_SNAPSHOT = `${KEEP_WHOLE}. Then take a new snapshot at the source`
export const SNAPSHOT_IS_READ = 'a new snapshot is read'

/** Tracks whether one reader has the whole table of one topic. */
export class TableReading {
  readonly topic: string
  /** Whether the reader has reached the end, after which no unread snapshot can mend the table. */
  hasCaughtUp = false
  #lostBefore: number[] | undefined
  #mayLackDeletes: boolean
  #caughtUpAt: number | undefined
  /** The ends that the topic had at some time, which the reader has not reached yet. */
  #goal: { readonly ends: readonly number[]; readonly atMs: number } | undefined

  constructor(topic: string, { lostBefore, mayLackDeletes = false, caughtUpAt }: TableFacts = {}) {
    this.topic = topic
    this.#lostBefore = lostBefore
    this.#mayLackDeletes = mayLackDeletes
    this.#caughtUpAt = caughtUpAt
  }

  get facts(): TableFacts {
    return {
      ...(this.#lostBefore && { lostBefore: this.#lostBefore }),
      ...(this.#mayLackDeletes && { mayLackDeletes: true }),
      ...(this.#caughtUpAt !== undefined && { caughtUpAt: this.#caughtUpAt }),
    }
  }

  get hasLostStart(): boolean {
    return this.#lostBefore !== undefined
  }

  get isWhole(): boolean {
    return !this.hasLostStart && !this.#mayLackDeletes
  }

  /** Notes that records of a partition before this offset were removed unread. */
  skipTo(partition: number, offset: number, hasRows = false): void {
    if (offset === 0) return
    this.#mayLackDeletes ||= hasRows
    const known = this.#lostBefore ?? []
    const length = Math.max(known.length, partition + 1)
    this.#lostBefore = Array.from({ length }, (_, at) =>
      at === partition ? offset : known[at] || 0,
    )
  }

  /** Notes a record of a snapshot that began at these offsets. */
  readSnapshot(starts: readonly number[]): void {
    if (this.#lostBefore?.every((offset, at) => offset <= (starts[at] ?? 0)))
      this.#lostBefore = undefined
  }

  advance(partitions: readonly PartitionProgress[], nowMs: number): void {
    const current = { ends: partitions.map(({ end }) => end), atMs: nowMs }
    const reached = [current, this.#goal].find((goal) =>
      goal?.ends.every((end, at) => (partitions[at]?.offset ?? 0) >= end),
    )
    this.hasCaughtUp ||= reached !== undefined
    this.#caughtUpAt = reached?.atMs ?? this.#caughtUpAt ?? nowMs
    if (reached === current) this.#goal = undefined
    else if (reached !== undefined || !this.#goal?.ends.every(Number.isFinite)) this.#goal = current
  }

  /** Checks what compaction has done while the reader was stopped at these positions. */
  async resume(client: KafkaClient, cleanup: Cleanup | undefined, positions: readonly Position[]) {
    const behindMs = client.world.clock.now() - (this.#caughtUpAt ?? Infinity)
    if (!cleanup?.isCompacted || behindMs <= cleanup.tombstoneMs) return
    // A reader that has read nothing of a partition has no row that it could fail to delete.
    for (const position of positions.filter(({ offset }) => offset > 0))
      this.#mayLackDeletes ||= await isCompactedAfter(client, position)
  }

  /** Without `isTable`, no record is left that could show whether the topic holds a table. */
  findings(isTable = true): Finding[] {
    const { topic } = this
    const lostStart = isTable
      ? `retention has removed the first records of ${topic}, so rows that have not changed since are missing`
      : `retention has removed all records of ${topic}. If it holds a table, rows are missing`
    const lostDeletes = `${topic} went unread for longer than it keeps deletes (delete.retention.ms, if it is compacted), so deleted rows may remain`
    const about = { subject: topic, isRechecked: true, occurrence: `${this.#lostBefore ?? ''}` }
    const missing: Finding = {
      // A topic of events is empty after a quiet week, and then nothing is missing.
      kind: isTable ? 'missing-rows' : 'advice',
      text: `${lostStart}. ${NEW_SNAPSHOT}`,
      choices: [SNAPSHOT],
      until: SNAPSHOT_IS_READ,
      ...about,
    }
    const stale: Finding = { kind: 'stale-rows', text: lostDeletes, ...about }
    return [
      ...(this.hasLostStart && this.hasCaughtUp ? [missing] : []),
      ...(this.#mayLackDeletes && isTable ? [stale] : []),
    ]
  }
}
