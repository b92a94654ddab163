import { pause, within } from '../env/pause.ts'
import { hasGap } from './fetched-batches.ts'
import { type Fetched, type FetchedPartition, type FetchPosition, fetchFrom } from './fetcher.ts'
import { isRetriable, type KafkaClient } from './kafka-client.ts'
import { LeaderFetches } from './leader-fetches.ts'
import { Leaders } from './leaders.ts'
import type { IsolationLevel } from './offsets.ts'
import { PackedRecords } from './packed-records.ts'
import {
  type ReceivedRecord,
  recordsFrom,
  refuseUnreadable,
  type UnreadableBatch,
} from './received-records.ts'
import { type Position, partitionKey } from './topic-partition.ts'

export interface ReaderOptions {
  readonly isolation?: IsolationLevel
  /** Where to continue if the log no longer contains the position. */
  readonly reset: 'earliest' | 'latest'
  /** How long a broker waits for new records. A reader that stops at a known offset sets 0. */
  readonly maxWaitMs?: number
  /** The most bytes that a fetch returns of a partition, or its first batch. Default: 1 MiB. */
  readonly partitionMaxBytes?: number
  /** The most bytes that a fetch returns of all partitions of a leader. Default: 50 MiB. */
  readonly maxBytes?: number
  /**
   * If set, `next` returns about this many bytes of records, and decompresses no others. A fetch
   * may be a thousand times as large when decompressed.
   */
  readonly partBytes?: number
  /**
   * Whether a partition that has advanced is asked for last. A broker fills a response in the order
   * of the request, so with `maxBytes` the last ones might get nothing while others have a backlog.
   */
  readonly takesTurns?: boolean
  /**
   * Called when the log no longer contains a position, with the offset that replaces it. A topic
   * that was created again is read from 0.
   */
  readonly onReset?: (position: Position, offset: number) => void
  /** Called for a batch that cannot be read, which is then skipped. Without it, reading fails. */
  readonly onUnreadable?: ((batch: UnreadableBatch) => void) | undefined
  /** Called for each response from which compaction has removed records. */
  readonly onGap?: (() => void) | undefined
  /**
   * With `read_committed`, called for each response that has no records because of an open
   * transaction, with the first offset of that transaction.
   */
  readonly onOpenTransaction?: ((position: Position) => void) | undefined
}

export interface Assignment extends Position {
  /** The reader drops the partition when it has read all records before this offset. */
  readonly endOffset?: number
}

