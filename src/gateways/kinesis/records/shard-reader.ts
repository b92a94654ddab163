import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import { fetchedBatches, recordsOfBatch } from '../../../client/fetched-batches.ts'
import { type Fetched, type FetchedPartition, fetchFrom } from '../../../client/fetcher.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import { authorize } from '../access.ts'
import type { MayGrow } from '../api/body-memory.ts'
import { inAccount, type KinesisError, throughputExceeded } from '../api/errors.ts'
import type { Gateway } from '../gateway.ts'
import type { Call } from '../operation.ts'
import { hashKeyRange } from '../streams/hash-keys.ts'
import { type Stream, shardIdOf, trimHorizonMs } from '../streams/stream.ts'
import { firstOffsetFrom, type ShardOfStream, type ShardPosition, shardOf } from './positions.ts'
import { SequenceNumbers } from './sequence-numbers.ts'

export interface ReadOptions {
  readonly limit: number
  /** The limit for keys and values together. A first record that is larger comes alone. */
  readonly maxBytes?: number
  /** Reserves memory for the page. If it refuses even the first record, the read fails. */
  readonly mayGrow?: MayGrow
}

export interface Page extends ShardOfStream {
  readonly records: readonly ReceivedRecord[]
  readonly next: ShardPosition
  /** True if there is nothing more to read now. */
  readonly isAtTip: boolean
  readonly millisBehind: number
  /** `ChildShards`, if the shard is closed and this is its last page. */
  readonly children: readonly object[] | undefined
}

const MAX_PAGE_BYTES = 10 * 1024 * 1024
const MIN_FETCH_BYTES = 16 * 1024
/** The size of a record that is assumed until one is seen. */
const GUESSED_RECORD_BYTES = 256
/** A read makes at most this many fetches, since many records may be aborted or expired. */
const MAX_FETCHES = 8

/** Reads committed records, with the caller's ACLs and quota. Rejects with `KinesisError`. */
export async function readShard(
  call: Call,
  position: ShardPosition,
  options: ReadOptions,
): Promise<Page> {
  const { gateway, user } = call
  const { streams, context } = gateway
  const { streamName } = position
  authorize(call, 'READ', streamName)
  const quota = user.quota(gateway.client.settings.clientId)
  const maxBytes = Math.min(options.maxBytes ?? MAX_PAGE_BYTES, quota?.maxFetchedBytes ?? Infinity)
  let found = await shardOf(gateway, position, streams.recent(streamName))
  const reader = new PageReader(gateway, position, found, { ...options, maxBytes })
  await reader.run()
  let { records } = reader
  if (records.length > 0 && found.shard.endOffset === undefined) {
    // The shard may have closed meanwhile, so some of the records may belong to its child.
    found = await shardOf(gateway, position, streams.confirmed(streamName))
  }
  const { stream, shard } = found
  const { endOffset = Infinity } = shard
  if (reader.offset > endOffset) records = records.filter(({ offset }) => offset < endOffset)
  if (records.length > 0 && quota?.fetched(reader.bytes) === false) {
    throw rateExceeded(stream, shard.id)
  }
  gateway.counts.read += records.length
  const offset = Math.min(reader.offset, endOffset)
  const isBehind = offset < Math.min(reader.stableOffset, endOffset)
  const { lastTimeMs } = reader
  const ageMs = lastTimeMs < 0 ? 0 : context.env.clock.now() - lastTimeMs
  return {
    stream,
    shard,
    records,
    next: { ...position, offset },
    isAtTip: !isBehind,
    millisBehind: isBehind ? Math.max(1, ageMs) : 0,
    children: offset === endOffset ? childrenOf(found) : undefined,
  }
}

/** Returns the sequence number with which to go on after a page, with AT or with AFTER. */
export function continuationOf({ stream, shard, next }: Page): string {
  return SequenceNumbers.of(stream, shard.id).before(next.offset)
}

export function rateExceeded({ name }: Stream, shard: number): KinesisError {
  return throughputExceeded(
    `Rate exceeded for shard ${shardIdOf(shard)} in stream ${inAccount(name)}.`,
  )
}

function childrenOf({ stream, shard }: ShardOfStream): readonly object[] {
  return stream.shards
    .filter(({ parents }) => parents.includes(shard.id))
    .map((child) => ({
      ShardId: shardIdOf(child.id),
      ParentShards: child.parents.map(shardIdOf),
      HashKeyRange: hashKeyRange(child),
    }))
}

