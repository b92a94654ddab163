import { ErrorCode } from '#protocol'
import { BrokerError, errorOfLeader } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { connectToLeader } from '../../client/leaders.ts'
import { OffsetTime, offsetsOfLeader } from '../../client/offsets.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import type { Position } from '../../client/topic-partition.ts'
import {
  TransactionAbortableError,
  TransactionalProducer,
} from '../../client/transactional-producer.ts'
import { pause } from '../../env/pause.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import { TopicCipher } from './encrypted-topics.ts'
import { type OffsetRange, readState } from './read-state.ts'
import { inOrderOfTime } from './record-order.ts'
import { ensureStateTopic, findTopic, longestRestMs } from './topics.ts'

export interface StateTopicOptions {
  readonly client: KafkaClient
  readonly topic: string
  /** All writers of the topic must use the same transactional id, so that they fence each other. */
  readonly transactionalId: string
  /** See `ensureStateTopic`. */
  readonly replicationFactor?: number | undefined
  readonly state: LogState
  /** Called when a topic from which records were read turns out to be deleted. */
  readonly onLoss?: () => void
  /** Called when a topic is seen for the first time, or another one of its name. */
  readonly onOpen?: () => void
}

/** The in-memory state that a service builds from the records of the topic. */
export interface LogState {
  /** Called for each stored record, in order. */
  apply(record: KeyAndValue, stored: ReceivedRecord): void
  /** Called when the topic was deleted. */
  clear(): void
  /** Called before the first record of a partition. The records before its start were deleted. */
  beginAt?(logStartOffset: number): void
  /** Orders records of the same millisecond in a topic with several partitions, lowest first. */
  rankOf?(key: string): number
  /** Returns further records to store at the end of a change, which begins at `offset`. */
  trailerOf?(change: readonly KeyAndValue[], offset: number): readonly KeyAndValue[]
}

export interface KeyAndValue {
  readonly key: string
  /** Null deletes the key. */
  readonly value: string | null
}

export interface Decision<Result> {
  readonly records: readonly KeyAndValue[]
  readonly result: Result
}

/** Computes the records of a change. It must be quick, since all other changes wait meanwhile. */
type Decide<Result> = () => Decision<Result> | Promise<Decision<Result>>

interface PartitionRange extends OffsetRange {
  readonly partition: number
}

const TRANSACTION_TIMEOUT_MS = 10_000
/**
 * How often and at which intervals to look whether another node is in the middle of a change.
 */
const MAX_LOOKS = 20
const LOOK_PAUSE_MS = 25
/** The pauses between checks for the commit marker, which comes sooner than a client's retry. */
const MARKER_PAUSES_MS = [0, 2, 4, 8]

/**
 * A compacted topic with the state of a service. Any number of nodes may use it at the same
 * time: each change is a transaction with the same transactional id, so whoever writes next shuts
 * out the others (KIP-98). They then read what was written, and decide again.
 *
 * New keys go to partition 0. A topic that somebody else has created and filled may have more
 * partitions, so all are read, and a key stays in the partition that has it.
 */
export class StateTopic {
  readonly #options: StateTopicOptions
  readonly #cipher: TopicCipher
  /** The state is `cleared` if the first read has met secrets that it cannot decrypt. */
  #state: 'loading' | 'loaded' | 'cleared' = 'loading'
  /** The next offset to read, by partition. */
  #nextOffsets: number[] = []
  /** The partition of each key that is not in partition 0. */
  readonly #partitions = new Map<string, number>()
  #topicId: string | undefined
  /** How often the state was cleared. */
  #starts = 0
  /** When the last complete read began, by the wall clock, as compaction counts. */
  #readMs = Number.POSITIVE_INFINITY
  #writer: TransactionalProducer | undefined
  #catchingUp: Promise<void> | undefined
  /** The read that follows the running one, which may miss records that later callers must see. */
  #next: Promise<void> | undefined
  #changing: Promise<unknown> = Promise.resolve()

  constructor(options: StateTopicOptions) {
    this.#options = options
    this.#cipher = new TopicCipher(options.client, options.topic)
  }

