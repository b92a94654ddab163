import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../../client/broker-error.ts'
import type { KafkaClient } from '../../../../client/kafka-client.ts'
import type { RecordToSend } from '../../../../client/producer.ts'
import {
  ProducerFencedError,
  TransactionAbortableError,
  TransactionalProducer,
} from '../../../../client/transactional-producer.ts'
import { describeTransaction } from '../../../../client/transactions.ts'
import { resourcesOf } from '../contract.ts'

/** This is long because all rows of the windows that close together are in one transaction. */
const TRANSACTION_TIMEOUT_MS = 300_000

/** Writes all that a query writes, in transactions that begin with their first record. */
export class Writer {
  readonly #client: KafkaClient
  readonly #transactionalId: string
  readonly #producer: TransactionalProducer
  #state: 'ready' | 'open' | 'committing' = 'ready'

  private constructor(client: KafkaClient, name: string) {
    const { transactionalId } = resourcesOf(name)
    this.#client = client
    this.#transactionalId = transactionalId
    this.#producer = new TransactionalProducer(client, {
      transactionalId,
      transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
      createsTopics: false,
      bufferBytes: 8 * 1024 * 1024,
    })
  }

  /** Fences the earlier runs of this name, and ends their transaction. */
  static async takeOver(client: KafkaClient, name: string): Promise<Writer> {
    const writer = new Writer(client, name)
    await writer.#producer.init()
    return writer
  }

  get isOpen(): boolean {
    return this.#state !== 'ready'
  }

  async send(records: readonly RecordToSend[]): Promise<void> {
    if (records.length === 0) return
    if (this.#state === 'ready') await this.#producer.begin()
    this.#state = 'open'
    await this.#producer.sendAll(records)
  }

  async commit(): Promise<void> {
    if (this.#state === 'ready') return
    this.#state = 'committing'
    try {
      await this.#producer.commit()
      this.#state = 'ready'
    } catch (error) {
      if (error instanceof TransactionAbortableError) this.#state = 'open'
      throw error
    }
  }

  /** Resolves when readers can see the last commit, which is a moment after it has succeeded. */
  async untilVisible(): Promise<void> {
    await this.#client.withRetries(async () => {
      const found = await describeTransaction(this.#client, this.#transactionalId)
      if (found?.state === 'PrepareCommit') throw new BrokerError(ErrorCode.CONCURRENT_TRANSACTIONS)
    })
  }

  /** Ends the transaction that an error has interrupted. The state topic then tells its outcome. */
  async settle(): Promise<void> {
    if (this.#state === 'committing') await this.commit()
    if (this.#state === 'open') await this.#producer.abort()
    this.#state = 'ready'
  }

  /** Rejects with `ProducerFencedError` if another run has taken over. It writes nothing. */
  async checkFence(): Promise<void> {
    const found = await describeTransaction(this.#client, this.#transactionalId)
    const own = this.#producer.identity
    if (found === undefined || own === undefined) return
    if (found.producerId !== own.producerId || found.producerEpoch > own.producerEpoch) {
      throw new ProducerFencedError(this.#transactionalId)
    }
  }
}
