import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../../client/broker-error.ts'
import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../../../client/offsets.ts'
import { Reader } from '../../../../client/reader.ts'
import { describeUnreadable, type ReceivedRecord } from '../../../../client/received-records.ts'
import { hasStateConfigs } from '../../../../config/own-topics.ts'
import type { Logger, Timer } from '../../../../env/env.ts'
import { within } from '../../../../env/pause.ts'
import { correctAndTell } from '../../../../services/state/review.ts'
import { ensureTopic, type WantedTopic } from './topics.ts'

export interface Followed {
  readonly topic: WantedTopic
  /** Leaves out the records that are there when it begins. */
  readonly skipsOld?: boolean
  /** Gets committed records, those of each partition in order; again if it rejects. */
  apply(records: readonly ReceivedRecord[]): void | Promise<void>
  /** Called before the first records, and whenever the topic is another one of that name. */
  begin?(): void | Promise<void>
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

/** How soon it notices more partitions, or that the topic was deleted. */
const LOOK_MS = 3_000
/** The records of one part are applied in one turn of the event loop. */
const PART_BYTES = 256 * 1024

/** Reads all partitions of a topic for as long as it lives, and creates it when it is missing. */
export class Follower {
  readonly #client: KafkaClient
  readonly #logger: Logger
  readonly #followed: Followed
  readonly #waiters = new Set<Waiter>()
  #topicId = ''
  /** What is applied, by partition. */
  #offsets: number[] = []
  #reader: Reader | undefined
  #timer: Timer | undefined
  #looking: Promise<unknown> = Promise.resolve()
  /** A look that has not begun, and so sees all that is stored by now. */
  #nextEnd: Promise<Cursor> | undefined
  #isClosed = false

  constructor(client: KafkaClient, logger: Logger, followed: Followed) {
    this.#client = client
    this.#logger = logger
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
      return { topicId: this.#topicId, offsets: { ...(await this.#endOffsets()) } }
    })
    return this.#nextEnd
  }

  /** Resolves when all before the cursor is applied. Rejects after the timeout of the client. */
  async reach(cursor: Cursor): Promise<void> {
    if (this.#hasReached(cursor)) return
    const { world, settings } = this.#client
    const waiter = { cursor, resolve: () => {} }
    const reached = new Promise<void>((resolve) => {
      waiter.resolve = resolve
    })
    this.#waiters.add(waiter)
    await within(world.clock, settings.timeoutMs, reached, () => {
      this.#waiters.delete(waiter)
      const reason = `cannot read ${this.#followed.topic.name} to its end`
      return Promise.reject(new BrokerError(ErrorCode.REQUEST_TIMED_OUT, reason))
    })
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#stopReading()
    this.#wake()
  }

  #inTurn<Value>(run: () => Promise<Value>): Promise<Value> {
    const result = this.#looking.then(run, run)
    this.#looking = result
    return result
  }

  async #look(): Promise<void> {
    this.#lookLater()
    const { topic, skipsOld } = this.#followed
    const { topicId, partitionCount } = await ensureTopic(this.#client, topic)
    if (topicId !== this.#topicId) {
      this.#stopReading()
      if (hasStateConfigs(topic.name)) await correctAndTell(this.#client, topic.name, this.#logger)
      await this.#followed.begin?.()
      this.#offsets = skipsOld && this.#topicId === '' ? await this.#endOffsets(partitionCount) : []
      this.#topicId = topicId
      this.#wake()
    }
    if (this.#isClosed || (this.#reader && partitionCount <= this.#offsets.length)) return
    while (this.#offsets.length < partitionCount) this.#offsets.push(0)
    this.#stopReading()
    void this.#read()
  }

  #lookLater(): void {
    this.#timer?.cancel()
    if (this.#isClosed) return
    this.#timer = this.#client.world.clock.after(LOOK_MS, () => {
      this.#inTurn(() => this.#look()).catch((error: unknown) => this.#failed(error))
    })
  }

  async #endOffsets(length = this.#offsets.length): Promise<number[]> {
    const topic = this.#followed.topic.name
    const time = OffsetTime.latest
    const questions = Array.from({ length }, (_, partition) => ({ topic, partition, time }))
    const ends = await listOffsets(this.#client, questions, 'read_committed')
    return ends.map(({ offset }) => offset)
  }

  async #read(): Promise<void> {
    const topic = this.#followed.topic.name
    const reader = new Reader(this.#client, {
      isolation: 'read_committed',
      reset: 'earliest',
      maxWaitMs: LOOK_MS,
      partBytes: PART_BYTES,
      takesTurns: true,
      onUnreadable: (batch) => this.#logger.warn({ topic }, describeUnreadable(batch)),
    })
    this.#reader = reader
    reader.assign(this.#offsets.map((offset, partition) => ({ topic, partition, offset })))
    try {
      // Removed or aborted records move the position without ending a wait, so the first is short.
      for (let waitMs = 100; this.#reader === reader; ) {
        const records = await reader.next(waitMs)
        if (this.#reader === reader && records.length > 0) await this.#followed.apply(records)
        if (this.#reader !== reader) return
        for (const { partition, offset } of reader.undelivered) this.#offsets[partition] = offset
        this.#wake()
        waitMs = this.#waiters.size > 0 ? 100 : LOOK_MS
      }
    } catch (error) {
      if (this.#reader !== reader) return
      // The next look begins again.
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
    if (this.#isClosed) return
    this.#logger.warn({ err: error, topic: this.#followed.topic.name }, 'IoT Hub cannot read')
  }
}
