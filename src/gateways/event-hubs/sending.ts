import { ErrorCode } from '#protocol'
import { hasCode } from '../../client/broker-error.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { HEADER_BYTES } from '../../records/batch.ts'
import { recordBytes } from '../../records/build.ts'
import type { Entity } from './addresses.ts'
import { AmqpError, notServed } from './amqp/amqp-error.ts'
import type { Attachment, Target } from './amqp/contract.ts'
import { partitionOfKey } from './events/partition-key.ts'
import { type Batch, recordsOf } from './events/to-records.ts'
import type { Caller } from './gateway.ts'
import type { Hub } from './hubs.ts'

/** This is Azure's limit. The SDKs fill their batches up to the size that a link announces. */
const MAX_MESSAGE_BYTES = 1024 * 1024
/** Records can be larger than their events, since each repeats the key and has longer headers. */
const MAX_STORED_BYTES = 8 * MAX_MESSAGE_BYTES

/** Opens a link on which a client sends events. Rejects with `AmqpError`. */
export async function openSending(
  caller: Caller,
  entity: Entity,
  { desiredCapabilities }: Attachment,
): Promise<Target> {
  const { hubs } = caller.gateway
  if (entity.group !== undefined) {
    throw new AmqpError('amqp:not-allowed', 'Events cannot be sent to a consumer group.')
  }
  caller.tokens.authorize('WRITE', entity)
  if (desiredCapabilities.includes('com.microsoft:idempotent-producer')) {
    throw notServed('Idempotent publishing')
  }
  const { partition } = await hubs.partitionOf(entity.hub, entity.partition ?? '0')
  const chosen = entity.partition === undefined ? undefined : partition
  return new Sending(caller, entity, chosen, await hubs.maxBatchBytes(entity.hub))
}

/** Stores each message of a link whole, in one partition, and in the order of the messages. */
class Sending implements Target {
  readonly maxMessageBytes: number
  readonly #caller: Caller
  readonly #entity: Entity
  readonly #partition: number | undefined
  readonly #maxBatchBytes: number
  /** Settles when the link's latest message has been passed to the publisher. */
  #handedOver: Promise<unknown> = Promise.resolve()
  #turn: number

  constructor(
    caller: Caller,
    entity: Entity,
    partition: number | undefined,
    maxBatchBytes: number,
  ) {
    this.maxMessageBytes = Math.min(MAX_MESSAGE_BYTES, maxBatchBytes)
    this.#caller = caller
    this.#entity = entity
    this.#partition = partition
    this.#maxBatchBytes = maxBatchBytes
    this.#turn = caller.gateway.context.env.random.below(2 ** 20)
  }

  check(): EndUser {
    return this.#caller.tokens.authorize('WRITE', this.#entity)
  }

  async take(message: Buffer, format: number): Promise<void> {
    const next = () => this.#handOver(message, format)
    const handedOver = this.#handedOver.then(next, next)
    this.#handedOver = handedOver
    await (await handedOver).stored
  }

  async #handOver(message: Buffer, format: number): Promise<{ readonly stored: Promise<void> }> {
    const { client, hubs } = this.#caller.gateway
    const user = this.check()
    const hub = await hubs.find(this.#entity.hub)
    const { key, records } = await recordsOf(message, format, new TimeBudget(client.world.clock))
    const bytes = records.reduce((sum, each, at) => sum + recordBytes(each, 0, at), HEADER_BYTES)
    if (bytes > MAX_STORED_BYTES) {
      const reason = `As records, the events take more than ${MAX_STORED_BYTES} bytes.`
      throw new AmqpError('amqp:link:message-size-exceeded', reason)
    }
    // As with Kafka clients, the message that exceeds the quota passes, and later ones do not.
    const quota = user.quota(client.settings.clientId)
    quota?.produced(0)
    if (quota !== undefined && quota.throttleMs > 0) {
      const reason = `The quota for sending is used up for ${Math.ceil(quota.throttleMs)} ms.`
      throw new AmqpError('com.microsoft:server-busy', reason)
    }
    quota?.produced(bytes)
    const isOversize = bytes > this.#maxBatchBytes
    const stored = this.#store(this.#partition ?? this.#choose(hub, key), records, isOversize)
    // An oversized batch may need a second attempt, which the next message must not overtake.
    if (isOversize) await stored
    return { stored }
  }

  /**
   * Stores a message's records. If they exceed one batch, compression is tried first, and then a
   * transaction, whose marker leaves a gap in the offsets.
   */
  async #store(partition: number, records: Batch['records'], isOversize: boolean): Promise<void> {
    const { context, publisher, splitBatches, counts } = this.#caller.gateway
    const [topic, timestampMs] = [this.#entity.hub, context.env.clock.now()]
    const asBatch = { partition, isCompressed: isOversize }
    const options = { mayCreate: () => false, timestampMs, asBatch }
    const outcomes = await publisher.publish(topic, records, options)
    const error = outcomes.find((outcome) => outcome instanceof Error)
    if (isOversize && records.length > 1 && hasCode(error, ErrorCode.MESSAGE_TOO_LARGE)) {
      await splitBatches.store({ topic, partition, timestampMs }, records, this.#maxBatchBytes >> 1)
    } else if (error !== undefined) throw error
    counts.sent += records.length
  }

  /** Chooses the key's partition, or without a key the next partition that has a leader. */
  #choose({ leaders }: Hub, key: Buffer | null): number {
    const { length } = leaders
    if (key !== null) return partitionOfKey(key, length)
    let tries = length
    do this.#turn = (this.#turn + 1) % length
    while (leaders[this.#turn] === -1 && --tries > 0)
    return this.#turn
  }
}
