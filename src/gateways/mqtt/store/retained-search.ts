import { coalesceCalls } from '../../../base/coalesced.ts'
import { loggable } from '../../../base/loggable.ts'
import { NameMap } from '../../../base/name-map.ts'
import { BrokerError } from '../../../client/broker-error.ts'
import {
  type FetchedPartition,
  fetchedBatches,
  recordsOfBatch,
} from '../../../client/fetched-batches.ts'
import { fetchFrom } from '../../../client/fetcher.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { UnreadableBatch } from '../../../client/received-records.ts'
import type { Clock, Logger, Timer } from '../../../env/env.ts'
import { within } from '../../../env/pause.ts'
import { eachInChunks, TimeBudget } from '../../../env/time-budget.ts'
import { codecOf, lastOffsetOf } from '../../../records/batch.ts'
import { LastingFailure } from '../../../services/state/lasting-failure.ts'
import { type Partition, type Partitions, SILENCE_MS } from '../routing/partitions.ts'
import { hasReached, isFrom, laterOf, offsetIn, type Positions } from '../routing/positions.ts'
import { RETAIN_HEADER, RecordMessage } from '../routing/records.ts'
import type { Routes } from '../routing/routes.ts'
import type { Losses } from './losses.ts'
import type { Nodes } from './nodes.ts'
import { NO_ROOM, type Retained } from './retained.ts'
import { bytesOf, isSame, isSamePartition } from './retained-copy.ts'
import type { StateLog } from './state-log.ts'
import { decode, encode, Kind } from './topic.ts'

const ROUND_MS = 1_000
/** A node pauses this much longer for each node with a lower id, so the lowest does most work. */
const RANK_MS = 10_000
/** No client waits for a round of the search that has taken longer than this. */
const PATIENCE_MS = 5_000
const FETCH = { isolation: 'read_committed', maxWaitMs: 0, maxBytes: 1024 * 1024 } as const
/** After so many bytes, the messages that were found in them are stored. */
const HELD_BYTES = 32 * 1024 * 1024

interface SearchContext {
  readonly logger: Logger
  readonly routes: Routes
  readonly partitions: Partitions
  readonly log: StateLog
  readonly nodes: Nodes
  readonly retained: Retained
  readonly losses: Losses
}

interface Round {
  readonly from: Positions
  readonly ends: Positions
  /** The `version` of the retained messages before the round asked for the ends of the log. */
  readonly version: number
  /** The offset up to which the round has read each partition. */
  readonly offsets: Map<Partition, number>
  /** The last message with RETAIN that was found for each MQTT topic. */
  readonly found: NameMap<RecordMessage>
  readonly budget: TimeBudget
  heldBytes: number
}

/**
 * Searches the routed topics for records with RETAIN that the state topic lacks: those of Kafka
 * producers, and of gateways that died in between. Any number of nodes may do so at once.
 */
