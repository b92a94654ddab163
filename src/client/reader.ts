import { ErrorCode, type FetchResponse } from '#protocol'
import { pause, within } from '../env/pause.ts'
import { accepted, errorOfLeader } from './broker-error.ts'
import { fetchToEnd } from './cleaned-tails.ts'
import { isRetriable, type KafkaClient } from './kafka-client.ts'
import { connectToLeader, Leaders } from './leaders.ts'
import { type IsolationLevel, listOffsets, OffsetTime } from './offsets.ts'
import { PackedRecords } from './packed-records.ts'
import {
  type ReceivedRecord,
  recordsFrom,
  refuseUnreadable,
  type UnreadableBatch,
} from './received-records.ts'
import { byTopic, type Position, partitionKey } from './topic-partition.ts'

export interface ReaderOptions {
  readonly isolation?: IsolationLevel
  /** Where to continue if the log no longer contains the position. */
  readonly reset: 'earliest' | 'latest'
  /**
   * How long a broker waits for new records before it responds. 0 for readers that stop at a known
   * offset.
   */
  readonly maxWaitMs?: number
  /**
   * Maximum size of what a fetch returns of a partition, unless its first batch is larger. Default:
   * 1 MiB.
   */
  readonly partitionMaxBytes?: number
  /** The same for all partitions of a leader. Default: 50 MiB. */
  readonly maxBytes?: number
  /**
   * With this, `next` returns about so many bytes of records, and decompresses no others: a fetch
   * may be a thousand times as large when decompressed.
   */
  readonly partBytes?: number
  /**
   * Whether a partition that has advanced is asked for last. A broker fills a response in the order
   * of the request, so with `maxBytes` the last ones might get nothing while others have a backlog.
   */
  readonly takesTurns?: boolean
  /** Called when the log no longer contains a position, with the offset that replaces it. */
  readonly onReset?: (position: Position, offset: number) => void
  /** Reading goes on after such a batch. Without this, it fails there. */
  readonly onUnreadable?: ((batch: UnreadableBatch) => void) | undefined
}

export interface Assignment extends Position {
  /** The partition is dropped when all before this offset is read. */
  readonly endOffset?: number
}

type FetchedTopic = FetchResponse['responses'][number]

const MAX_WAIT_MS = 500
const MAX_BYTES = 50 * 1024 * 1024
const PARTITION_MAX_BYTES = 1024 * 1024
const PAUSE_MS = 100
/** Maximum number of received record sets before fetching pauses. */
const MAX_WAITING = 16

/**
 * Reads partitions from given positions, with one fetch in flight for each leader. Unless
 * `maxWaitMs` is 0, it has connections of its own, and must be closed.
 */
export class Reader {
  readonly #client: KafkaClient
  readonly #fork: KafkaClient | undefined
  readonly #options: ReaderOptions
  readonly #positions = new Map<string, Assignment>()
  /** Fetches in flight, by leader. */
  readonly #fetches = new Map<number, Promise<void>>()
  #received: (readonly ReceivedRecord[] | PackedRecords)[] = []
  #leaders: Leaders | undefined
  #failure: Error | undefined
  /** Time of the first failure since the last success. */
  #failingSinceMs: number | undefined
  /** Number of the current assignment. Responses to requests of earlier ones are discarded. */
  #assignment = 0
  #hasDropped = false

  constructor(client: KafkaClient, options: ReaderOptions) {
    this.#fork = options.maxWaitMs === 0 ? undefined : client.fork()
    this.#client = this.#fork ?? client
    this.#options = options
  }

  /** Ends the fetches in flight. `next` returns no more records. */
  close(): void {
    this.assign([])
    this.#fork?.close()
  }

  /** Replaces the partitions and positions to read. */
  assign(positions: readonly Assignment[]): void {
    this.#assignment++
    this.#hasDropped = false
    this.#received = []
    this.#leaders = undefined
    this.#fetches.clear()
    this.#positions.clear()
    for (const position of positions) this.#positions.set(partitionKey(position), position)
  }

  /** Whether all partitions have an end, and `next` has returned all records before it. */
  get isAtEnd(): boolean {
    return this.#hasDropped && this.#positions.size === 0 && this.#received.length === 0
  }

