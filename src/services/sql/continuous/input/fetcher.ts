import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../../client/broker-error.ts'
import { fetchFrom } from '../../../../client/fetcher.ts'
import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { LeaderFetches } from '../../../../client/leader-fetches.ts'
import { Leaders } from '../../../../client/leaders.ts'
import { partitionKey } from '../../../../client/topic-partition.ts'
import { pause, within } from '../../../../env/pause.ts'
import { isTemporary } from '../../../jobs/temporary-errors.ts'
import type { Feed } from './feed.ts'

/** Called if the log lacks a feed's offset. Unless it throws, the feed moves to the nearest one. */
export type OnGap = (
  feed: Pick<Feed, 'topic' | 'partition' | 'fetchOffset'>,
  startOffset: number,
) => void

export interface FetcherOptions {
  /** Fetching pauses while this much is waiting to be used. */
  readonly maxBytes: number
  /** How long a broker waits for records. Unless 0, the fetcher has connections of its own. */
  readonly maxWaitMs: number
  readonly onGap?: OnGap
}

const MIN_PARTITION_BYTES = 1024 * 1024
const PAUSE_MS = 100
const LOOK_MS = 500

/** Fills feeds ahead of their use, with one fetch in flight for each leader. It must be closed. */
export class Fetcher {
  /** The temporary error since the last response, if any. Such errors are retried for ever. */
  problem: Error | undefined
  readonly #client: KafkaClient
  readonly #options: FetcherOptions
  readonly #feeds: Feed[] = []
  readonly #fetching = new Set<Feed>()
  readonly #fetches = new LeaderFetches()
  /** The id that each topic had when it was first looked up. */
  readonly #topicIds = new Map<string, string>()
  #leaders: Leaders | undefined
  #isLookingUp = false
  #turn = 0
  #failure: unknown
  #isClosed = false
  #wake = () => {}

  constructor(client: KafkaClient, options: FetcherOptions) {
    this.#client = options.maxWaitMs === 0 ? client : client.fork()
    this.#options = options
  }

  add(feed: Feed): void {
    this.#feeds.push(feed)
    this.#leaders = undefined
  }