export class RetainedSearch {
  readonly #context: SearchContext
  readonly #client: KafkaClient
  readonly #clock: Clock
  readonly #failure: LastingFailure
  readonly #round = coalesceCalls(() => this.#tryRound())
  /** Stores how far the search has got. */
  readonly save = coalesceCalls(() => this.#save())
  #stored: Positions = []
  /** True after an upgrade: the old release retained for its clients, but kept no deletions. */
  #isUpgrade = false
  #beganMs: number | undefined
  #timer: Timer | undefined
  #isClosed = false

  constructor(client: KafkaClient, context: SearchContext) {
    const { log, logger, retained } = context
    this.#context = context
    this.#client = client.fork(undefined, SILENCE_MS)
    this.#clock = client.world.clock
    this.#failure = new LastingFailure(this.#clock, logger, 'retaining records for MQTT')
    log.on(Kind.copied, (_, { value }) => {
      this.#stored = decode<{ positions: Positions }>(value?.toString())?.positions ?? []
      retained.copied = laterOf(retained.copied, this.#stored)
    })
  }

  /** Starts the search. Call it when the state topic has been read. */
  start(): void {
    this.#isUpgrade = this.#stored.length === 0 && this.#context.retained.hasOldFormat
    void this.#repeat()
  }

  /** Waits until all records, or those before `ends`, are retained; gives up if that is slow. */
  async catchUp(ends?: Positions): Promise<void> {
    if (ends !== undefined && hasReached(this.#context.retained.copied, ends)) return
    const takenMs = this.#beganMs === undefined ? 0 : this.#clock.monotonicMs() - this.#beganMs
    await within(this.#clock, PATIENCE_MS - takenMs, this.#round(), () => undefined)
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  async #repeat(): Promise<void> {
    const { log, nodes } = this.#context
    await this.#round().then(this.save).catch(log.logFailure)
    if (this.#isClosed) return
    this.#timer = this.#clock.after(ROUND_MS + nodes.rank * RANK_MS, () => void this.#repeat())
  }

  async #save(): Promise<void> {
    const { log, retained } = this.#context
    const positions = retained.copied
    if (hasReached(positions, this.#stored) && hasReached(this.#stored, positions)) return
    await log.append(Kind.copied, '', { value: Buffer.from(encode({ positions })) })
  }

  async #tryRound(): Promise<void> {
    this.#beganMs = this.#clock.monotonicMs()
    try {
      await this.#client.withRetries(() => this.#search())
      this.#failure.succeeded()
    } catch (error) {
      if (!this.#isClosed) this.#failure.failed(error)
    }
    this.#beganMs = undefined
  }

  async #search(): Promise<void> {
    const { partitions, retained } = this.#context
    const { version, copied } = retained
    const ends = await partitions.ends()
    // The search goes back if a log was truncated, because new records reuse those offsets.
    const from = partitions.positions((each) =>
      offsetIn(offsetIn(copied, each) > offsetIn(ends, each) ? ends : retained.copied, each),
    )
    retained.copied = from
    const budget = new TimeBudget(this.#clock)
    const round: Round = {
      from,
      ends,
      version,
      budget,
      offsets: new Map(),
      found: new NameMap(),
      heldBytes: 0,
    }
    // This refreshes the addresses of the leaders.
    if (!hasReached(from, ends)) await this.#client.nodes()
    for (const partition of partitions.all) await this.#read(round, partition)
    await this.#store(round)
    this.#isUpgrade = false
  }

  async #read(round: Round, source: Partition): Promise<void> {
    const { topic, topicId, partition, leader } = source
    for (let offset = offsetIn(round.from, source); offset < offsetIn(round.ends, source);) {
      const position = { topic, topicId, partition, offset }
      const [fetched] = await fetchFrom(this.#client, leader, [position], FETCH)
      if (fetched === undefined) continue
      if ('error' in fetched) throw fetched.error
      if (fetched.kind === 'records') {
        for (const batch of fetchedBatches(fetched.data))
          await this.#take(round, source, batch, offset)
      } else if (fetched.kind === 'belowStart') {
        const fields = {
          topic,
          partition,
          offset,
          reason: 'they were removed before they were read',
        }
        // Records removed before a topic got its route are no loss, so offset 0 is not counted.
        if (offset > 0)
          this.#context.losses.add('not_retained', fetched.startOffset - offset, fields)
        round.offsets.set(source, fetched.startOffset)
      }
      const next = round.offsets.get(source) ?? offset
      // The remaining records are behind an open transaction, or still loading from tiered storage.
      if (next === offset) return
      offset = next
    }
  }

  async #take(round: Round, source: Partition, batch: FetchedPartition, from: number) {
    const { routes, losses } = this.#context
    const { found, budget, offsets } = round
    const bytes = batch.records?.[0]
    if (bytes === undefined) return
    // Searching the bytes for the header's name costs far less than parsing the records.
    const mayRetain = codecOf(bytes, 0) !== 0 || bytes.includes(RETAIN_HEADER)
    const unreadable = (each: UnreadableBatch) =>
      losses.add('not_retained', each.lastOffset + 1 - each.offset, each)
    round.heldBytes += bytes.length
    for (const record of mayRetain ? recordsOfBatch(source.topic, batch, from, unreadable) : []) {
      round.heldBytes += bytesOf('', record)
      const message = new RecordMessage(record)
      if (routes.retains(message) && !message.isLateWill) {
        const before = found.get(message.topic)
        if (!before || !isNewerElsewhere(before, message)) found.set(message.topic, message)
      }
      offsets.set(source, record.offset + 1)
      if (round.heldBytes > HELD_BYTES) await this.#store(round)
      else if (budget.isOver()) await budget.pause()
    }
    offsets.set(source, lastOffsetOf(bytes, 0) + 1)
  }

  async #store(round: Round): Promise<void> {
    const { partitions, retained, log } = this.#context
    const read = partitions.positions(
      (each) => round.offsets.get(each) ?? offsetIn(round.from, each),
    )
    const isDue = (message: RecordMessage) => this.#isDue(message, round, read)
    const due = [...round.found.values()].filter(isDue)
    if (due.length > 0) {
      // Most of these messages are from MQTT clients, and their gateways are already retaining
      // them.
      await log.catchUp()
      await eachInChunks(this.#clock, due, (message) => this.#copy(message, () => isDue(message)))
      await log.catchUp()
    }
    retained.copied = laterOf(read, retained.copied)
    round.found.clear()
    round.heldBytes = 0
  }

  /** True if the message, the last of its topic before `read`, still has to be retained. */
  #isDue(message: RecordMessage, { from, ends, version }: Round, read: Positions): boolean {
    const { retained } = this.#context
    // Another node has already searched past this message.
    if (!isFrom(message, retained.copied)) return false
    if (this.#isUpgrade && message.hasOrigin && message.payload.length > 0) return false
    const latest = retained.latest(message.topic)
    if (latest === undefined) return true
    const kept = latest.message
    const hasLostRecord = latest.offset <= version && isFrom(kept, ends)
    if (hasLostRecord || !isFrom(kept, from)) return true
    if (kept.isLateWill) return !message.hasOrigin
    return !isSame(kept, message) && !isFrom(kept, read) && !isNewerElsewhere(kept, message)
  }

  async #copy(message: RecordMessage, isDue: () => boolean): Promise<void> {
    const { retained, losses } = this.#context
    if (!isDue()) return
    const { topic, payload, record } = message
    const refuse = (reason: string) =>
      losses.add('not_retained', 1, { name: loggable(topic), reason })
    const free = retained.reserve(topic, { value: payload.length > 0 ? payload : null, ...record })
    if (free === undefined) return refuse(NO_ROOM)
    try {
      await retained.putWhile(message, isDue)
    } catch (error) {
      if (!(error instanceof BrokerError) || error.isRetriable) throw error
      refuse(error.message)
    } finally {
      free()
    }
  }
}

/** True if `message` is in another partition than `other`, and has a later timestamp. */
function isNewerElsewhere(message: RecordMessage, other: RecordMessage): boolean {
  return !isSamePartition(message, other) && message.record.timestampMs > other.record.timestampMs
}
