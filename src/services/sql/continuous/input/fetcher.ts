import { ErrorCode } from '#protocol'
import { accepted, errorOfLeader } from '../../../../client/broker-error.ts'
import { fetchToEnd } from '../../../../client/cleaned-tails.ts'
import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { connectToLeader, Leaders } from '../../../../client/leaders.ts'
import { listOffsets, OffsetTime } from '../../../../client/offsets.ts'
import { byTopic, partitionKey } from '../../../../client/topic-partition.ts'
import { pause, within } from '../../../../env/pause.ts'
import { isTemporary } from '../../../jobs/temporary-errors.ts'
import type { Feed } from './feed.ts'

/** The log lacks the offset of a feed. Unless this throws, it goes on at the nearest that is there. */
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
  /** A temporary error since the last response. It retries for ever. */
  problem: Error | undefined
  readonly #client: KafkaClient
  readonly #options: FetcherOptions
  readonly #feeds: Feed[] = []
  readonly #fetching = new Set<Feed>()
  readonly #busy = new Set<number>()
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
    return this.#feeds.reduce((sum, feed) => sum + feed.queuedBytes, 0)
  }

  /** Whether waiting would bring little more. */
  get isFull(): boolean {
    const isFetched = (feed: Feed) => feed.fetchOffset >= feed.endOffset
    return (
      this.queuedBytes >= this.#options.maxBytes / 2 ||
      this.#feeds.some((feed) => feed.queuedBytes >= this.#partitionBytes / 2) ||
      this.#feeds.every(isFetched)
    )
  }

  /** Resolves after the next response, after `timeoutMs`, or on `wake`. Rejects with lasting errors. */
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
    if (this.queuedBytes >= this.#options.maxBytes) return
    for (const [leader, feeds] of this.#byLeader(this.#leaders)) {
      const wanted = feeds.filter(
        (feed) =>
          !feed.isPaused && feed.queuedBytes < this.#partitionBytes && !this.#fetching.has(feed),
      )
      if (this.#busy.has(leader) || wanted.length === 0) continue
      // A long poll would keep those waiting that are left out now.
      void this.#fetch(leader, wanted, wanted.length < feeds.length ? 0 : this.#options.maxWaitMs)
    }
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
    this.#busy.add(leader)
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
    this.#busy.delete(leader)
    for (const feed of feeds) this.#fetching.delete(feed)
    this.fetchMore()
    this.#wake()
  }

  async #exchange(leader: number, feeds: readonly Feed[], maxWaitMs: number): Promise<void> {
    const { clock } = this.#client.world
    // Two tables may read the same partition, which a request can name once.
    const first = this.#turn++ % feeds.length
    const inTurn = [...feeds.slice(first), ...feeds.slice(0, first)]
    const asked = new Map(inTurn.map((feed) => [partitionKey(feed), feed]))
    const connection = await connectToLeader(this.#client, leader)
    const sentMs = clock.monotonicMs()
    const response = await fetchToEnd(connection, {
      maxWaitMs: asked.size < feeds.length ? Math.min(maxWaitMs, PAUSE_MS) : maxWaitMs,
      minBytes: 1,
      maxBytes: this.#options.maxBytes,
      isolationLevel: 1,
      topics: byTopic([...asked.values()]).map(([topic, own]) => ({
        topic,
        partitions: own.map(({ partition, fetchOffset }) => ({
          partition,
          fetchOffset,
          partitionMaxBytes: this.#partitionBytes,
        })),
      })),
      forgottenTopicsData: [],
    })
    accepted(response)
    for (const { topic, partitions } of response.responses) {
      for (const fetched of partitions) {
        const feed = asked.get(partitionKey({ topic, partition: fetched.partitionIndex }))
        if (feed === undefined) continue
        if (fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) await this.#skipGap(feed)
        else if (fetched.errorCode !== ErrorCode.NONE) throw errorOfLeader(fetched.errorCode)
        else feed.receive(fetched, sentMs, clock.monotonicMs())
      }
    }
  }

  async #skipGap(feed: Feed): Promise<void> {
    const { topic, partition } = feed
    const [start] = await listOffsets(this.#client, [
      { topic, partition, time: OffsetTime.earliest },
    ])
    const startOffset = start?.offset ?? 0
    this.#options.onGap?.(feed, startOffset)
    // If the log has become shorter, its offsets will be used again.
    if (startOffset < feed.fetchOffset) {
      const [end] = await listOffsets(this.#client, [{ topic, partition, time: OffsetTime.latest }])
      feed.fetchOffset = end?.offset ?? 0
      feed.offset = Math.min(feed.offset, feed.fetchOffset)
    } else feed.fetchOffset = startOffset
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
    for (let healthyMs = clock.monotonicMs(); ; ) {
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

function offsetSum(feeds: readonly Feed[]): number {
  return feeds.reduce((sum, feed) => sum + feed.fetchOffset, 0)
}
