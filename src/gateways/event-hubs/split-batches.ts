import type { KafkaClient } from '../../client/kafka-client.ts'
import type { RecordToSend } from '../../client/producer.ts'
import { partitionKey, type TopicPartition } from '../../client/topic-partition.ts'
import {
  TransactionAbortableError,
  TransactionalProducer,
} from '../../client/transactional-producer.ts'
import { OWN_TOPICS } from '../../config/own-topics.ts'
import type { RecordToBuild } from '../../records/build.ts'

/** If the node dies in a transaction, the receivers of the partition wait for this long. */
const TRANSACTION_TIMEOUT_MS = 15_000

/** Stores events that exceed one Kafka batch in a transaction, so that all or none are stored. */
export class SplitBatches {
  readonly #client: KafkaClient
  readonly #nodeId: number
  /** The latest transaction of each transactional id. The next one waits, or it would fence it. */
  readonly #running = new Map<string, Promise<void>>()

  constructor(client: KafkaClient, nodeId: number) {
    this.#client = client
    this.#nodeId = nodeId
  }

  store(
    place: TopicPartition & { readonly timestampMs: number },
    records: readonly RecordToBuild[],
    batchBytes: number,
  ): Promise<void> {
    const id = `${OWN_TOPICS.eventHubs.name}-${this.#nodeId}-${partitionKey(place)}`
    const placed = records.map((record) => Object.assign({}, place, record))
    const run = () => this.#commit(id, placed, batchBytes)
    const stored = this.#running.get(id)?.then(run, run) ?? run()
    this.#running.set(id, stored)
    return stored.finally(() => this.#running.get(id) === stored && this.#running.delete(id))
  }

  async #commit(id: string, records: readonly RecordToSend[], batchBytes: number): Promise<void> {
    const client = this.#client.fork()
    const producer = new TransactionalProducer(client, {
      transactionalId: id,
      transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
      createsTopics: false,
      batchBytes,
    })
    try {
      await producer.init()
      await producer.begin()
      await producer.sendAll(records)
      await producer.commit()
    } catch (error) {
      if (!(error instanceof TransactionAbortableError)) throw error
      await producer.abort()
      throw error.cause
    } finally {
      client.close()
    }
  }
}