/** Fetches the records for one page. */
class PageReader {
  readonly records: ReceivedRecord[] = []
  bytes = 0
  offset: number
  /** The partition's last stable offset. */
  stableOffset = 0
  /** The timestamp of the last record that was seen, or -1. */
  lastTimeMs = -1
  readonly #gateway: Gateway
  readonly #position: ShardPosition
  readonly #options: ReadOptions & { readonly maxBytes: number }
  #found: ShardOfStream
  #isFull = false

  constructor(
    gateway: Gateway,
    position: ShardPosition,
    found: ShardOfStream,
    options: ReadOptions & { readonly maxBytes: number },
  ) {
    this.#gateway = gateway
    this.#position = position
    this.#found = found
    this.#options = options
    this.offset = Math.max(position.offset, found.shard.startOffset)
  }

  async run(): Promise<void> {
    const { endOffset = Infinity } = this.#found.shard
    for (let fetches = 0; fetches < MAX_FETCHES && this.offset < endOffset; fetches++) {
      const from = this.offset
      const fetched = await this.#fetch()
      if (fetched.kind === 'belowStart') this.offset = fetched.startOffset
      // Beyond the end there is nothing to read yet.
      if (fetched.kind === 'beyondEnd') return
      if (fetched.kind !== 'records') continue
      this.stableOffset = fetched.data.lastStableOffset
      await this.#take(fetched.data, endOffset)
      if (this.#isFull || this.offset === from || this.offset >= this.stableOffset) return
    }
  }

  #fetch(): Promise<Fetched> {
    const gateway = this.#gateway
    const { client } = gateway
    const { limit, maxBytes: maxPageBytes } = this.#options
    const { length } = this.records
    const recordBytes = length === 0 ? GUESSED_RECORD_BYTES : this.bytes / length + 16
    const wantedBytes = Math.min((limit - length) * recordBytes, maxPageBytes - this.bytes)
    const maxBytes = Math.ceil(wantedBytes) + MIN_FETCH_BYTES
    let attempts = 0
    return client.withRetries(async () => {
      if (attempts++ > 0) {
        const position = this.#position
        this.#found = await shardOf(gateway, position, gateway.streams.current(position.streamName))
      }
      const { stream, shard } = this.#found
      const { partition } = shard
      const { name: topic, topicId, leaders } = stream.topic
      const from = { topic, topicId, partition, offset: this.offset }
      const options = { isolation: 'read_committed', maxWaitMs: 0, maxBytes } as const
      const [fetched] = await fetchFrom(client, leaders[partition] ?? -1, [from], options)
      if (fetched === undefined) throw new BrokerError(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
      if ('error' in fetched) throw fetched.error
      return fetched
    })
  }

  async #take(fetched: FetchedPartition, endOffset: number): Promise<void> {
    const { client, context } = this.#gateway
    const { stream } = this.#found
    const horizonMs = trimHorizonMs(stream.topic, context.env.clock.now())
    const budget = new TimeBudget(client.world.clock)
    let hasExpired = false
    for (const batch of fetchedBatches(fetched)) {
      const records = recordsOfBatch(stream.name, batch, this.offset, (unreadable) =>
        context.env.logger.warn(unreadable, 'Kinesis readers skip a batch that cannot be read'),
      )
      let step = records.next()
      for (; !step.done; step = records.next()) {
        const record = step.value
        // Kafka deletes only whole segments, so expired records are filtered here. A timestamp from
        // before the stream's creation is a producer's own, and does not tell when the record
        // arrived.
        hasExpired = record.timestampMs < horizonMs && record.timestampMs >= stream.createdMs
        if (record.offset >= endOffset || !(hasExpired || this.#add(record))) {
          this.offset = record.offset
          this.#isFull = true
          return
        }
        this.lastTimeMs = record.timestampMs
      }
      this.offset = Math.max(this.offset, step.value)
      if (budget.isOver(true)) await budget.pause()
    }
    if (hasExpired && this.records.length === 0 && this.offset < this.stableOffset) {
      const unexpired = await firstOffsetFrom(this.#gateway, this.#found, horizonMs)
      this.offset = Math.max(this.offset, unexpired)
    }
    this.#isFull = this.records.length >= this.#options.limit
  }

  /** Adds a record to the page. Returns false if the page has no room for it. */
  #add(record: ReceivedRecord): boolean {
    const { limit, maxBytes, mayGrow } = this.#options
    const bytes = this.bytes + (record.key?.length ?? 0) + (record.value?.length ?? 0)
    const { length } = this.records
    if (length >= limit || (bytes > maxBytes && length > 0)) return false
    if (mayGrow?.(bytes) === false) {
      if (length > 0) return false
      throw rateExceeded(this.#found.stream, this.#position.shard)
    }
    this.records.push(record)
    this.bytes = bytes
    return true
  }
}
