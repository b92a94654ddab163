import { ErrorCode } from '#protocol'
import { BrokerError } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../client/offsets.ts'
import { Reader } from '../../client/reader.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import { hasStateConfigs } from '../../config/own-topics.ts'
import { type Logger, NetworkError, type Timer } from '../../env/env.ts'
import { endOfTurn, within } from '../../env/pause.ts'
import { LastingFailure } from './lasting-failure.ts'
import { correctAndTell } from './review.ts'
import { ensureTopic, findTopic, longestRestMs, type WantedTopic } from './topics.ts'

export interface Followed {
  readonly topic: WantedTopic
  /** If true, the records that are already in the topic at the start are skipped. */
  readonly skipsOld?: boolean
  /** Called with committed records, in order per partition. They come again if it rejects. */
  apply(records: readonly ReceivedRecord[]): void | Promise<void>
  /**
   * If true, reading restarts when the log start moves, or the leader has not answered for so long
   * that tombstones may be gone. So memory matches the topic.
   */
  readonly isState?: boolean
  /** Called before the first records, and whenever reading restarts, as for a recreated topic. */
  begin?(): void | Promise<void>
  /** If set, the follower closes and calls this instead of restarting or recreating the topic. */
  onLoss?(): void
  /** Called when records were removed from the log before the follower had read them. */
  onRemoved?(partition: number, count: number): void
}

/** A place in a topic: for each partition, the next offset. */
export interface Cursor {
  readonly topicId: string
  /** A partition that is missing is at its start. */
  readonly offsets: Readonly<Record<number, number>>
}

interface Waiter {
  readonly cursor: Cursor
  readonly resolve: () => void
}

/** The interval of the check for new partitions, new leaders and the deletion of the topic. */
const LOOK_MS = 1_000
const MAX_WAIT_MS = 5_000
/** After this time without an answer, another broker may be the leader. */
const SILENCE_MS = 3_000
/** The records of one part are applied in one turn of the event loop. */
const PART_BYTES = 256 * 1024

/** Reads all partitions of a topic for as long as it lives, and creates it when it is missing. */
export class Follower {
  readonly #client: KafkaClient
  /** A client with a short timeout, for ListOffsets requests. */
  readonly #impatient: KafkaClient
  readonly #logger: Logger
  readonly #failure: LastingFailure
  readonly #followed: Followed
  readonly #waiters = new Set<Waiter>()
  #topicId = ''
  #leaders: readonly number[] = []
  /** The log start offset of each partition when reading began. Empty unless `isState` is set. */
  #starts: readonly number[] = []
  /** When the leaders have last told these offsets. */
  #answeredMs = 0
  /** The next offset to apply in each partition. */
  #offsets: number[] = []
  /** Counts the calls of `apply`, so that `reach` can tell whether there is progress. */
  #parts = 0
  #reader: Reader | undefined
  #timer: Timer | undefined
  #looking: Promise<unknown> = Promise.resolve()
  /** A queued request for the end offsets. Callers can share it, since it is not sent yet. */
  #nextEnd: Promise<Cursor> | undefined
  #isClosed = false

  constructor(client: KafkaClient, logger: Logger, followed: Followed) {
    this.#client = client
    this.#impatient = client.fork(undefined, SILENCE_MS)
    this.#logger = logger
    this.#failure = new LastingFailure(client.world.clock, logger, `reading ${followed.topic.name}`)
    this.#followed = followed
  }

  get topicId(): string {
    return this.#topicId
  }

  /** Resolves when all that is committed by now is applied. The first call starts the reading. */
  async catchUp(): Promise<void> {
    await this.reach(await this.end())
  }

