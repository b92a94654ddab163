import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import type { Clock, Logger, Timer } from '../../../env/env.ts'
import { within } from '../../../env/pause.ts'
import { firstWhere } from './first-where.ts'
import { Follower } from './follower.ts'
import { Pages } from './pages.ts'
import type { Partition, Partitions } from './partitions.ts'
import { type LogPosition, offsetIn, type Positions } from './positions.ts'
import { LogMessage, Subscriptions } from './subscriptions.ts'
import { Turns } from './turns.ts'

/** How long the feed goes on reading without subscribers. */
export const LINGER_MS = 15_000
/** Delivering to more subscribers than this may take long, so the time is checked afterwards. */
const MANY = 16
/** So many new messages are cached after a subscriber was last seen catching up. */
const KEPT_MESSAGES = 10_000

/** A subscriber's cursor, as the feed sees it. */
export interface Reader {
  offer(message: LogMessage<Reader>): void
  /** Called before the feed skips removed records, so that the reader can count them as lost. */
  stay(partition: Partition): void
}

/** Reads the routed topics once for all subscribers of a node, while there are any. */
export class Feed {
  readonly partitions: Partitions
  readonly subscriptions = new Subscriptions<Reader>()
  readonly pages: Pages<Reader>
  readonly turns: Turns
  readonly cursors = new Set<Reader>()
  readonly #clock: Clock
  readonly #follower: Follower
  readonly #onRetained: (message: LogMessage) => void
  #idle: Timer | undefined
  #toKeep = 0
  #isClosed = false

  constructor(
    client: KafkaClient,
    partitions: Partitions,
    logger: Logger,
    onRetained: (message: LogMessage) => void,
  ) {
    this.partitions = partitions
    this.#clock = client.world.clock
    this.#onRetained = onRetained
    this.pages = new Pages(client, logger)
    this.turns = new Turns(this.#clock)
    this.#follower = new Follower(client, partitions, logger, (record, partition) =>
      this.#dispatch(record, partition),
    )
    this.#follower.onRemoved = (partition) => {
      for (const cursor of this.cursors) cursor.stay(partition)
    }
    partitions.onChange = () => {
      if (this.#follower.isRunning) this.#follower.start()
    }
  }

  /** Starts the feed, and resolves to the ends of the log. From then on, cursors can be made. */
  async open(): Promise<Positions> {
    const ends = await this.partitions.ends()
    if (!this.#follower.isRunning && !this.#isClosed) {
      for (const partition of this.partitions.all) partition.position = offsetIn(ends, partition)
      this.#follower.start()
    }
    this.stopIfIdle()
    return ends
  }

  /** Adds a cursor. It restarts the feed, which may stop before a shared subscription adds one. */
  add(cursor: Reader): void {
    this.cursors.add(cursor)
    if (!this.#follower.isRunning && !this.#isClosed) this.#follower.start()
  }

  /** Waits until all records before the positions have been handed on, or the time is up. */
  reach(positions: Positions, limitMs: number): Promise<boolean> {
    return this.#follower.reach(positions, limitMs)
  }

  /** Does the same for the ends that the log has after `writes`. Resolves to false if it cannot. */
  reachEndsAfter(writes: Promise<void>, limitMs: number): Promise<boolean> {
    const reached = writes.then(async () => this.reach(await this.partitions.ends(), limitMs))
    return within(this.#clock, limitMs, reached, () => false).catch(() => false)
  }

  /** The positions up to which the feed has read. */
  get positions(): Positions {
    return this.partitions.positions(({ position }) => position)
  }

  /**
   * Returns the message at a place, or null if the log has lost it. Returns undefined if it must be
   * loaded first, and then calls `wake` when it is time to ask again.
   */
  messageAt(
    [topicId, index, offset]: LogPosition,
    wake: () => void,
  ): LogMessage | null | undefined {
    const partition = this.partitions.find(topicId, index)
    if (partition === undefined) return null
    const messages = this.pages.get(partition, offset, wake)?.messages
    if (messages === undefined) return undefined
    const found = messages[firstWhere(messages, ({ record }) => record.offset >= offset)]
    return found?.record.offset === offset ? found : null
  }

  /** Caches the next messages, because a cursor that is behind is likely to ask for them soon. */
  keepNext(): void {
    this.#toKeep = KEPT_MESSAGES
  }

  stopIfIdle(): void {
    this.#idle?.cancel()
    if (this.cursors.size > 0) return
    this.#idle = this.#clock.after(LINGER_MS, () => {
      if (this.cursors.size === 0) this.#stop()
    })
  }

  close(): void {
    this.#isClosed = true
    this.#idle?.cancel()
    this.#stop()
  }

  #stop(): void {
    this.#follower.stop()
    this.pages.clear()
  }

  #dispatch(record: ReceivedRecord, partition: Partition): boolean {
    const message = new LogMessage<Reader>(record, partition)
    if (message.retain) this.#onRetained(message)
    let count = 0
    for (const { readers } of this.subscriptions.match(message, 0)) {
      count += readers.size
      for (const cursor of readers) cursor.offer(message)
    }
    if (this.#toKeep > 0) {
      this.#toKeep--
      this.pages.add(message, partition.position)
    }
    return count > MANY
  }
}
