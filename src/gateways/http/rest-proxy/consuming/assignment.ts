import { committedOffsets } from '../../../../client/committed-offsets.ts'
import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../../../client/offsets.ts'
import {
  type Position,
  partitionKey,
  type TopicPartition,
} from '../../../../client/topic-partition.ts'
import { CodedError } from '../../errors.ts'
import type { Cursor } from './fetcher.ts'

export const RESETS = ['latest', 'earliest', 'none'] as const
export type Reset = (typeof RESETS)[number]

interface Assigned extends TopicPartition {
  /** The position in the partition. It is undefined until the start is looked up or sought. */
  cursor?: Cursor
  /** The offset of the cursor when it was last committed. */
  committed?: number
}

/** The partitions of a consumer instance, and where it is in each. */
export class Assignment {
  readonly #client: KafkaClient
  readonly #groupId: string
  readonly #reset: Reset
  #assigned = new Map<string, Assigned>()
  /** The end offsets at the time of subscribing. `auto.offset.reset=latest` begins there. */
  #ends: ReadonlyMap<string, Readonly<Cursor>> = new Map()
  #turn = 0

  constructor(client: KafkaClient, groupId: string, reset: Reset) {
    this.#client = client
    this.#groupId = groupId
    this.#reset = reset
  }

  get partitions(): TopicPartition[] {
    return [...this.#assigned.values()].map(({ topic, partition }) => ({ topic, partition }))
  }

  /** Sets the partitions. With `keepsCursors`, those that stay assigned keep their positions. */
  replace(partitions: readonly TopicPartition[], keepsCursors: boolean): void {
    const before = keepsCursors ? this.#assigned : undefined
    this.#assigned = new Map(
      partitions.map(({ topic, partition }) => {
        const key = partitionKey({ topic, partition })
        return [key, before?.get(key) ?? { topic, partition }]
      }),
    )
  }

  clear(): void {
    this.#assigned = new Map()
    this.#ends = new Map()
  }

  /**
   * Notes where these topics end now, so that no record is missed that arrives while the group
   * rebalances. Partitions that appear later are read from their beginning.
   */
  async noteEnds(names: readonly string[]): Promise<void> {
    if (this.#reset !== 'latest' || names.length === 0) return
    const { topics } = await this.#client.metadata(names)
    const partitions = topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex: partition }) => ({ topic: name ?? '', partition })),
    )
    const ends = await this.offsetsAt(partitions, OffsetTime.latest)
    const ids = new Map(topics.map(({ name, topicId }) => [name, topicId]))
    const before = this.#ends
    this.#ends = new Map(
      ends.map(({ topic, partition, offset }) => {
        const end = { topic, partition, offset, topicId: ids.get(topic) }
        return [partitionKey(end), before.get(partitionKey(end)) ?? end]
      }),
    )
  }

  /** Resolves to all cursors. Their order rotates with each call, so that none is starved. */
  async cursors(): Promise<readonly Cursor[]> {
    const all = [...this.#assigned.values()]
    await this.#locate(all.filter(({ cursor }) => cursor === undefined))
    const cursors = all.flatMap(({ cursor }) => cursor ?? [])
    const first = this.#turn++ % cursors.length
    return [...cursors.slice(first), ...cursors.slice(0, first)]
  }

  isCurrent(cursor: Cursor): boolean {
    return this.#assigned.get(partitionKey(cursor))?.cursor === cursor
  }

  /** Throws `HttpError` unless all these partitions are assigned. */
  mustHave(partitions: readonly TopicPartition[]): void {
    const other = partitions.find((each) => !this.#assigned.has(partitionKey(each)))
    if (other === undefined) return
    throw new CodedError(
      40903,
      `the partition ${partitionKey(other)} is not assigned to the instance`,
    )
  }

  seek(positions: readonly Position[]): void {
    this.mustHave(positions)
    for (const { topic, partition, offset } of positions) {
      const assigned = this.#assigned.get(partitionKey({ topic, partition }))
      if (assigned !== undefined) assigned.cursor = { topic, partition, offset }
    }
  }

  async reset(cursor: Cursor): Promise<void> {
    if (this.#reset === 'none') throw noOffset(cursor, `no offset ${cursor.offset}`)
    const [found] = await this.offsetsAt([cursor], OffsetTime[this.#reset])
    if (found !== undefined) cursor.offset = found.offset
  }

  offsetsAt(partitions: readonly TopicPartition[], time: number): Promise<Position[]> {
    const questions = partitions.map(({ topic, partition }) => ({ topic, partition, time }))
    return listOffsets(this.#client, questions, 'read_committed')
  }

  /** Commits the cursors with `commit`: all, or those that have moved since the last time. */
  async commit(which: 'all' | 'moved', commit: (positions: readonly Position[]) => Promise<void>) {
    const due = [...this.#assigned.values()].flatMap((assigned) => {
      const { topic, partition, cursor, committed } = assigned
      if (cursor === undefined || (which === 'moved' && cursor.offset === committed)) return []
      return [{ topic, partition, offset: cursor.offset, assigned }]
    })
    await commit(due)
    for (const { assigned, offset } of due) assigned.committed = offset
  }

  async #locate(fresh: readonly Assigned[]): Promise<void> {
    if (fresh.length === 0) return
    const found = await committedOffsets(this.#client, this.#groupId, fresh, {
      requireStable: true,
    })
    const committed = new Map(found.map((each) => [partitionKey(each), each.offset]))
    const unread = fresh.filter((each) => !committed.has(partitionKey(each)))
    if (this.#reset === 'none' && unread[0]) throw noOffset(unread[0], 'no committed offset')
    const beginnings = await this.offsetsAt(unread, OffsetTime.earliest)
    const starts = new Map(
      beginnings.map((each) => {
        const end = this.#ends.get(partitionKey(each))
        const offset = Math.max(each.offset, end?.offset ?? 0)
        return [partitionKey(each), { offset, topicId: end?.topicId }]
      }),
    )
    for (const assigned of fresh) {
      const { topic, partition } = assigned
      const key = partitionKey(assigned)
      const start = starts.get(key) ?? { offset: committed.get(key) ?? 0 }
      assigned.cursor ??= { topic, partition, ...start }
      assigned.committed ??= committed.get(key) ?? -1
    }
  }
}

function noOffset(partition: TopicPartition, what: string): CodedError {
  const reason = `${partitionKey(partition)} has ${what}, and auto.offset.reset is none; seek first`
  return new CodedError(40903, reason)
}
