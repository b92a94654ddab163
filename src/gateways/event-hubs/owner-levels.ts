import type { KafkaClient } from '../../client/kafka-client.ts'
import type { Publisher } from '../../client/publisher.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import { OWN_TOPICS } from '../../config/own-topics.ts'
import type { Timer } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import { NO_RECORD } from '../../records/expected-offset.ts'
import type { ServiceContext } from '../../services/service.ts'
import { IndexedTopic } from '../../services/state/indexed-topic.ts'
import { LastingFailure } from '../../services/state/lasting-failure.ts'
import { AmqpError } from './amqp/amqp-error.ts'

const TOPIC = OWN_TOPICS.eventHubs.name
/** The value of a record: the version of its format, the node, the level, and a random id. */
const CLAIM = /^1 (\d{1,10}) (-?\d{1,20}) ([\w-]{16})$/
const SWEEP_INTERVAL_MS = 500
/** How long to wait for another node to delete the claim of an owner that may just have left. */
const RELEASE_MS = 500
/** The pause after a write conflict. The other record cannot be read until it is replicated. */
const AFTER_CONFLICT_MS = 25

export interface Receiver {
  /** Identifies the partition and the consumer group that the receiver reads. */
  readonly key: string
  readonly ownerLevel: bigint | undefined
  readonly isDetached: boolean
  detach(error: AmqpError): void
}

interface Claim {
  readonly offset: number
  readonly nodeId: number
  readonly level: bigint
  readonly id: string
}

/**
 * Gives a receiver with an owner level sole use of its partition in its group, across all nodes.
 * The receiver's claim is a record, which its node deletes when the receiver leaves. The claims of
 * a node that is not in the cluster are void, and that node deletes them when it is back.
 */
export class OwnerLevels {
  readonly #context: ServiceContext
  readonly #client: KafkaClient
  readonly #publisher: Publisher
  readonly #nodeId: number
  readonly #failure: LastingFailure
  readonly #claims = new Map<string, Claim>()
  /** This node's receivers, by `Receiver.key`. Any new claim record for a key detaches them. */
  readonly #receivers = new Map<string, Set<Receiver>>()
  /** The ids for the claims of this node's receivers, also of those that are being admitted. */
  readonly #ids = new Set<string>()
  readonly #idOf = new WeakMap<Receiver, string>()
  #topic: IndexedTopic | undefined
  #isFollowing = false
  #timer: Timer | undefined

  constructor(context: ServiceContext, client: KafkaClient, publisher: Publisher) {
    this.#context = context
    this.#client = client
    this.#publisher = publisher
    this.#nodeId = context.config.get('node.id')
    this.#failure = new LastingFailure(client.world.clock, context.env.logger, `tidying ${TOPIC}`)
    this.#sweepLater()
  }

