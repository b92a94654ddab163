import { errorText } from '../../../base/error-text.ts'
import { hasBatches } from '../../../client/cleaned-tails.ts'
import { type FetchedPartition, type FetchOptions, fetchFrom } from '../../../client/fetcher.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { PackedRecords } from '../../../client/packed-records.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import type { Logger, Timer } from '../../../env/env.ts'
import { pause, within } from '../../../env/pause.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import { type Partition, type Partitions, SILENCE_MS } from './partitions.ts'
import { offsetIn, type Positions } from './positions.ts'

const LONG_POLL: FetchOptions = {
  isolation: 'read_committed',
  maxWaitMs: 5_000,
  maxBytes: 4 * 1024 * 1024,
  partitionMaxBytes: 1024 * 1024,
}
/** So many bytes of records are decompressed and parsed at once. */
const PART_BYTES = 256 * 1024
const REFRESH_MS = 1_000
const PAUSE_MS = 50

/** Gets each record once, in order. Returns true if handling the record may have taken long. */
export type OnRecord = (record: ReceivedRecord, partition: Partition) => boolean

/** Reads partitions from their `position` on, as records come, with a long poll for each leader. */
export class Follower {
  /** Called before the follower skips removed records, up to the partition's `startOffset`. */
  onRemoved: ((partition: Partition) => void) | undefined
  readonly #client: KafkaClient
  readonly #partitions: Partitions
  readonly #logger: Logger
  readonly #onRecord: OnRecord
  readonly #waiting = new Set<() => void>()
  /** The client that makes the long polls. Each change of leaders replaces it. */
  #polling: KafkaClient | undefined
  #timer: Timer | undefined

  constructor(client: KafkaClient, partitions: Partitions, logger: Logger, onRecord: OnRecord) {
    this.#client = client
    this.#partitions = partitions
    this.#logger = logger
    this.#onRecord = onRecord
  }

  get isRunning(): boolean {
    return this.#polling !== undefined
  }

  /** Starts the long polls. Call it again when the partitions or their leaders have changed. */
  start(): void {
    this.#polling?.close()
    const client = this.#client.fork(undefined, SILENCE_MS)
    this.#polling = client
    for (const [leader, led] of Map.groupBy(this.#partitions.all, (each) => each.leader)) {
      if (leader >= 0) void this.#follow(client, leader, led)
    }
    this.#refreshLater()
    this.#wake()
  }

  stop(): void {
    this.#polling?.close()
    this.#polling = undefined
    this.#timer?.cancel()
    this.#wake()
  }

  /** Resolves to whether all records before the positions were read within the time limit. */
  async reach(positions: Positions, limitMs: number): Promise<boolean> {
    const isThere = () =>
      this.#partitions.all.every((each) => each.position >= offsetIn(positions, each))
    if (isThere()) return true
    let check = (): void => undefined
    const reached = new Promise<boolean>((resolve) => {
      check = () => {
        if (isThere() || !this.isRunning) resolve(this.isRunning)
      }
    })
    this.#waiting.add(check)
    const result = await within(this.#client.world.clock, limitMs, reached, () => false)
    this.#waiting.delete(check)
    return result
  }

  #wake(): void {
    for (const check of this.#waiting) check()
  }

  #refreshLater(): void {
    this.#timer?.cancel()
    const isInTrouble = this.#partitions.all.some(({ leader }) => leader < 0)
    this.#timer = this.#client.world.clock.after(isInTrouble ? PAUSE_MS : REFRESH_MS, async () => {
      await this.#refresh()
      if (this.isRunning) this.#refreshLater()
    })
  }

  #refresh(): Promise<void> {
    return this.#partitions.refresh().catch((error: unknown) => this.#failed(error))
  }

  #failed(error: unknown): void {
    this.#logger.debug({ error: errorText(error) }, 'reading for MQTT has failed, and is repeated')
  }

  async #follow(client: KafkaClient, leader: number, led: Partition[]): Promise<void> {
    while (this.#polling === client) {
      try {
        const positions = led.map((source) => {
          const { topic, topicId, partition, position: offset } = source
          return { topic, topicId, partition, offset, source }
        })
        const results = await fetchFrom(client, leader, positions, LONG_POLL)
        const budget = new TimeBudget(client.world.clock)
        let failure: Error | undefined
        for (const fetched of results) {
          if (this.#polling !== client) break
          const { source } = fetched.position
          if ('error' in fetched) failure ??= fetched.error
          else if (fetched.kind !== 'records') {
            source.startOffset = fetched.startOffset
            if (source.position < source.startOffset) this.onRemoved?.(source)
            source.position = fetched.nearestOffset
          } else if (hasBatches(fetched.data))
            await this.#take(client, source, fetched.data, budget)
        }
        this.#wake()
        if (failure !== undefined) throw failure
        // The partitions take turns at being first, since a full response omits the last ones.
        led.push(...led.splice(0, 1))
      } catch (error) {
        if (this.#polling !== client) return
        this.#failed(error)
        await pause(client.world.clock, PAUSE_MS)
        await this.#refresh()
        // This refreshes the addresses of the leaders.
        await client.nodes().catch((cause: unknown) => this.#failed(cause))
      }
    }
  }

  async #take(
    client: KafkaClient,
    partition: Partition,
    fetched: FetchedPartition,
    budget: TimeBudget,
  ): Promise<void> {
    const from = { topic: partition.topic, partition: partition.partition }
    const packed = new PackedRecords(
      fetched,
      { offset: partition.position, ...from },
      Number.POSITIVE_INFINITY,
      (batch) => this.#logger.warn(batch, 'MQTT skips a batch that cannot be read'),
    )
    for (let part = packed.take(PART_BYTES); part.length > 0; part = packed.take(PART_BYTES)) {
      for (const record of part) {
        const mayBeLong = this.#onRecord(record, partition)
        partition.position = record.offset + 1
        if (!budget.isOver(mayBeLong)) continue
        await budget.pause()
        if (this.#polling !== client) return
      }
    }
    partition.position = Math.max(partition.position, packed.nextOffset)
  }
}