  get queuedBytes(): number {
    return bytesIn(this.#feeds)
  }

  /** Whether a feed has records that do not wait. */
  get hasReady(): boolean {
    return this.#feeds.some((feed) => feed.queuedBytes > 0 && !feed.isHeld)
  }

  /** Whether enough is queued for a batch, so that waiting would bring little more. */
  get isFull(): boolean {
    const isFetched = (feed: Feed) => feed.fetchOffset >= feed.endOffset
    return (
      this.queuedBytes >= this.#options.maxBytes / 2 ||
      this.#feeds.some((feed) => feed.queuedBytes >= this.#partitionBytes / 2) ||
      this.#feeds.every(isFetched)
    )
  }

  /** Resolves on a response, after `timeoutMs`, or on `wake`. Rejects with permanent errors. */
  async next(timeoutMs: number): Promise<void> {
    if (this.#failure === undefined) {
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve
      })
      this.fetchMore()
      await within(this.#client.world.clock, timeoutMs, woken, () => undefined)
    }
    if (this.#failure !== undefined) throw this.#failure
  }

  wake(): void {
    this.#wake()
  }

  fetchMore(): void {
    if (this.#isClosed || this.#failure !== undefined) return
    if (this.#leaders === undefined) {
      if (!this.#isLookingUp) void this.#lookUp()
      return
    }
    // Records that wait for a table must leave room for another stream, which may fill that table.
    const { maxBytes } = this.#options
    const isFull = this.queuedBytes >= maxBytes
    const held = new Set(
      this.#feeds.filter(({ isHeld }) => isFull && isHeld).map(({ topic }) => topic),
    )
    if (bytesIn(this.#feeds.filter(({ topic }) => !held.has(topic))) >= maxBytes) return
    const isWanted = (feed: Feed) =>
      !feed.isPaused && !held.has(feed.topic) && feed.queuedBytes < this.#partitionBytes
    this.#fetches.start(
      this.#byLeader(this.#leaders),
      (leader, feeds) => {
        const wanted = feeds.filter((feed) => isWanted(feed) && !this.#fetching.has(feed))
        // A long poll would delay the feeds that this request leaves out, so it needs all of them.
        const maxWaitMs = wanted.length < feeds.length ? 0 : this.#options.maxWaitMs
        return wanted.length === 0 ? undefined : this.#fetch(leader, wanted, maxWaitMs)
      },
      () => {
        this.fetchMore()
        this.#wake()
      },
    )
  }

  close(): void {
    this.#isClosed = true
    if (this.#options.maxWaitMs !== 0) this.#client.close()
  }

  get #partitionBytes(): number {
    const { maxBytes } = this.#options
    return Math.min(
      maxBytes,
      Math.max(MIN_PARTITION_BYTES, Math.ceil(maxBytes / this.#feeds.length)),
    )
  }

  #byLeader(leaders: Leaders): ReadonlyMap<number, readonly Feed[]> {
    return leaders.byLeader(this.#feeds.filter((feed) => feed.fetchOffset < feed.endOffset))
  }

  async #lookUp(): Promise<void> {
    this.#isLookingUp = true
    try {
      const { length } = this.#feeds
      const leaders = await Leaders.of(
        this.#client,
        this.#feeds.map(({ topic }) => topic),
      )
      for (const [topic, topicId] of leaders.topicIds) {
        if (this.#topicIds.getOrInsertComputed(topic, () => topicId) === topicId) continue
        // A temporary error ends this attempt, and the next decides what the new topic means.
        const reason = `the topic ${topic} was deleted and created again`
        this.#failure ??= new BrokerError(ErrorCode.OFFSET_NOT_AVAILABLE, reason)
        this.#wake()
      }
      // Throws if a partition has no leader.
      this.#byLeader(leaders)
      if (this.#feeds.length === length) this.#leaders = leaders
    } catch (error) {
      await this.#failed(error)
    }
    this.#isLookingUp = false
    this.fetchMore()
  }

  async #fetch(leader: number, feeds: readonly Feed[], maxWaitMs: number): Promise<void> {
    for (const feed of feeds) this.#fetching.add(feed)
    const before = offsetSum(feeds)
    try {
      await this.#exchange(leader, feeds, maxWaitMs)
      this.problem = undefined
      if (maxWaitMs === 0 && offsetSum(feeds) === before) {
        await pause(this.#client.world.clock, PAUSE_MS / 10)
      }
    } catch (error) {
      await this.#failed(error)
    }
    for (const feed of feeds) this.#fetching.delete(feed)
  }

  async #exchange(leader: number, feeds: readonly Feed[], maxWaitMs: number): Promise<void> {
    const { clock } = this.#client.world
    // Two tables may read the same partition, but a request can name it only once, so they take
    // turns.
    const first = this.#turn++ % feeds.length
    const inTurn = [...feeds.slice(first), ...feeds.slice(0, first)]
    const asked = new Map(inTurn.map((feed) => [partitionKey(feed), feed]))
    const positions = [...asked.values()].map((feed) => {
      const { topic, partition, fetchOffset: offset } = feed
      return { topic, topicId: this.#topicIds.get(topic), partition, offset, feed }
    })
    const sentMs = clock.monotonicMs()
    const results = await fetchFrom(this.#client, leader, positions, {
      isolation: 'read_committed',
      maxWaitMs: asked.size < feeds.length ? Math.min(maxWaitMs, PAUSE_MS) : maxWaitMs,
      maxBytes: this.#options.maxBytes,
      partitionMaxBytes: this.#partitionBytes,
    })
    let failure: Error | undefined
    for (const fetched of results) {
      const { feed } = fetched.position
      if (fetched.kind === 'records') feed.receive(fetched.data, sentMs, clock.monotonicMs())
      else if ('error' in fetched) failure ??= fetched.error
      else {
        this.#options.onGap?.(feed, fetched.startOffset)
        feed.fetchOffset = fetched.nearestOffset
        // If the log has become shorter, its offsets will be used again.
        feed.offset = Math.min(feed.offset, feed.fetchOffset)
      }
    }
    if (failure !== undefined) throw failure
  }

  async #failed(error: unknown): Promise<void> {
    this.#leaders = undefined
    if (isTemporary(error)) {
      this.problem = error
      await pause(this.#client.world.clock, PAUSE_MS)
    } else this.#failure ??= error
    this.#wake()
  }
}

/**
 * Yields whenever these feeds have batches, until all are at their ends. Rejects with a temporary
 * error that lasts longer than the client retries.
 */
export async function* untilEnd(
  client: KafkaClient,
  feeds: readonly Feed[],
  options: Omit<FetcherOptions, 'maxWaitMs'>,
): AsyncGenerator<void> {
  const fetcher = new Fetcher(client, { ...options, maxWaitMs: 0 })
  const { clock } = client.world
  try {
    for (const feed of feeds) fetcher.add(feed)
    for (let healthyMs = clock.monotonicMs(); ;) {
      for (const feed of feeds) feed.drop(0)
      if (feeds.every((feed) => feed.isAtEnd)) return
      if (fetcher.queuedBytes > 0) yield
      else await fetcher.next(LOOK_MS)
      if (fetcher.problem === undefined) healthyMs = clock.monotonicMs()
      else if (clock.monotonicMs() - healthyMs > client.settings.timeoutMs) throw fetcher.problem
    }
  } finally {
    fetcher.close()
  }
}

function bytesIn(feeds: readonly Feed[]): number {
  return feeds.reduce((sum, feed) => sum + feed.queuedBytes, 0)
}

function offsetSum(feeds: readonly Feed[]): number {
  return feeds.reduce((sum, feed) => sum + feed.fetchOffset, 0)
}
