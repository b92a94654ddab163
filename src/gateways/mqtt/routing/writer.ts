import type { KafkaClient } from '../../../client/kafka-client.ts'
import { type Published, Publisher } from '../../../client/publisher.ts'
import type { BeforeRequest } from '../../../client/publishing/produce-requests.ts'
import { isUnknownTopic } from '../../../client/publishing/topic-lookup.ts'
import type { Clock } from '../../../env/env.ts'
import { within } from '../../../env/pause.ts'
import type { Partitions } from './partitions.ts'
import type { MessageRecord } from './records.ts'

/** The `max.message.bytes` of routed topics, which is above the largest packet of a client. */
export const MAX_MESSAGE_BYTES = 8 * 1024 * 1024

export const YIELD_MS = 25

export interface Write extends MessageRecord {
  /** Called before each attempt to store the record, which is given up if this returns false. */
  readonly isWanted: () => boolean
  readonly timestampMs: number
  readonly done: (outcome: Published) => void
}

/** Stores records, with one call of the publisher for each topic and turn of the event loop. */
export class Writer {
  readonly #clock: Clock
  readonly #publisher: Publisher
  readonly #partitions: Partitions
  readonly #routed: readonly string[]
  readonly #ahead = new Set<Promise<unknown>>()
  readonly #creations = new Map<string, Promise<void>>()
  /** The writes that wait, in order, for each topic's next call or for its creation. */
  readonly #waiting = new Map<string, Write[]>()

  constructor(
    client: KafkaClient,
    partitions: Partitions,
    routed: readonly string[],
    beforeRequest: BeforeRequest,
  ) {
    this.#clock = client.world.clock
    this.#publisher = new Publisher(client, undefined, { looksUpWhenIdle: false, beforeRequest })
    this.#partitions = partitions
    this.#routed = routed
  }

  write(kafkaTopic: string, write: Write): void {
    const waiting = this.#waiting.get(kafkaTopic)
    if (waiting !== undefined) {
      waiting.push(write)
      return
    }
    const writes = [write]
    this.#waiting.set(kafkaTopic, writes)
    const send = () => this.#send(kafkaTopic, writes)
    const sendInTurn = () => {
      if (this.#ahead.size === 0) send()
      else void Promise.allSettled(this.#ahead).then(send)
    }
    if (!this.#isMissing(kafkaTopic)) this.#clock.endOfTick(sendInTurn)
    else {
      this.create(kafkaTopic).then(sendInTurn, (error: Error) => {
        this.#waiting.delete(kafkaTopic)
        for (const { done } of writes) done(error)
      })
    }
  }

  /**
   * Lets later messages wait a moment for a subscription that is beginning. Clients expect packets
   * to take effect as they arrive, and many a test publishes without waiting for SUBACK.
   */
  async yieldTo<Value>(work: Promise<Value>): Promise<Value> {
    const ahead = within(this.#clock, YIELD_MS, work, () => undefined)
    const forget = () => this.#ahead.delete(ahead)
    this.#ahead.add(ahead)
    ahead.then(forget, forget)
    return work
  }

  /** Creates a routed topic, unless it is known to exist. */
  async create(name: string): Promise<void> {
    if (!this.#isMissing(name)) return
    const configs = new Map([
      // Compaction would drop messages that wait for a session.
      ['cleanup.policy', 'delete'],
      ['max.message.bytes', `${MAX_MESSAGE_BYTES}`],
    ])
    await this.#creations.getOrInsertComputed(name, () =>
      this.#partitions.create({ name, configs }).finally(() => this.#creations.delete(name)),
    )
  }

  #isMissing(kafkaTopic: string): boolean {
    return this.#partitions.of(kafkaTopic).length === 0 && this.#routed.includes(kafkaTopic)
  }

  #send(kafkaTopic: string, writes: readonly Write[], isRepeated = false): void {
    if (!isRepeated) this.#waiting.delete(kafkaTopic)
    const isRouted = this.#routed.includes(kafkaTopic)
    const failAll = (error: Error) => {
      for (const { done } of writes) done(error)
    }
    this.#publisher
      .publish(kafkaTopic, writes, {
        mayCreate: () => !isRouted,
        onOutcome: (index, outcome) => writes[index]?.done(outcome),
      })
      .catch(async (error: Error) => {
        if (!isRouted || isRepeated || !isUnknownTopic(error)) throw error
        // The topic was deleted, so it is created again.
        await this.#partitions.refresh()
        await this.create(kafkaTopic)
        this.#send(kafkaTopic, writes, true)
      })
      .catch(failAll)
  }
}
