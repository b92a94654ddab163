import { keyOfPartition } from '../../../base/partition-key.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { Clock, Timer } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import { isClusterError } from '../errors.ts'
import type { Cursor } from './cursor.ts'
import { type Feed, RETRY_MS } from './feed.ts'
import { fetchPages, type Page } from './pages.ts'
import type { Scheduler } from './scheduler.ts'
import type { Subscriber } from './subscriber.ts'

const FETCH_BYTES = 256 * 1024
const PARTITIONS_PER_FETCH = 100
/** The cache's limit on the bytes of records. Their cached encodings take a multiple of that. */
const MAX_CACHED_BYTES = 16 * 1024 * 1024
/** A page counts as at least this size, which bounds the pages that a lookup searches. */
const MIN_PAGE_BYTES = 8 * 1024
const CACHED_MS = 10_000

/** A subscriber's position, which is behind the records that its feed still keeps. */
export interface Lag {
  readonly feed: Feed
  readonly cursor: Cursor
  /** When the subscriber began. Pages read earlier may have since been removed or compacted. */
  readonly sinceMs: number
}

interface ReadRequest extends Lag {
  readonly partition: number
}

interface Cached {
  readonly key: string
  readonly page: Page
  readonly bytes: number
  readonly atMs: number
}

/**
 * Reads old records for all subscribers that are behind, with one connection and one small fetch at
 * a time for each leader. They share what was read through a cache of limited size.
 */
export class History {
  readonly #client: KafkaClient
  readonly #clock: Clock
  readonly #scheduler: Scheduler
  /** The waiting reads, by the node id of the leader. */
  readonly #queues = new Map<number, Map<Subscriber, ReadRequest>>()
  /** The cached pages, with the oldest first. */
  readonly #cached = new Set<Cached>()
  readonly #byPartition = new Map<string, Cached[]>()
  #bytes = 0
  #expiry: Timer | undefined

  constructor(client: KafkaClient, scheduler: Scheduler) {
    this.#client = client.fork()
    this.#clock = client.world.clock
    this.#scheduler = scheduler
  }

  /** Returns the page with the next offset in that partition, if it is cached. */
  find({ feed, cursor, sinceMs }: Lag, partition: number): Page | undefined {
    const offset = cursor.at(partition)
    return this.#byPartition
      .get(keyOf(feed, partition))
      ?.findLast(({ page, atMs }) => page.from <= offset && offset < page.to && atMs >= sinceMs)
      ?.page
  }

  /** Queues a read of the partition's next page, and runs the subscriber when it has ended. */
  read(subscriber: Subscriber, lag: Lag, partition: number): void {
    const leader = lag.feed.layout.leaders[partition] ?? -1
    const isIdle = !this.#queues.has(leader)
    const queue = this.#queues.getOrInsertComputed(leader, () => new Map())
    queue.set(subscriber, { partition, ...lag })
    if (isIdle) void this.#serve(leader, queue)
  }

  /** Returns whether the subscriber's read waits at the partition's current leader. */
  isReading(subscriber: Subscriber, { layout }: Feed, partition: number): boolean {
    return this.#queues.get(layout.leaders[partition] ?? -1)?.has(subscriber) === true
  }

