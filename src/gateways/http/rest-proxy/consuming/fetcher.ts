import { hasBatches } from '../../../../client/cleaned-tails.ts'
import { type FetchedPartition, fetchFrom } from '../../../../client/fetcher.ts'
import { isRetriable, type KafkaClient } from '../../../../client/kafka-client.ts'
import { partitionKey, type TopicPartition } from '../../../../client/topic-partition.ts'
import { pause, within } from '../../../../env/pause.ts'

/** Where the next record of a partition is read. */
export interface Cursor extends TopicPartition {
  offset: number
  /** The id of the topic that the offset belongs to, once it is known. */
  topicId?: string | undefined
}

export interface Fetched {
  readonly cursor: Cursor
  /** The offset that was asked for. */
  readonly from: number
  /** The fetched batches, or undefined if the offset is out of range. */
  readonly data: FetchedPartition | undefined
}

const PARTITION_MAX_BYTES = 1024 * 1024
/** Long polls are short, because one cannot be cancelled and holds up its connection. */
const MAX_WAIT_MS = 500
/** A leader that takes longer than this is left out of the current fetch. */
const SLOW_MS = 5_000
const RETRY_PAUSE_MS = 100

/**
 * Reads committed records from cursors, which it does not move. It fetches nothing ahead, so that a
 * consumer takes no memory for records between its requests.
 */
export class Fetcher {
  readonly #client: KafkaClient
  readonly #waiter: KafkaClient
  /** The long polls in progress, by the node id of the leader. */
  readonly #waits = new Map<number, Promise<unknown>>()
  #byLeader: ReadonlyMap<number, readonly Cursor[]> = new Map()

  /** The fetcher has connections of its own for long polls, so it must be closed. */
  constructor(client: KafkaClient) {
    this.#client = client
    this.#waiter = client.fork()
  }

  /**
   * Fetches without waiting, and resolves to the results in the order of the cursors. It leaves out
   * partitions that are gone or cannot be read for the moment.
   */
  async fetch(cursors: readonly Cursor[], maxBytes: number): Promise<Fetched[]> {
    this.#byLeader = await this.#withLeaders(cursors)
    const share = Math.ceil(maxBytes / this.#byLeader.size)
    const { clock } = this.#client.world
    const parts = await Promise.all(
      [...this.#byLeader].map(([leader, led]) =>
        within(clock, SLOW_MS, newsOf(this.#client, leader, led, share, 0), () => undefined),
      ),
    )
    const found = new Map(parts.flatMap((part) => part ?? []).map((each) => [each.cursor, each]))
    return cursors.flatMap((cursor) => found.get(cursor) ?? [])
  }

  /** Resolves when the partitions of the last fetch may have records, or sooner. */
  async wait(limitMs: number): Promise<void> {
    const { clock } = this.#client.world
    for (const [leader, led] of this.#byLeader) {
      if (this.#waits.has(leader)) continue
      this.#waits.set(
        leader,
        this.#waitAt(leader, led).finally(() => this.#waits.delete(leader)),
      )
    }
    const waitMs = this.#waits.size === 0 ? RETRY_PAUSE_MS : MAX_WAIT_MS
    await within(clock, Math.min(limitMs, waitMs), Promise.race(this.#waits.values()), () => 0)
  }

  close(): void {
    this.#waiter.close()
  }

  async #waitAt(leader: number, cursors: readonly Cursor[]): Promise<void> {
    const { clock } = this.#client.world
    const startMs = clock.monotonicMs()
    // An error is ignored here, because the next fetch reports it.
    const found = await newsOf(this.#waiter, leader, cursors, 1, MAX_WAIT_MS).catch(() => [])
    if (found.length > 0) return
    await pause(clock, Math.max(0, startMs + RETRY_PAUSE_MS - clock.monotonicMs()))
  }

  async #withLeaders(cursors: readonly Cursor[]): Promise<Map<number, Cursor[]>> {
    if (cursors.length === 0) return new Map()
    const { topics } = await this.#client.metadata([...new Set(cursors.map(({ topic }) => topic))])
    const places = new Map<string, { readonly topicId: string; readonly leaderId: number }>()
    for (const { name, topicId, partitions } of topics) {
      for (const { partitionIndex: partition, leaderId } of partitions) {
        places.set(partitionKey({ topic: name ?? '', partition }), { topicId, leaderId })
      }
    }
    const byLeader = Map.groupBy(cursors, (cursor) => {
      const place = places.get(partitionKey(cursor))
      if (place === undefined) return -1
      // A topic that was created again has other records at the same offsets.
      if ((cursor.topicId ?? place.topicId) !== place.topicId) cursor.offset = 0
      cursor.topicId = place.topicId
      return place.leaderId
    })
    byLeader.delete(-1)
    return byLeader
  }
}

async function newsOf(
  client: KafkaClient,
  leader: number,
  cursors: readonly Cursor[],
  maxBytes: number,
  maxWaitMs: number,
): Promise<Fetched[]> {
  const positions = cursors.map((cursor) => ({ cursor, ...cursor }))
  try {
    const results = await fetchFrom(client, leader, positions, {
      isolation: 'read_committed',
      maxWaitMs,
      // With 0, the broker does not wait for tiered storage, which would hold up the connection.
      minBytes: maxWaitMs > 0 ? 1 : 0,
      maxBytes,
      partitionMaxBytes: Math.min(maxBytes, PARTITION_MAX_BYTES),
    })
    return results.flatMap((fetched): Fetched | [] => {
      const { cursor, offset: from } = fetched.position
      if (fetched.kind === 'records') {
        return hasBatches(fetched.data) ? { cursor, from, data: fetched.data } : []
      }
      if (!('error' in fetched)) return { cursor, from, data: undefined }
      if (fetched.error.isRetriable) return []
      throw fetched.error
    })
  } catch (error) {
    if (error instanceof Error && isRetriable(error)) return []
    throw error
  }
}