  /** For each partition, the offset that `next` will return next. */
  get undelivered(): readonly Position[] {
    const first = new Map<string, number>()
    for (const each of this.#received) {
      const record = each instanceof PackedRecords ? each.position : each[0]
      if (record === undefined) continue
      const key = partitionKey(record)
      if (!first.has(key)) first.set(key, record.offset)
    }
    return [...this.#positions.values()].map((position) => {
      const { topic, partition, offset } = position
      return { topic, partition, offset: first.get(partitionKey(position)) ?? offset }
    })
  }

  /**
   * Returns records of one partition, in order, or none after `timeoutMs`. Rejects with permanent
   * errors, and with temporary ones that persist for longer than the retry timeout.
   */
  async next(timeoutMs: number): Promise<readonly ReceivedRecord[]> {
    const { clock } = this.#client.world
    const endMs = clock.monotonicMs() + timeoutMs
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure
      const wasFull = this.#received.length >= MAX_WAITING
      if (!wasFull) await this.#fetchMore()
      const records = this.#nextReceived()
      if (records !== undefined) return records
      const leftMs = endMs - clock.monotonicMs()
      if (leftMs <= 0 || this.isAtEnd) return []
      if (!wasFull) await this.#oneFetch(leftMs)
    }
  }

  #nextReceived(): readonly ReceivedRecord[] | undefined {
    for (;;) {
      const [first] = this.#received
      if (!(first instanceof PackedRecords)) {
        this.#received.shift()
        return first
      }
      const records = first.take(this.#options.partBytes ?? Infinity)
      if (records.length > 0) return records
      this.#received.shift()
    }
  }

  /** Resolves when a fetch has completed, or after `timeoutMs`. */
  #oneFetch(timeoutMs: number): Promise<void> {
    const first = Promise.race(this.#fetches.values())
    return within(this.#client.world.clock, timeoutMs, first, () => undefined)
  }

  async #fetchMore(): Promise<void> {
    if (this.#positions.size === 0) return
    const positions = [...this.#positions.values()]
    const topics = positions.map(({ topic }) => topic)
    const assignment = this.#assignment
    try {
      this.#leaders ??= await this.#client.withRetries(() => Leaders.of(this.#client, topics))
    } catch (error) {
      // The reader was closed meanwhile.
      if (assignment !== this.#assignment) return
      throw error
    }
    let byLeader: ReadonlyMap<number, readonly Position[]>
    try {
      byLeader = this.#leaders.byLeader(positions)
    } catch (error) {
      await this.#failed(error)
      return
    }
    for (const [leader, led] of byLeader) {
      if (this.#fetches.has(leader)) continue
      const fetch: Promise<void> = this.#fetch(leader, led)
        .catch((error: unknown) =>
          assignment === this.#assignment ? this.#failed(error) : undefined,
        )
        .then(() => {
          if (this.#fetches.get(leader) === fetch) this.#fetches.delete(leader)
        })
      this.#fetches.set(leader, fetch)
    }
  }

  async #fetch(leader: number, positions: readonly Position[]): Promise<void> {
    const assignment = this.#assignment
    const { partitionMaxBytes = PARTITION_MAX_BYTES, maxBytes = MAX_BYTES } = this.#options
    const topics = byTopic(positions).map(([topic, partitions]) => ({
      topic,
      partitions: partitions.map(({ partition, offset }) => ({
        partition,
        fetchOffset: offset,
        partitionMaxBytes,
      })),
    }))
    const connection = await connectToLeader(this.#client, leader)
    const reply = await fetchToEnd(connection, {
      maxWaitMs: this.#options.maxWaitMs ?? MAX_WAIT_MS,
      minBytes: 1,
      maxBytes,
      isolationLevel: this.#options.isolation === 'read_committed' ? 1 : 0,
      topics,
      forgottenTopicsData: [],
    })
    if (assignment !== this.#assignment) return
    accepted(reply)
    for (const response of reply.responses) await this.#take(response, assignment)
    this.#failingSinceMs = undefined
  }

  async #take({ topic, partitions }: FetchedTopic, assignment: number): Promise<void> {
    for (const fetched of partitions) {
      const key = partitionKey({ topic, partition: fetched.partitionIndex })
      const position = this.#positions.get(key)
      if (position === undefined) continue
      if (fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
        const offset = await this.#resetOffset(position)
        if (assignment !== this.#assignment) return
        this.#options.onReset?.(position, offset)
        // After a truncation, the records before the position would come a second time.
        this.#move(position, offset < position.offset ? (position.endOffset ?? offset) : offset)
        continue
      }
      if (fetched.errorCode !== ErrorCode.NONE) throw errorOfLeader(fetched.errorCode)
      const { onUnreadable, partBytes } = this.#options
      const { offset, endOffset = Number.POSITIVE_INFINITY } = position
      const onFault =
        onUnreadable &&
        ((batch: UnreadableBatch) => batch.offset < endOffset && onUnreadable(batch))
      if (partBytes !== undefined) {
        const packed = new PackedRecords(fetched, position, endOffset, onFault ?? refuseUnreadable)
        this.#move(position, packed.nextOffset)
        if (packed.nextOffset > offset) this.#received.push(packed)
        continue
      }
      const { records, nextOffset } = recordsFrom(
        topic,
        fetched,
        offset,
        onFault,
        (each) => each < endOffset,
      )
      this.#move(position, nextOffset)
      if (records.length > 0) this.#received.push(records)
    }
  }

  #move(position: Assignment, offset: number): void {
    const key = partitionKey(position)
    if (this.#options.takesTurns === true && offset !== position.offset) this.#positions.delete(key)
    if (position.endOffset === undefined || offset < position.endOffset) {
      this.#positions.set(key, { ...position, offset })
    } else {
      this.#positions.delete(key)
      this.#hasDropped = true
    }
  }

  async #resetOffset(position: Position): Promise<number> {
    const time = OffsetTime[this.#options.reset]
    const [response] = await listOffsets(this.#client, [{ ...position, time }])
    return response?.offset ?? 0
  }

  /** Retries with new metadata, since the leader may have moved. */
  async #failed(error: unknown): Promise<void> {
    if (!(error instanceof Error)) throw error
    const { clock } = this.#client.world
    const nowMs = clock.monotonicMs()
    this.#failingSinceMs ??= nowMs
    const hasTime = nowMs - this.#failingSinceMs < this.#client.settings.timeoutMs
    if (!isRetriable(error) || !hasTime) {
      this.#failure = error
      return
    }
    this.#leaders = undefined
    await pause(clock, PAUSE_MS)
  }
}
