import { errorText } from '../../../base/error-text.ts'
import { fetchFrom } from '../../../client/fetcher.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { PackedRecords } from '../../../client/packed-records.ts'
import type { Logger, Timer } from '../../../env/env.ts'
import { othersTurn, pause } from '../../../env/pause.ts'
import { Digests, marksOf, signatureOf } from './digests.ts'
import { firstWhere } from './first-where.ts'
import { type Partition, SILENCE_MS } from './partitions.ts'
import { LogMessage } from './subscriptions.ts'

/** All messages of a range of offsets. */
export interface Page<Reader> {
  readonly partition: Partition
  readonly start: number
  end: number
  readonly messages: LogMessage<Reader>[]
  /** The Bloom bits of each message's topic, from `signatureOf`. */
  readonly signatures: number[]
  sizeBytes: number
  /** Whether the page was read since the last eviction. */
  isUsed: boolean
}

const MAX_BYTES = 48 * 1024 * 1024
const FETCH_BYTES = 128 * 1024
/** At most so many decompressed bytes of one fetch are kept. */
const MAX_LOADED_BYTES = 4 * 1024 * 1024
const PAGE_MESSAGES = 512
const MESSAGE_BYTES = 500
const HEADER_BYTES = 150
const PAUSE_MS = 100
/** One of so many fetches is for the cursor that has waited longest. */
const FAIR_TURN = 8
/** All pages are dropped after this time, which frees memory and forgets deleted records. */
const KEPT_MS = 10_000

interface Wanted {
  readonly partition: Partition
  readonly offset: number
}

/** A cache of the log, shared by all subscribers that are behind the live feed. */
export class Pages<Reader> {
  /** The Bloom filters of the topics in each range of offsets. They outlast the pages. */
  readonly digests = new Digests()
  readonly #client: KafkaClient
  readonly #logger: Logger
  /** The pages of each partition, in order and without overlaps. */
  readonly #ofPartitions = new Map<Partition, Page<Reader>[]>()
  /** All pages in the order of eviction. One that was used meanwhile gets a second chance. */
  readonly #used = new Set<Page<Reader>>()
  /** The requests for pages, by leader, so that a leader that is down delays no other. */
  readonly #wanted = new Map<number, Map<() => void, Wanted>>()
  #sizeBytes = 0
  #timer: Timer | undefined

  constructor(client: KafkaClient, logger: Logger) {
    this.#client = client.fork(undefined, SILENCE_MS)
    this.#logger = logger
  }

  /** Returns the page with this offset. If none is cached, loads it and then calls `wake`. */
  get(partition: Partition, offset: number, wake: () => void): Page<Reader> | undefined {
    const page = this.#find({ partition, offset })
    if (page !== undefined) {
      page.isUsed = true
      return page
    }
    const waiting = this.#wanted.get(partition.leader)
    if (waiting !== undefined) waiting.set(wake, { partition, offset })
    else void this.#serve(partition.leader, new Map([[wake, { partition, offset }]]))
    return undefined
  }

  /** Caches a message. The log has no other message between `start` and this one. */
  add(message: LogMessage<Reader>, start: number): void {
    const { source: partition, record, payload } = message
    const marks = marksOf(message.topic)
    this.digests.add(partition, start, record.offset, marks)
    const page = this.#extended(partition, start, record.offset + 1)
    if (page === undefined) return
    let sizeBytes = MESSAGE_BYTES + payload.length + 2 * (record.key?.length ?? 0)
    for (const { key, value } of record.headers) {
      sizeBytes += HEADER_BYTES + key.length + 2 * (value?.length ?? 0)
    }
    page.messages.push(message)
    page.signatures.push(signatureOf(marks))
    page.sizeBytes += sizeBytes
    this.#sizeBytes += sizeBytes
    if (this.#sizeBytes > MAX_BYTES) this.#makeRoom(page)
  }

  clear(): void {
    this.#drop()
    this.digests.clear()
    for (const waiting of this.#wanted.values()) waiting.clear()
  }

  #drop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#ofPartitions.clear()
    this.#used.clear()
    this.#sizeBytes = 0
  }

  #find({ partition, offset }: Wanted): Page<Reader> | undefined {
    const pages = this.#ofPartitions.get(partition) ?? []
    const page = pages[firstWhere(pages, ({ end }) => end > offset)]
    return page !== undefined && page.start <= offset ? page : undefined
  }

