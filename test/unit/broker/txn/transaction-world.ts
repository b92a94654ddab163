import { ErrorCode, type MetadataRecord } from '#protocol'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import type { EndRequest } from '../../../../src/broker/txn/end-transaction.ts'
import type { ProducerIdentity } from '../../../../src/broker/txn/epochs.ts'
import type { MarkerDestination, MarkersToWrite } from '../../../../src/broker/txn/markers.ts'
import type { TransactionState } from '../../../../src/broker/txn/transaction.ts'
import { TransactionCoordinator } from '../../../../src/broker/txn/transaction-coordinator.ts'
import type {
  AddRequest,
  InitRequest,
} from '../../../../src/broker/txn/transaction-coordinator-shard.ts'
import {
  type TransactionRecord,
  transactionRecordCodec,
} from '../../../../src/broker/txn/transaction-records.ts'
import { BrokerConfig, type BrokerKey } from '../../../../src/config/broker-config.ts'
import { TRANSACTIONS_TOPIC } from '../../../../src/config/internal-topics.ts'
import { SettlingClock } from '../../manual-clock.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'
import { topicRecords } from '../../topic-records.ts'
import { watch } from '../../watch.ts'
import { MemoryPartitionStore } from '../coordinator/memory-partition-store.ts'

export const ID = 'payments'
export const TIMEOUT_MS = 60_000
const BROKER_ID = 1

/** Partitions that accept markers, or refuse them, as the test says. */
class TestDestination implements MarkerDestination {
  /** While true, markers wait for `release`. */
  holding = false
  /** Error codes for the next markers, by topic and partition. */
  readonly failures = new Map<string, ErrorCode[]>()
  readonly written: MarkersToWrite[] = []
  #held: (() => void)[] = []

  async write(markers: MarkersToWrite): Promise<readonly ErrorCode[]> {
    this.written.push(markers)
    if (this.holding) await new Promise<void>((resolve) => this.#held.push(resolve))
    return markers.partitions.map(
      ({ topic, partition }) =>
        this.failures.get(`${topic}-${partition}`)?.shift() ?? ErrorCode.NONE,
    )
  }

  release(): void {
    this.holding = false
    for (const resolve of this.#held.splice(0)) resolve()
  }
}

/**
 * The transaction coordinator of one broker, with partitions in memory and a clock controlled by
 * the test.
 */
export class TransactionWorld {
  readonly clock = new SettlingClock()
  readonly store = new MemoryPartitionStore(this.clock)
  readonly metadata = new MetadataStore('cluster')
  readonly destination = new TestDestination()
  readonly lines: LogLine[] = []
  readonly config: BrokerConfig
  transactions: TransactionCoordinator
  nextProducerId = 1000
  readonly #partitionCount: number
  #nextOffset = 0
  #nextTopic = 1

  private constructor(keys: Partial<Record<BrokerKey, string>>, partitionCount: number) {
    this.#partitionCount = partitionCount
    this.config = BrokerConfig.of(keys)
    this.metadata.announce()
    this.transactions = this.#newTransactions()
  }

  /** `partitionCount` is that of `__transaction_state`. */
  static async open(
    keys: Partial<Record<BrokerKey, string>> = {},
    partitionCount = 1,
  ): Promise<TransactionWorld> {
    const world = new TransactionWorld(keys, partitionCount)
    for (const topic of ['orders', 'parcels']) world.createTopic(topic, 3)
    await world.transactions.coordinatorOf(ID)
    await world.clock.settle()
    return world
  }

  #newTransactions(): TransactionCoordinator {
    return new TransactionCoordinator({
      clock: this.clock,
      logger: recordingLogger(this.lines),
      config: this.config,
      metadata: this.metadata,
      store: this.store,
      brokerId: BROKER_ID,
      internalTopics: {
        ensureInternalTopic: async (name) => {
          this.createTopic(name, this.#partitionCount)
          return this.#partitionCount
        },
      },
      producerIds: { allocateProducerId: async () => this.nextProducerId++ },
      destination: this.destination,
      transactionVersion: () => 2,
    })
  }

  #commitMetadata(records: readonly MetadataRecord[]): void {
    this.metadata.committed(records, this.#nextOffset)
    this.#nextOffset += records.length
  }

  createTopic(name: string, partitionCount: number): void {
    const topicId = Buffer.alloc(16, this.#nextTopic++).toString('base64url')
    const replicas = Array.from({ length: partitionCount }, () => [BROKER_ID, 2])
    this.#commitMetadata(topicRecords(name, topicId, replicas))
  }

  deleteTopic(name: string): void {
    const { topicId } = this.metadata.current.topicsByName.get(name)!
    this.#commitMetadata([{ type: 'RemoveTopicRecord', topicId }])
  }

  async #moveTo(leaderId: number): Promise<void> {
    const { topicId } = this.metadata.current.topicsByName.get(TRANSACTIONS_TOPIC)!
    this.#commitMetadata([{ type: 'PartitionChangeRecord', topicId, partitionIndex: 0, leaderId }])
    await this.clock.settle()
  }

  /** Another broker leads for a moment: session state is lost, and the leader epoch is higher. */
  async failOver(): Promise<void> {
    await this.#moveTo(2)
    await this.#moveTo(BROKER_ID)
  }

  /**
   * Returns the response or the error code. Advances the clock by the time that a request may wait.
   */
  async respond<T>(promise: Promise<T>): Promise<T | ErrorCode> {
    const outcome = watch(promise)
    await this.clock.settle()
    if (!outcome.settled) await this.clock.advance(1_000)
    if (!outcome.settled) throw new Error('nobody answers')
    return outcome.code ?? outcome.value!
  }

  init(request: Partial<InitRequest> = {}): Promise<ProducerIdentity | ErrorCode> {
    const anybody = { producerId: -1, producerEpoch: -1 }
    return this.respond(
      this.transactions.init({
        transactionalId: ID,
        timeoutMs: TIMEOUT_MS,
        ...anybody,
        ...request,
      }),
    )
  }

  /** Returns a producer that can begin a transaction. */
  async producer(transactionalId = ID): Promise<ProducerIdentity> {
    const identity = await this.init({ transactionalId })
    if (typeof identity === 'number') throw new Error(`no producer: error ${identity}`)
    return identity
  }

  add(
    producer: ProducerIdentity,
    topic = 'orders',
    indexes: readonly number[] = [0],
    more: Partial<AddRequest> = {},
  ): Promise<ErrorCode | undefined> {
    const partitions = new Map([[topic, new Set(indexes)]])
    const request = { transactionalId: ID, ...producer, partitions, clientVersion: 0, ...more }
    return this.respond(this.transactions.add(request as AddRequest)) as Promise<
      ErrorCode | undefined
    >
  }

  end(
    producer: ProducerIdentity,
    committed: boolean,
    more: Partial<EndRequest> = {},
  ): Promise<ProducerIdentity | ErrorCode> {
    const request = { transactionalId: ID, ...producer, committed, bumpsEpoch: false, ...more }
    return this.respond(this.transactions.end(request))
  }

  async state(transactionalId = ID): Promise<TransactionState> {
    return (await this.transactions.describe(transactionalId)).state
  }

  /** Returns everything that was stored for the id, oldest first. */
  stored(transactionalId = ID): TransactionRecord[] {
    const codec = transactionRecordCodec(() => 2)
    return this.store
      .records(0)
      .map((record) => codec.decode(record)!)
      .filter((record) => record.transactionalId === transactionalId)
  }

  storedStates(transactionalId = ID): (TransactionState | undefined)[] {
    return this.stored(transactionalId).map(({ transaction }) => transaction?.state)
  }
}