  /** Applies all records that are committed by now. May reject with `SecretsUnreadable`. */
  catchUp(): Promise<void> {
    if (this.#catchingUp === undefined) {
      this.#catchingUp = this.#read().finally(() => {
        this.#catchingUp = undefined
      })
      return this.#catchingUp
    }
    const again = () => {
      this.#next = undefined
      return this.catchUp()
    }
    this.#next ??= this.#catchingUp.then(again, again)
    return this.#next
  }

  /**
   * Stores the records that `decide` returns, all or none, applies them, and resolves to its
   * result. `decide` sees everything stored so far, and is called again if another node was
   * faster. What it throws is passed on.
   */
  change<Result>(decide: Decide<Result>): Promise<Result> {
    const run = () => this.#options.client.withRetries(() => this.#tryToChange(decide))
    const changing = this.#changing.then(run, run)
    this.#changing = changing
    return changing
  }

  /** Returns a record as it is stored, for a writer that needs no transaction. */
  encode({ key, value }: KeyAndValue): Pick<ReceivedRecord, 'key' | 'value'> {
    const bytes = { key: Buffer.from(key), value: value === null ? null : Buffer.from(value) }
    return this.#cipher.encrypt(bytes)
  }

  /** Clears the state, so that the next read starts from the beginning of the topic. */
  forget(): void {
    this.#topicId = undefined
    this.#startAgain()
  }

  async #tryToChange<Result>(decide: Decide<Result>): Promise<Result> {
    await this.catchUp()
    // Without a change there is no need to create the topic, or to shut out another node.
    let decision = await decide()
    if (decision.records.length === 0) return decision.result
    if (this.#writer === undefined) {
      const { client, topic, replicationFactor } = this.#options
      await ensureStateTopic(client, topic, replicationFactor)
      await this.catchUp()
      this.#writer = await this.#takeOver()
      await this.catchUp()
      decision = await decide()
    }
    const writer = this.#writer
    // The topic was deleted meanwhile.
    if (writer === undefined) throw new BrokerError(ErrorCode.CONCURRENT_TRANSACTIONS)
    const { records, result } = decision
    if (records.length === 0) return result
    try {
      await this.#readUntil(await this.#commit(writer, records))
      return result
    } catch (error) {
      // The next attempt ends this transaction first, and finds out whether it was committed.
      this.#writer = undefined
      const cause = error instanceof TransactionAbortableError ? error.cause : error
      const isStale = cause instanceof BrokerError && WRITER_IS_STALE.has(cause.code)
      throw isStale ? new BrokerError(ErrorCode.CONCURRENT_TRANSACTIONS, cause.message) : cause
    }
  }

  /**
   * Reads until these records are applied. EndTxn is answered before readers can see them, and the
   * next decision depends on them.
   */
  #readUntil(positions: readonly Position[]): Promise<void> {
    const { client } = this.#options
    const isRead = ({ partition, offset }: Position) => (this.#nextOffsets[partition] ?? 0) > offset
    return client.withRetries(async () => {
      for (const pauseMs of MARKER_PAUSES_MS) {
        if (pauseMs > 0) await pause(client.world.clock, pauseMs)
        await this.catchUp()
        if (positions.every(isRead)) return
      }
      throw new BrokerError(ErrorCode.CONCURRENT_TRANSACTIONS)
    })
  }

  /** Ends any transaction in progress, and shuts out its writer. */
  async #takeOver(): Promise<TransactionalProducer> {
    const { client, transactionalId } = this.#options
    const coordinator = await client.transactionCoordinator(transactionalId)
    // Another node's transaction gets time to end, since a fenced node would only retry. The wait
    // is limited, because a node that has crashed leaves its transaction open.
    for (let looks = 0; looks < MAX_LOOKS; looks++) {
      const { transactionStates } = await coordinator.request('DescribeTransactions', {
        transactionalIds: [transactionalId],
      })
      if (transactionStates[0]?.transactionState !== 'Ongoing') break
      await pause(client.world.clock, LOOK_PAUSE_MS)
    }
    const writer = new TransactionalProducer(client, {
      transactionalId,
      transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
      // An auto-created topic would not be compacted.
      createsTopics: false,
    })
    await writer.init()
    return writer
  }

  async #commit(
    writer: TransactionalProducer,
    change: readonly KeyAndValue[],
  ): Promise<Position[]> {
    const { client, topic, state } = this.#options
    const trailer = state.trailerOf?.(change, this.#nextOffsets[0] ?? 0) ?? []
    const budget = new TimeBudget(client.world.clock)
    await writer.begin()
    const deliveries: Promise<Position>[] = []
    for (const record of change.concat(trailer)) {
      const partition = this.#partitions.get(record.key) ?? 0
      deliveries.push((await writer.send({ topic, partition, ...this.encode(record) })).delivery)
      if (budget.isOver()) await budget.pause()
    }
    const positions = await Promise.all(deliveries)
    await this.#leaders()
    if (this.#writer !== writer) {
      // The topic was created again, and the decision rests on the records of the old one.
      await writer.abort()
      throw new BrokerError(ErrorCode.CONCURRENT_TRANSACTIONS)
    }
    await writer.commit()
    return positions
  }

  /**
   * Reads up to the last stable offset, behind which there may be a transaction that is not yet
   * committed.
   */
  async #read(): Promise<void> {
    const { client } = this.#options
    for (let isDone = false; !isDone;) {
      isDone = await client.withRetries(() =>
        this.#tryToRead().catch((error: unknown) => {
          if (!(error instanceof BrokerError)) throw error
          // If the topic was deleted meanwhile, the next attempt finds that out.
          if (error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) throw errorOfLeader(error.code)
          if (error.code !== ErrorCode.OFFSET_OUT_OF_RANGE) throw error
          // The records read so far may have been deleted or truncated, so other nodes lack them.
          this.#startAgain()
          return false
        }),
      )
    }
  }

  /** Resolves to false if reading has to go on, or to start over because the state was cleared. */
  async #tryToRead(): Promise<boolean> {
    const { client, topic, state } = this.#options
    const beganMs = client.world.clock.now()
    const leaders = await this.#leaders()
    if (leaders === undefined) return true
    const starts = this.#starts
    const ranges = await Promise.all(leaders.map((id, partition) => this.#unread(id, partition)))
    if (starts !== this.#starts) return false
    const hasRested = beganMs - this.#readMs > longestRestMs(topic)
    if (hasRested && ranges.some(({ start, end }) => start < end)) {
      this.#startAgain()
      return false
    }
    for (const { partition, start } of ranges) {
      if (start > 0 && !this.#nextOffsets[partition]) state.beginAt?.(start)
    }
    let hadGap = false
    const onGap = () => {
      hadGap = true
    }
    for await (const records of this.#recordsIn(ranges, onGap)) {
      if (starts !== this.#starts) break
      for (const stored of records) {
        this.#apply(stored)
        this.#nextOffsets[stored.partition] = stored.offset + 1
      }
    }
    if (starts !== this.#starts) return false
    this.#nextOffsets = ranges.map(({ start, end }) => Math.max(start, end))
    this.#readMs = beganMs
    if (!this.#cipher.isReadable && this.#state === 'loading') {
      // The state may hold old values of the keys that cannot be decrypted, which must not be used.
      this.#state = 'cleared'
      state.clear()
    }
    this.#cipher.requireReadable()
    if (this.#state === 'cleared') {
      this.#startAgain()
      return false
    }
    this.#state = 'loaded'
    // A record beyond the ranges may have replaced one that compaction has removed.
    return !hadGap
  }

  async #unread(leaderId: number, partition: number): Promise<PartitionRange> {
    // Until its followers have fetched, a new leader answers Fetch with an end that may lie before
    // committed records. Only ListOffsets refuses meanwhile (KIP-207).
    const end = await this.#offsetAt(leaderId, partition, OffsetTime.latest)
    const next = this.#nextOffsets[partition] ?? 0
    const isFirst = next === 0 && end > 0
    const start = isFirst ? await this.#offsetAt(leaderId, partition, OffsetTime.earliest) : next
    return { partition, start, end }
  }

  async *#recordsIn(
    ranges: readonly PartitionRange[],
    onGap: () => void,
  ): AsyncGenerator<readonly ReceivedRecord[]> {
    const { client, topic, state } = this.#options
    const unread = ranges.filter(({ start, end }) => start !== end)
    const parts: (readonly ReceivedRecord[])[] = []
    for (const range of unread) {
      for await (const records of readState(client, topic, range, { onGap })) {
        if (unread.length === 1) yield records
        else parts.push(records)
      }
    }
    if (parts.length > 0) yield inOrderOfTime(parts.flat(), (key) => state.rankOf?.(key) ?? 0)
  }

  #apply(stored: ReceivedRecord): void {
    const record = this.#cipher.next(stored)
    if (record === undefined || this.#state === 'cleared') return
    const [key, value] = [record.key?.toString() ?? '', record.value?.toString() ?? null]
    if (stored.partition === 0) this.#partitions.delete(key)
    else this.#partitions.set(key, stored.partition)
    this.#options.state.apply({ key, value }, stored)
  }

  /** Resolves to undefined if there is no topic yet. Forgets what a deleted topic contained. */
  async #leaders(): Promise<readonly number[] | undefined> {
    const { client, topic } = this.#options
    const found = await findTopic(client, topic)
    if (found?.topicId !== this.#topicId) {
      if (this.#nextOffsets.some((offset) => offset > 0)) this.#options.onLoss?.()
      this.#topicId = found?.topicId
      this.#startAgain()
      if (found !== undefined) this.#options.onOpen?.()
    }
    if (found === undefined) return undefined
    if (found.leaders.length === 0 || found.leaders.some((id) => id < 0))
      throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, `${topic} has no leader`)
    return found.leaders
  }

  async #offsetAt(leaderId: number, partition: number, time: number): Promise<number> {
    const { client, topic } = this.#options
    const leader = await connectToLeader(client, leaderId)
    const asked = [{ topic, partition, time }]
    const [found] = (await offsetsOfLeader(leader, asked, 'read_committed')).values()
    if (found === undefined) throw errorOfLeader(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    return found.offset
  }

  #startAgain(): void {
    this.#nextOffsets = []
    this.#partitions.clear()
    this.#starts++
    this.#readMs = Number.POSITIVE_INFINITY
    this.#state = 'loading'
    this.#cipher.clear()
    this.#writer = undefined
    this.#options.state.clear()
  }
}

/**
 * Errors of a writer after which a new one may succeed: another node has shut it out, or the
 * topic was deleted, or is not known to all brokers yet.
 */
const WRITER_IS_STALE: ReadonlySet<number> = new Set([
  ErrorCode.PRODUCER_FENCED,
  ErrorCode.INVALID_TXN_STATE,
  ErrorCode.TRANSACTION_ABORTABLE,
  ErrorCode.UNKNOWN_PRODUCER_ID,
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
])