  /** Covers a range with pages, and returns the last; undefined if `end - 1` was already cached. */
  #extended(partition: Partition, from: number, end: number): Page<Reader> | undefined {
    const pages = this.#ofPartitions.getOrInsertComputed(partition, () => [])
    let at = firstWhere(pages, (page) => page.end > from)
    let start = from
    // No message lies before the range's last offset, so gaps are filled with empty pages.
    for (let next = pages[at]; next !== undefined && next.start < end; next = pages[++at]) {
      if (next.start > start) this.#insert(pages, at++, partition, start, next.start)
      if (next.end >= end) return undefined
      start = next.end
    }
    const before = pages[at - 1]
    const hasRoom =
      before?.end === start &&
      before.messages.length < PAGE_MESSAGES &&
      before.sizeBytes < MAX_LOADED_BYTES
    if (!hasRoom) return this.#insert(pages, at, partition, start, end)
    before.end = end
    return before
  }

  #insert(pages: Page<Reader>[], at: number, partition: Partition, start: number, end: number) {
    const empty = { messages: [], signatures: [], sizeBytes: MESSAGE_BYTES, isUsed: true }
    const page: Page<Reader> = { partition, start, end, ...empty }
    pages.splice(at, 0, page)
    this.#timer ??= this.#client.world.clock.after(KEPT_MS, () => this.#drop())
    this.#used.add(page)
    this.#sizeBytes += page.sizeBytes
    return page
  }

  #makeRoom(kept: Page<Reader>): void {
    for (const page of this.#used) {
      if (this.#sizeBytes <= MAX_BYTES) return
      if (page === kept) continue
      this.#used.delete(page)
      if (page.isUsed) {
        page.isUsed = false
        this.#used.add(page)
        continue
      }
      this.#sizeBytes -= page.sizeBytes
      const pages = this.#ofPartitions.get(page.partition) ?? []
      const at = firstWhere(pages, ({ end }) => end > page.start)
      pages.splice(at, 1)
    }
  }

  async #serve(leader: number, waiting: Map<() => void, Wanted>): Promise<void> {
    const { clock } = this.#client.world
    const failed = (error: unknown) =>
      this.#logger.debug({ error: errorText(error) }, 'reading back for MQTT has failed')
    this.#wanted.set(leader, waiting)
    for (let turn = 1; ; turn++) {
      const next = nextOf(waiting.values(), turn % FAIR_TURN !== 0)
      if (next === undefined) break
      try {
        await this.#load(next)
      } catch (error) {
        failed(error)
        // This refreshes the addresses of the leaders.
        await this.#client.nodes().catch(failed)
      }
      if (this.#find(next) === undefined) await pause(clock, PAUSE_MS)
      for (const [wake, wanted] of waiting) {
        const { isGone, leader: now } = wanted.partition
        if (wanted !== next && !isGone && now === leader && !this.#find(wanted)) continue
        waiting.delete(wake)
        wake()
      }
      await othersTurn(clock)
    }
    this.#wanted.delete(leader)
  }

  async #load({ partition, offset }: Wanted): Promise<void> {
    const { topic, topicId, leader } = partition
    const from = { topic, topicId, partition: partition.partition, offset }
    const options = { isolation: 'read_committed', maxWaitMs: 0, maxBytes: FETCH_BYTES } as const
    const [fetched] = await fetchFrom(this.#client, leader, [from], options)
    if (fetched === undefined) return
    if ('error' in fetched) throw fetched.error
    if (fetched.kind !== 'records') {
      const nearest = fetched.nearestOffset
      partition.startOffset = fetched.startOffset
      if (nearest !== offset) this.#extended(partition, offset, Math.max(nearest, offset + 1))
      return
    }
    const packed = new PackedRecords(fetched.data, from, Number.POSITIVE_INFINITY, (batch) =>
      this.#logger.warn(batch, 'MQTT skips a batch that cannot be read'),
    )
    let start = offset
    for (const record of packed.take(MAX_LOADED_BYTES)) {
      this.add(new LogMessage(record, partition), start)
      start = record.offset + 1
    }
    const isAll = packed.take(1).length === 0
    if (isAll && packed.nextOffset > start) this.#extended(partition, start, packed.nextOffset)
  }
}

/**
 * Returns the request that has waited longest or, with `prefersLast`, the one furthest behind in
 * the same partition. So cursors that are far behind catch up with others, and share their pages.
 */
function nextOf(waiting: Iterable<Wanted>, prefersLast: boolean): Wanted | undefined {
  let chosen: Wanted | undefined
  for (const each of waiting) {
    if (!prefersLast) return each
    chosen ??= each
    if (each.partition === chosen.partition && each.offset < chosen.offset) chosen = each
  }
  return chosen
}
