import type { Logger, Timer } from '../env/env.ts'
import { pause } from '../env/pause.ts'
import { fetchFrom } from './fetcher.ts'
import type { KafkaClient } from './kafka-client.ts'
import { Leaders } from './leaders.ts'

const LONG_POLL_MS = 5_000
/** Partitions that are added within this time share one new poll. */
const GATHER_MS = 10
const RETRY_MS = 500
const CHECK_INTERVAL_MS = 500

interface Watched {
  /** The listeners have been told of the records before this offset. */
  offset: number
  readonly listeners: Set<() => void>
}

/**
 * Wakes the readers that are at the end of a topic when their partition gets new committed records,
 * and when the topic changes. All readers share one long poll for each leader.
 */
export class TopicWatch {
  readonly #client: KafkaClient
  readonly #logger: Logger
  readonly #versionOf: () => Promise<unknown>
  readonly #topic: string
  readonly #partitions = new Map<number, Watched>()
  #version: unknown
  /** The client of the running polls. Closing it ends them. */
  #fork: KafkaClient | undefined
  #restart: Timer | undefined
  #isChecking = false

  /** `versionOf` resolves to another value whenever the topic has changed. */
  constructor(
    client: KafkaClient,
    logger: Logger,
    topic: string,
    versionOf: () => Promise<unknown>,
  ) {
    this.#client = client
    this.#logger = logger
    this.#versionOf = versionOf
    this.#topic = topic
  }

  get isIdle(): boolean {
    return this.#partitions.size === 0
  }

  /**
   * Calls `wake` whenever the partition gets records or the topic changes, and sometimes
   * spuriously. `offset` is where the partition ended a moment ago.
   */
  add(partition: number, offset: number, wake: () => void): void {
    if (!this.#partitions.has(partition)) this.#restartAfter(GATHER_MS)
    const unwatched = (): Watched => ({ offset, listeners: new Set() })
    this.#partitions.getOrInsertComputed(partition, unwatched).listeners.add(wake)
    if (!this.#isChecking) void this.#checkForChanges()
  }

  remove(partition: number, wake: () => void): void {
    const watched = this.#partitions.get(partition)
    watched?.listeners.delete(wake)
    if (watched?.listeners.size === 0) this.#partitions.delete(partition)
    if (this.isIdle) this.#stopPolls()
  }

  async #checkForChanges(): Promise<void> {
    this.#isChecking = true
    while (!this.isIdle) {
      try {
        const version = await this.#versionOf()
        if (version !== this.#version) {
          this.#wakeAll()
          // Polls restart, since they would wait long at a former leader that is frozen or cut off.
          this.#restartAfter(GATHER_MS)
        }
        this.#version = version
      } catch (error) {
        this.#failed(error)
      }
      await pause(this.#client.world.clock, CHECK_INTERVAL_MS)
    }
    this.#isChecking = false
  }

  #restartAfter(delayMs: number): void {
    this.#restart ??= this.#client.world.clock.after(delayMs, () => {
      this.#restart = undefined
      this.#stopPolls()
      if (!this.isIdle) void this.#startPolls()
    })
  }

  #stopPolls(): void {
    this.#fork?.close()
    this.#fork = undefined
  }

  async #startPolls(): Promise<void> {
    const topic = this.#topic
    const fork = this.#client.fork()
    this.#fork = fork
    try {
      const leaders = await Leaders.of(this.#client, [topic])
      const partitions = [...this.#partitions.keys()].map((partition) => ({ topic, partition }))
      const polls = [...leaders.byLeader(partitions)].map(async ([leader, led]) => {
        const indexes = led.map(({ partition }) => partition)
        while (await this.#poll(fork, leader, indexes));
      })
      await Promise.all(polls)
    } catch (error) {
      if (fork !== this.#fork) return
      this.#failed(error)
      this.#restartAfter(RETRY_MS)
    }
  }

  /** Polls one leader once. Resolves to false if none of the partitions is watched any more. */
  async #poll(fork: KafkaClient, leader: number, indexes: readonly number[]): Promise<boolean> {
    const positions = indexes.flatMap((partition) => {
      const offset = this.#partitions.get(partition)?.offset
      return offset === undefined ? [] : [{ topic: this.#topic, partition, offset }]
    })
    if (positions.length === 0) return false
    // Only the ends of the partitions are wanted, though one batch comes with them.
    const options = { isolation: 'read_committed', maxWaitMs: LONG_POLL_MS, maxBytes: 1 } as const
    for (const fetched of await fetchFrom(fork, leader, positions, options)) {
      const watched = this.#partitions.get(fetched.position.partition)
      if (watched === undefined) continue
      if ('error' in fetched) throw fetched.error
      if (fetched.kind === 'records' && fetched.data.lastStableOffset <= watched.offset) continue
      watched.offset =
        fetched.kind === 'records' ? fetched.data.lastStableOffset : fetched.endOffset
      for (const wake of watched.listeners) wake()
    }
    return true
  }

  /** Wakes all readers. If the error lasts, their own reads fail with it. */
  #failed(err: unknown): void {
    this.#logger.debug({ err, topic: this.#topic }, 'a topic cannot be watched')
    this.#wakeAll()
  }

  #wakeAll(): void {
    for (const { listeners } of this.#partitions.values()) for (const wake of listeners) wake()
  }
}