  /** Admits a receiver, and detaches those it replaces. Rejects if a higher owner level exists. */
  async admit(receiver: Receiver): Promise<void> {
    const id = this.#context.env.random.bytes(12).toString('base64url')
    this.#ids.add(id)
    this.#idOf.set(receiver, id)
    try {
      const { key, ownerLevel } = receiver
      // A cluster in which nobody has used an owner level needs no topic.
      if (ownerLevel !== undefined || this.#hasTopic) await this.#claim(receiver, id)
      const claim = this.#claims.get(key)
      if (claim?.id !== (ownerLevel === undefined ? undefined : id)) throw stolen(claim)
      this.#receivers.getOrInsertComputed(key, () => new Set()).add(receiver)
    } catch (error) {
      this.leave(receiver)
      throw error
    }
  }

  leave(receiver: Receiver): void {
    const { key } = receiver
    const receivers = this.#receivers.get(key)
    if (receivers?.delete(receiver) && receivers.size === 0) this.#receivers.delete(key)
    this.#ids.delete(this.#idOf.get(receiver) ?? '')
    this.#release(key).catch((error: unknown) => this.#failure.failed(error))
  }

  /** Drops all claims and detaches their receivers, after the topic was deleted or restored. */
  forget(): void {
    this.#topic?.close()
    this.#topic = undefined
    this.#isFollowing = false
    const keys = [...this.#claims.keys()]
    this.#claims.clear()
    const error = new AmqpError('amqp:link:detach-forced', 'The owners of partitions were reset.')
    for (const key of keys) this.#detach(key, error)
  }

  close(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.forget()
  }

  get #hasTopic(): boolean {
    return this.#context.topicVersion?.(TOPIC) !== undefined
  }

  async #caughtUp(): Promise<IndexedTopic> {
    this.#topic ??= new IndexedTopic({
      client: this.#client,
      publisher: this.#publisher,
      logger: this.#context.env.logger,
      clock: this.#context.env.clock,
      topic: TOPIC,
      apply: (records) => {
        for (const record of records) this.#apply(record)
      },
      onLoss: () => this.forget(),
    })
    const topic = this.#topic
    await topic.catchUp()
    this.#isFollowing = true
    return topic
  }

  /** Stores the receiver's claim. For a receiver without a level, it only deletes a void claim. */
  async #claim(receiver: Receiver, id: string): Promise<void> {
    const { key, ownerLevel } = receiver
    const hasLevel = ownerLevel !== undefined
    const value = hasLevel ? Buffer.from(`1 ${this.#nodeId} ${ownerLevel} ${id}`) : null
    for (let hasWaited = false; ;) {
      const topic = await this.#caughtUp()
      const claim = this.#claims.get(key)
      if (claim === undefined && !hasLevel) return
      const isLower = claim !== undefined && (!hasLevel || ownerLevel < claim.level)
      if (isLower && (await this.#holds(claim))) {
        if (hasWaited || claim.nodeId === this.#nodeId) throw stolen(claim)
        await pause(this.#client.world.clock, RELEASE_MS)
        hasWaited = true
        continue
      }
      // A client that has given up the attach may have attached again, and must keep that link.
      if (receiver.isDetached) throw stolen(claim)
      const change = { key: Buffer.from(key), expectedOffset: claim?.offset ?? NO_RECORD, value }
      if ((await topic.replace(change)) !== 'conflict') return
      await pause(this.#client.world.clock, AFTER_CONFLICT_MS)
    }
  }

  async #holds({ nodeId, id }: Claim): Promise<boolean> {
    if (nodeId === this.#nodeId) return this.#ids.has(id)
    const { brokers } = await this.#client.withRetries(() => this.#client.metadata([]))
    return brokers.some((broker) => broker.nodeId === nodeId)
  }

  #apply({ key: bytes, value, offset }: ReceivedRecord): void {
    const key = String(bytes)
    // A record that cannot be parsed counts as a void claim.
    const [, nodeId = -1, level = 0, id = ''] = CLAIM.exec(String(value)) ?? []
    if (value === null) this.#claims.delete(key)
    else this.#claims.set(key, { offset, nodeId: Number(nodeId), level: BigInt(level), id })
    if (this.#receivers.has(key)) this.#detach(key, stolen(this.#claims.get(key)))
  }

  #detach(key: string, error: AmqpError): void {
    for (const receiver of this.#receivers.get(key) ?? []) receiver.detach(error)
  }

  #isLeftOver({ nodeId, id }: Claim): boolean {
    return nodeId === this.#nodeId && !this.#ids.has(id)
  }

  /** Deletes the claim of a receiver of this node that has left. */
  async #release(key: string): Promise<void> {
    const claim = this.#claims.get(key)
    if (claim === undefined || !this.#isLeftOver(claim)) return
    await this.#topic?.replace({ key: Buffer.from(key), expectedOffset: claim.offset, value: null })
  }

  /** Periodically looks whether the claims topic exists, and deletes this node's stale claims. */
  #sweepLater(): void {
    this.#timer = this.#client.world.clock.after(SWEEP_INTERVAL_MS, async () => {
      try {
        if (!this.#isFollowing && this.#hasTopic) await this.#caughtUp()
        const left = [...this.#claims].filter(([, claim]) => this.#isLeftOver(claim))
        await Promise.all(left.map(([key]) => this.#release(key)))
        this.#failure.succeeded()
      } catch (error) {
        this.#failure.failed(error)
      }
      if (this.#timer !== undefined) this.#sweepLater()
    })
  }
}

function stolen(claim: Claim | undefined): AmqpError {
  const who = claim ? `A receiver with the owner level (epoch) ${claim.level}` : 'Another receiver'
  return new AmqpError('amqp:link:stolen', `${who} has this partition in this consumer group.`)
}
