import { ErrorCode } from '#protocol'
import { NetworkError } from '../env/env.ts'
import type { BrokerConnection } from './broker-connection.ts'
import { errorOfLeader, hasCode, throwIfError } from './broker-error.ts'
import { type Committer, topicsToCommit } from './committed-offsets.ts'
import type { KafkaClient } from './kafka-client.ts'
import type { ProducerIdentity, TransactionContext } from './producer.ts'
import {
  byTopic,
  numbersOf,
  type Position,
  partitionKey,
  type TopicPartition,
} from './topic-partition.ts'

export interface TransactionSettings {
  readonly transactionalId: string
  readonly transactionTimeoutMs: number
}

/**
 * The version of AddPartitionsToTxn, AddOffsetsToTxn, TxnOffsetCommit and EndTxn that all brokers
 * have. Later ones are for brokers, or belong to another protocol (KIP-890).
 */
const VERSION = 3

/** The requests of a transactional producer to the coordinators, during one epoch. */
export class TransactionSession implements TransactionContext {
  readonly transactionalId: string
  readonly identity: ProducerIdentity
  readonly #client: KafkaClient
  /** Partitions of the open transaction. */
  readonly #added = new Set<string>()
  #coordinator: BrokerConnection | undefined
  /** Whether the coordinator may have an open transaction. */
  #hasBegun = false
  #hasLostRequest = false

  /**
   * Gets a new producer epoch. With `previous`, it fails if another producer has taken over the
   * transactional id since (KIP-360). Without `previous`, it fences any other producer.
   */
  static async open(
    client: KafkaClient,
    { transactionalId, transactionTimeoutMs }: TransactionSettings,
    previous?: ProducerIdentity,
  ): Promise<TransactionSession> {
    const request = { transactionalId, transactionTimeoutMs, ...previous }
    return client.withRetries(async () => {
      const coordinator = await client.transactionCoordinator(transactionalId)
      const response = await coordinator.request('InitProducerId', request)
      throwIfError(response)
      const { producerId, producerEpoch } = response
      return new TransactionSession(client, transactionalId, { producerId, producerEpoch })
    })
  }

  private constructor(client: KafkaClient, transactionalId: string, identity: ProducerIdentity) {
    this.#client = client
    this.transactionalId = transactionalId
    this.identity = identity
  }

  /**
   * True if a request got no response. It may still arrive, and within this epoch it would be taken
   * for a part of the next transaction.
   */
  get hasLostRequest(): boolean {
    return this.#hasLostRequest
  }

  /** Adds the partitions to the transaction. It makes one attempt, since the producer retries. */
  async addPartitions(partitions: readonly TopicPartition[]): Promise<void> {
    const fresh = partitions.filter((each) => !this.#added.has(partitionKey(each)))
    if (fresh.length === 0) return
    this.#hasBegun = true
    await this.#withCoordinator(async (coordinator) => {
      const response = await coordinator.requestIn(VERSION, 'AddPartitionsToTxn', {
        v3AndBelowTransactionalId: this.transactionalId,
        v3AndBelowProducerId: this.identity.producerId,
        v3AndBelowProducerEpoch: this.identity.producerEpoch,
        v3AndBelowTopics: byTopic(fresh).map(([name, own]) => ({
          name,
          partitions: numbersOf(own),
        })),
      })
      const codes = response.resultsByTopicV3AndBelow
        .flatMap(({ resultsByPartition }) => resultsByPartition)
        .map(({ partitionErrorCode }) => partitionErrorCode)
        .filter((code) => code !== ErrorCode.NONE)
      // One partition that is refused gives all others OPERATION_NOT_ATTEMPTED.
      const code = codes.find((each) => each !== ErrorCode.OPERATION_NOT_ATTEMPTED) ?? codes[0]
      if (code !== undefined) throw errorOfLeader(code)
    })
    for (const partition of fresh) this.#added.add(partitionKey(partition))
  }

  async sendOffsets(
    { groupId, memberId = '', generationId = -1 }: Committer,
    positions: readonly Position[],
  ): Promise<void> {
    if (positions.length === 0) return
    this.#hasBegun = true
    const group = { transactionalId: this.transactionalId, ...this.identity, groupId }
    await this.#client.withRetries(() =>
      this.#withCoordinator(async (coordinator) => {
        throwIfError(await coordinator.requestIn(VERSION, 'AddOffsetsToTxn', group))
      }),
    )
    const topics = topicsToCommit(positions)
    const request = { ...group, memberId, generationIdOrMemberEpoch: generationId, topics }
    await this.#client.withRetries(async () => {
      const coordinator = await this.#client.coordinator(groupId)
      const response = await this.#watched(
        coordinator.requestIn(VERSION, 'TxnOffsetCommit', request),
      )
      for (const each of response.topics.flatMap(({ partitions }) => partitions)) throwIfError(each)
    })
  }

  /** Ends the transaction. It is safe to repeat with the same outcome. */
  async end(outcome: 'commit' | 'abort'): Promise<void> {
    if (!this.#hasBegun) return
    const committed = outcome === 'commit'
    const request = { transactionalId: this.transactionalId, ...this.identity, committed }
    await this.#client.withRetries(() =>
      this.#withCoordinator(async (coordinator) => {
        const response = await coordinator.requestIn(VERSION, 'EndTxn', request)
        // There is nothing to abort if no attempt to add something has succeeded.
        if (committed || response.errorCode !== ErrorCode.INVALID_TXN_STATE) throwIfError(response)
      }),
    )
    this.#hasBegun = false
    this.#added.clear()
  }

  /** Looks the coordinator up only after a failure, which saves two requests per transaction. */
  async #withCoordinator(send: (coordinator: BrokerConnection) => Promise<void>): Promise<void> {
    const coordinator = this.#coordinator?.isOpen
      ? this.#coordinator
      : await this.#client.transactionCoordinator(this.transactionalId)
    try {
      await this.#watched(send(coordinator))
      this.#coordinator = coordinator
    } catch (error) {
      const isBusy = hasCode(error, ErrorCode.CONCURRENT_TRANSACTIONS)
      if (!isBusy) this.#coordinator = undefined
      throw error
    }
  }

  async #watched<Response>(request: Promise<Response>): Promise<Response> {
    try {
      return await request
    } catch (error) {
      if (error instanceof NetworkError) this.#hasLostRequest = true
      throw error
    }
  }
}
