import { ErrorCode } from '#protocol'
import { NetworkError } from '../env/env.ts'
import { BrokerError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'
import { formGroups } from './publishing/atomic-groups.ts'
import { type BeforeRequest, ProduceRequests } from './publishing/produce-requests.ts'
import { ProducerEpochs } from './publishing/producer-epochs.ts'
import {
  Publication,
  type Published,
  type PublishOptions,
  type RecordToPublish,
} from './publishing/publication.ts'
import { refusalOfName, TopicLookup } from './publishing/topic-lookup.ts'
import { type PublisherContext, TopicWriter } from './publishing/topic-writer.ts'

export { UnknownOutcome } from './publishing/publication.ts'
export type { Published, PublishOptions, RecordToPublish }

const MAX_HELD_BYTES = 128 * 1024 * 1024
/** Calls up to this size have reserved memory, so that large calls do not lock them out. */
const SMALL_CALL_BYTES = 32 * 1024
/** When more topics than this are cached, the idle ones are forgotten. */
const KEPT_TOPICS = 1_000

export interface PublisherOptions {
  /**
   * Whether each call for an idle topic looks up its metadata. If false, a call is a round trip
   * shorter, and new partitions or limits of a topic may be noticed a second late.
   */
  readonly looksUpWhenIdle?: boolean
  readonly beforeRequest?: BeforeRequest
}

/**
 * A producer that lives as long as a service, and is shared by its users. Their records share
 * batches and syncs, but not their failures. In each partition, records are stored in the order of
 * the calls, and at most once. They fail when the timeout of the client has passed. If a record has
 * an expected offset, the records of its call with that key are stored all or none.
 */
export class Publisher {
  readonly #client: KafkaClient
  readonly #maxHeldBytes: number
  readonly #means: PublisherContext
  readonly #topics = new Map<string, TopicWriter>()
  #maxTopics = KEPT_TOPICS
  #heldBytes = 0
  /** The part of `#heldBytes` that belongs to calls of at most `SMALL_CALL_BYTES`. */
  #smallBytes = 0
  #closed: NetworkError | undefined

  /**
   * Unacknowledged records may take `maxHeldBytes` of memory, plus the records of one call, plus a
   * quarter of `maxHeldBytes` that is reserved for small calls.
   */
  constructor(
    client: KafkaClient,
    maxHeldBytes = MAX_HELD_BYTES,
    { looksUpWhenIdle = true, beforeRequest }: PublisherOptions = {},
  ) {
    const own = client.fork()
    const ofController = own.fork()
    const epochs = new ProducerEpochs(ofController)
    this.#client = own
    this.#maxHeldBytes = maxHeldBytes
    this.#means = {
      client: own,
      lookup: new TopicLookup(own, ofController),
      looksUpWhenIdle,
      epochs,
      requests: new ProduceRequests(own, beforeRequest),
      retries: new ProduceRequests(own, beforeRequest),
      throttled: new ProduceRequests(own, beforeRequest, { sharesRequests: false }),
      isShortOfMemory: () => this.#heldBytes > maxHeldBytes / 2,
    }
  }

  /**
   * Resolves to an outcome for each record. One that has failed is not stored, unless the error is
   * `UnknownOutcome`. Rejects with `BrokerError` or `NetworkError` if none was sent, as for an
   * unknown topic, or while too many records are waiting.
   */
  publish(
    topic: string,
    records: readonly RecordToPublish[],
    { mayCreate, timestampMs, onOutcome, asBatch }: PublishOptions = {},
  ): Promise<readonly Published[]> {
    return new Promise((resolve, reject) => {
      const refusal = this.#closed ?? refusalOfName(topic)
      if (refusal !== undefined) throw refusal
      const { world, settings } = this.#client
      const nowMs = world.clock.monotonicMs()
      const deadlineMs = nowMs + settings.timeoutMs
      const terms = {
        mayCreate,
        onOutcome,
        asBatch,
        timestampMs: timestampMs ?? world.clock.now(),
        deadlineMs,
      }
      const publication: Publication = new Publication(records, terms, (result) => {
        this.#count(publication, -1)
        if (result instanceof Error) reject(result)
        else resolve(result)
      })
      this.#checkRoom(publication)
      this.#count(publication, 1)
      formGroups(publication)
      this.#writerOf(topic).add(publication, nowMs)
    })
  }

  /** Makes the next call look the topic up again, because its partitions or limits have changed. */
  changed(topic: string): void {
    this.#topics.get(topic)?.changed()
  }

  /** Forgets the producer id and all topics. Call it when the cluster's data was replaced. */
  forget(): void {
    this.#means.epochs.forget()
    this.#topics.clear()
  }

  /** Fails the records that are not acknowledged yet, and all later ones. */
  close(): void {
    this.#closed ??= new NetworkError('ECANCELED', 'the client is closed')
    this.#client.close()
  }

  #count({ heldBytes }: Publication, sign: 1 | -1): void {
    this.#heldBytes += sign * heldBytes
    if (heldBytes <= SMALL_CALL_BYTES) this.#smallBytes += sign * heldBytes
  }

  #checkRoom({ heldBytes }: Publication): void {
    if (this.#heldBytes < this.#maxHeldBytes) return
    if (heldBytes <= SMALL_CALL_BYTES && this.#smallBytes < this.#maxHeldBytes / 4) return
    const reason = 'too many records are waiting to be stored; try again later'
    throw new BrokerError(ErrorCode.REQUEST_TIMED_OUT, reason)
  }

  #writerOf(topic: string): TopicWriter {
    const known = this.#topics.get(topic)
    if (known !== undefined) return known
    if (this.#topics.size >= this.#maxTopics) {
      for (const [name, { isIdle }] of this.#topics) if (isIdle) this.#topics.delete(name)
      this.#maxTopics = Math.max(KEPT_TOPICS, 2 * this.#topics.size)
    }
    const writer = new TopicWriter(topic, this.#means)
    this.#topics.set(topic, writer)
    return writer
  }
}