/** An assignment, with the id that its topic had when reading began. */
type Tracked = Assignment & FetchPosition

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
  readonly #positions = new Map<string, Tracked>()
  readonly #fetches = new LeaderFetches()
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
    return within(this.#client.world.clock, timeoutMs, this.#fetches.first(), () => undefined)
  }

  async #fetchMore(): Promise<void> {
    if (this.#positions.size === 0) return
    const assignment = this.#assignment
    const leaders = this.#leaders ?? (await this.#lookUp())
    if (leaders === undefined) return this.#fetchMore()
    let byLeader: ReadonlyMap<number, readonly Tracked[]>
    try {
      byLeader = leaders.byLeader([...this.#positions.values()])
    } catch (error) {
      await this.#failed(error)
      return
    }
    this.#fetches.start(byLeader, (leader, led) =>
      this.#fetch(leader, led).catch((error: unknown) =>
        assignment === this.#assignment ? this.#failed(error) : undefined,
      ),
    )
  }

  /** Resolves to undefined if the reader was closed or got another assignment meanwhile. */
  async #lookUp(): Promise<Leaders | undefined> {
    const assignment = this.#assignment
    const topics = [...this.#positions.values()].map(({ topic }) => topic)
    try {
      const leaders = await this.#client.withRetries(() => Leaders.of(this.#client, topics))
      if (assignment !== this.#assignment) return undefined
      for (const [key, known] of [...this.#positions]) {
        const position = { ...known, topicId: leaders.topicIds.get(known.topic) }
        if ((known.topicId ?? position.topicId) === position.topicId) {
          this.#positions.set(key, position)
        } else this.#reset(position, 0, 'topicReplaced')
        if (assignment !== this.#assignment) return undefined
      }
      this.#leaders = leaders
      return leaders
    } catch (error) {
      if (assignment === this.#assignment) throw error
      return undefined
    }
  }

  async #fetch(leader: number, positions: readonly Tracked[]): Promise<void> {
    const assignment = this.#assignment
    const options = this.#options
    const results = await fetchFrom(this.#client, leader, positions, {
      isolation: options.isolation ?? 'read_uncommitted',
      maxWaitMs: options.maxWaitMs ?? MAX_WAIT_MS,
      maxBytes: options.maxBytes ?? MAX_BYTES,
      partitionMaxBytes: options.partitionMaxBytes ?? PARTITION_MAX_BYTES,
    })
    let failure: Error | undefined
    for (const fetched of results) {
      if (assignment !== this.#assignment) return
      const { position } = fetched
      const now = this.#positions.get(partitionKey(position))
      // After a change of leader, both brokers may answer. The later answer is dropped.
      if (now?.offset !== position.offset || now.topicId !== position.topicId) continue
      if (fetched.kind === 'records') this.#take(position, fetched.data)
      else if ('error' in fetched) failure ??= fetched.error
      else {
        const offset = options.reset === 'earliest' ? fetched.startOffset : fetched.endOffset
        this.#reset(position, offset, fetched.kind)
        // Before Kafka 3.1, this is the only sign of a topic that was created again.
        if (fetched.kind === 'beyondEnd') this.#leaders = undefined
      }
    }
    if (failure !== undefined) throw failure
    this.#failingSinceMs = undefined
  }

  #take(position: Tracked, data: FetchedPartition): void {
    const { onUnreadable = refuseUnreadable, onGap, partBytes } = this.#options
    const { topic, offset, endOffset = Number.POSITIVE_INFINITY } = position
    const { lastStableOffset: stable, highWatermark } = data
    const isHeld = stable >= 0 && stable <= offset && offset < highWatermark
    if (isHeld && this.#options.isolation === 'read_committed') {
      this.#options.onOpenTransaction?.({ topic, partition: position.partition, offset: stable })
    }
    if (onGap !== undefined && hasGap(data, offset)) onGap()
    const onFault = (batch: UnreadableBatch) => batch.offset < endOffset && onUnreadable(batch)
    if (partBytes !== undefined) {
      const packed = new PackedRecords(data, position, endOffset, onFault)
      this.#move(position, packed.nextOffset)
      if (packed.nextOffset > offset) this.#received.push(packed)
      return
    }
    const read = recordsFrom(topic, data, offset, onFault, (each) => each < endOffset)
    this.#move(position, read.nextOffset)
    if (read.records.length > 0) this.#received.push(read.records)
  }

  #reset(position: Tracked, offset: number, cause: Fetched['kind']): void {
    const assignment = this.#assignment
    this.#options.onReset?.(position, offset)
    if (assignment !== this.#assignment) return
    // Unless only the log's start has moved, a bounded read ends here: the records up to its end
    // are gone, and those before the position would come a second time.
    this.#move(position, cause === 'belowStart' ? offset : (position.endOffset ?? offset))
  }

  #move(position: Tracked, offset: number): void {
    const key = partitionKey(position)
    if (this.#options.takesTurns === true && offset !== position.offset) this.#positions.delete(key)
    if (position.endOffset === undefined || offset < position.endOffset) {
      this.#positions.set(key, { ...position, offset })
    } else {
      this.#positions.delete(key)
      this.#hasDropped = true
    }
  }

  /** Fails the reader, or prepares a retry with new metadata, since the leader may have moved. */
  async #failed(error: unknown): Promise<void> {
    if (!(error instanceof Error)) throw error
    const { clock } = this.#client.world
    this.#failingSinceMs ??= clock.monotonicMs()
    const hasTime = this.#client.retriedMs(this.#failingSinceMs) < this.#client.settings.timeoutMs
    if (!isRetriable(error) || !hasTime) {
      this.#failure = error
      return
    }
    this.#leaders = undefined
    await pause(clock, PAUSE_MS)
  }
}