  forget(subscriber: Subscriber): void {
    for (const queue of this.#queues.values()) queue.delete(subscriber)
  }

  close(): void {
    this.#client.close()
    this.#expiry?.cancel()
  }

  async #serve(leader: number, queue: Map<Subscriber, ReadRequest>): Promise<void> {
    for (const [subscriber, request] of queue) {
      const read = await this.#fetch(leader, request).catch((error: unknown) => {
        if (!isClusterError(error)) subscriber.fail(error)
        return []
      })
      queue.delete(subscriber)
      if (this.find(request, request.partition) !== undefined) this.#scheduler.add(subscriber)
      else void pause(this.#clock, RETRY_MS).then(() => this.#scheduler.add(subscriber))
      this.#wakeServed(queue, request.feed, read)
      // Reading faster than subscribers take it would push their pages out of the cache.
      await this.#scheduler.turnIn('behind')
    }
    this.#queues.delete(leader)
  }

  #wakeServed(queue: Map<Subscriber, ReadRequest>, feed: Feed, read: readonly Page[]): void {
    const ranges = new Map<number, { from: number; to: number }>()
    for (const { partition, from, to } of read) {
      ranges.getOrInsertComputed(partition, () => ({ from, to })).to = to
    }
    for (const [subscriber, { feed: own, cursor, partition }] of queue) {
      const range = own === feed ? ranges.get(partition) : undefined
      const offset = cursor.at(partition)
      if (range === undefined || offset < range.from || offset >= range.to) continue
      queue.delete(subscriber)
      this.#scheduler.add(subscriber)
    }
  }

  async #fetch(leader: number, request: ReadRequest): Promise<readonly Page[]> {
    const { feed } = request
    const offsets = this.#offsetsFor(leader, request)
    if (!offsets.has(request.partition)) return []
    const fetch = { layout: feed.layout, leader, offsets, maxWaitMs: 0, maxBytes: FETCH_BYTES }
    const { pages } = await fetchPages(this.#client, fetch)
    const budget = new TimeBudget(this.#clock)
    const read: Page[] = []
    let bytes = 0
    for (const page of pages) {
      read.push(page)
      bytes += page.bytes
      if (bytes > MAX_CACHED_BYTES) break
      if (budget.isOver(true)) await budget.pause()
    }
    this.#keep(feed, read)
    return read
  }

  /** Returns the offsets to fetch: the wanted partition first, then those that are needed next. */
  #offsetsFor(leader: number, request: ReadRequest): Map<number, number> {
    const { feed, cursor } = request
    const { leaders } = feed.layout
    const offsets = new Map<number, number>()
    for (let step = 0; step < leaders.length && offsets.size < PARTITIONS_PER_FETCH; step++) {
      const partition = (request.partition + step) % leaders.length
      const offset = cursor.at(partition)
      if (leaders[partition] !== leader || offset >= feed.head.at(partition)) continue
      if (this.find(request, partition) === undefined) offsets.set(partition, offset)
    }
    return offsets
  }

  /** Caches the pages. Eviction comes first, so the pages of one fetch never evict each other. */
  #keep(feed: Feed, pages: readonly Page[]): void {
    const atMs = this.#clock.monotonicMs()
    this.#evict((oldest) => this.#bytes > MAX_CACHED_BYTES || oldest.atMs < atMs - CACHED_MS)
    const counted = new Set<ArrayBufferLike>()
    for (const page of pages) {
      const bytes = Math.max(MIN_PAGE_BYTES, page.bytes, bytesPinnedBy(page, counted))
      const cached = { key: keyOf(feed, page.partition), page, bytes, atMs }
      this.#cached.add(cached)
      this.#byPartition.getOrInsertComputed(cached.key, () => []).push(cached)
      this.#bytes += bytes
    }
    this.#expiry?.cancel()
    this.#expiry = this.#clock.after(CACHED_MS, () => this.#evict(() => true))
  }

  #evict(isNeeded: (oldest: Cached) => boolean): void {
    for (const cached of this.#cached) {
      if (!isNeeded(cached)) return
      this.#cached.delete(cached)
      this.#bytes -= cached.bytes
      const ofPartition = this.#byPartition.get(cached.key) ?? []
      ofPartition.shift()
      if (ofPartition.length === 0) this.#byPartition.delete(cached.key)
    }
  }
}

/** Returns the size of the buffers that a page keeps alive. One record can pin a huge batch. */
function bytesPinnedBy({ records }: Page, counted: Set<ArrayBufferLike>): number {
  let bytes = 0
  for (const { key, value, headers } of records) {
    const buffer = (value ?? key ?? headers.find((header) => header.value)?.value)?.buffer
    if (buffer === undefined || counted.has(buffer)) continue
    counted.add(buffer)
    bytes += buffer.byteLength
  }
  return bytes
}

function keyOf({ layout }: Feed, partition: number): string {
  return keyOfPartition(layout.topicId, partition)
}