  /** Resolves to the place after all that is committed by now. */
  end(): Promise<Cursor> {
    this.#nextEnd ??= this.#inTurn(async () => {
      this.#nextEnd = undefined
      await this.#look()
      return { topicId: this.#topicId, offsets: { ...(await this.#offsetsAt('latest')) } }
    })
    return this.#nextEnd
  }

  /**
   * Resolves when all records before the cursor are applied. Rejects if there is no progress within
   * the client's timeout.
   */
  async reach(cursor: Cursor): Promise<void> {
    const { world, settings } = this.#client
    while (!this.#hasReached(cursor)) {
      const before = this.#parts
      const waiter = { cursor, resolve: () => {} }
      const reached = new Promise<void>((resolve) => {
        waiter.resolve = resolve
      })
      this.#waiters.add(waiter)
      await within(world.clock, settings.timeoutMs, reached, () => this.#waiters.delete(waiter))
      if (this.#parts !== before || this.#hasReached(cursor)) continue
      const reason = `cannot read ${this.#followed.topic.name} to its end`
      throw new BrokerError(ErrorCode.REQUEST_TIMED_OUT, reason)
    }
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#stopReading()
    this.#impatient.close()
    this.#wake()
  }

  #inTurn<Value>(run: () => Promise<Value>): Promise<Value> {
    const result = this.#looking.then(run, run)
    this.#looking = result
    return result
  }

  async #look(startsAgain = false): Promise<void> {
    if (this.#isClosed) throw new NetworkError('ECANCELED', 'the service is closed')
    const { topic, skipsOld, isState, onLoss } = this.#followed
    this.#timer ??= this.#lookLater()
    const isFirst = this.#topicId === ''
    const found = await (onLoss && !isFirst
      ? this.#client.withRetries(() => findTopic(this.#client, topic.name))
      : ensureTopic(this.#client, topic))
    if (this.#isClosed) return
    const isNew = found?.topicId !== this.#topicId || startsAgain
    if (found === undefined || (isNew && onLoss && !isFirst)) {
      this.close()
      return onLoss?.()
    }
    const { topicId, leaders } = found
    if (isNew) {
      this.#stopReading()
      if (hasStateConfigs(topic.name)) await correctAndTell(this.#client, topic.name, this.#logger)
      const starts = isState ? await this.#offsetsAt('earliest', leaders.length) : []
      await this.#followed.begin?.()
      this.#starts = starts
      this.#answeredMs = this.#client.world.clock.monotonicMs()
      const skips = skipsOld && isFirst
      this.#offsets = skips ? await this.#offsetsAt('latest', leaders.length) : [...starts]
      this.#topicId = topicId
      this.#wake()
    }
    // Fetches restart after a change of leader, since the former one may be frozen or cut off.
    if (`${leaders}` !== `${this.#leaders}`) this.#reader?.assign(this.#reader.undelivered)
    this.#leaders = leaders
    if (this.#isClosed || (this.#reader && leaders.length <= this.#offsets.length)) return
    while (this.#offsets.length < leaders.length) this.#offsets.push(0)
    this.#stopReading()
    void this.#read()
  }

  #lookLater(): Timer {
    return this.#client.world.clock.after(LOOK_MS, async () => {
      await this.#inTurn(() => this.#check()).catch((error: unknown) => this.#failed(error))
      if (!this.#isClosed) this.#timer = this.#lookLater()
    })
  }

  async #check(): Promise<void> {
    const { topic, isState } = this.#followed
    await this.#look()
    if (!isState) return
    const starts = await this.#offsetsAt('earliest', this.#starts.length)
    const nowMs = this.#client.world.clock.monotonicMs()
    const hasRested = nowMs - this.#answeredMs > longestRestMs(topic.name)
    const hasMoved = starts.some((start, at) => start > (this.#starts[at] ?? 0))
    if (hasRested || hasMoved) await this.#look(true)
    this.#answeredMs = nowMs
  }

  async #offsetsAt(place: 'earliest' | 'latest', length = this.#offsets.length): Promise<number[]> {
    const topic = this.#followed.topic.name
    const time = OffsetTime[place]
    const questions = Array.from({ length }, (_, partition) => ({ topic, partition, time }))
    const found = await listOffsets(this.#impatient, questions, 'read_committed')
    return found.map(({ offset }) => offset)
  }

  async #read(): Promise<void> {
    const topic = this.#followed.topic.name
    const reader = new Reader(this.#client, {
      isolation: 'read_committed',
      reset: 'earliest',
      maxWaitMs: MAX_WAIT_MS,
      partBytes: PART_BYTES,
      takesTurns: true,
      onReset: ({ partition, offset }, next) => {
        // A reset from offset 0 is no loss: reading begins at 0 wherever the log starts.
        if (offset > 0 && next > offset) this.#followed.onRemoved?.(partition, next - offset)
      },
      onUnreadable: (batch) => this.#logger.warn(batch, 'a batch of a state topic cannot be read'),
    })
    this.#reader = reader
    reader.assign(this.#offsets.map((offset, partition) => ({ topic, partition, offset })))
    try {
      // Removed or aborted records move the position without ending a wait, so the first is short.
      for (let waitMs = 100; this.#reader === reader;) {
        const records = await reader.next(waitMs)
        if (this.#reader === reader && records.length > 0) await this.#followed.apply(records)
        if (this.#reader !== reader) return
        for (const { partition, offset } of reader.undelivered) this.#offsets[partition] = offset
        this.#wake()
        this.#failure.succeeded()
        this.#parts += Math.sign(records.length)
        if (records.length > 0) await endOfTurn(this.#client.world.clock)
        waitMs = this.#waiters.size > 0 ? 100 : LOOK_MS
      }
    } catch (error) {
      if (this.#reader !== reader) return
      // The next periodic check starts a new reader.
      this.#stopReading()
      this.#failed(error)
    }
  }

  #stopReading(): void {
    this.#reader?.close()
    this.#reader = undefined
  }

  #hasReached({ topicId, offsets }: Cursor): boolean {
    if (topicId !== this.#topicId || this.#isClosed) return true
    return this.#offsets.every((offset, partition) => offset >= (offsets[partition] ?? 0))
  }

  #wake(): void {
    for (const waiter of this.#waiters) {
      if (!this.#hasReached(waiter.cursor)) continue
      this.#waiters.delete(waiter)
      waiter.resolve()
    }
  }

  #failed(error: unknown): void {
    if (!this.#isClosed) this.#failure.failed(error)
  }
}
