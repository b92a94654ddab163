import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import type { Committer, OffsetToCommit } from '../../../client/committed-offsets.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { ProducerOptions, RecordToSend } from '../../../client/producer.ts'
import {
  TransactionalProducer,
  type TransactionalProducerOptions,
} from '../../../client/transactional-producer.ts'
import { MIB, MINUTE_MS } from '../../../config/keys/row.ts'
import { ensureStateTopic } from '../../state/topics.ts'
import type { Entries, OffsetTopicEntry } from './entries.ts'
import { groupOf, OFFSETS_TOPIC, transactionalIdOf } from './names.ts'
import { readEntries } from './read-entries.ts'

/** What a transaction stores besides the records of a source. */
export interface Commit {
  readonly entries?: readonly OffsetTopicEntry[]
  /** The offsets to commit to the connector's group. */
  readonly offsets?: readonly OffsetToCommit[]
  /** The member of that group which commits them. */
  readonly committer?: Committer
}

/** Resolves when there is room for the records. */
export type Send = (records: readonly RecordToSend[]) => Promise<void>

const TIMEOUT_MS = 2 * MINUTE_MS
const MIN_TIMEOUT_MS = 1_000
const BUFFER_BYTES = 4 * MIB

/** Writes the transactions of one connector, one at a time. After a failure it writes no more. */
export class Writer {
  /** The connector's entries as of the last commit. */
  readonly entries: Entries
  readonly #connector: string
  readonly #producer: TransactionalProducer
  #turn: Promise<void> = Promise.resolve()

  private constructor(connector: string, producer: TransactionalProducer, entries: Entries) {
    this.#connector = connector
    this.#producer = producer
    this.entries = entries
  }

  /** Fences the earlier writers of this connector, and reads their entries: see `readEntries`. */
  static async takeOver(
    client: KafkaClient,
    connector: string,
    codec: ProducerOptions['codec'] = 'none',
    hasRun = false,
  ): Promise<Writer> {
    const options = {
      transactionalId: transactionalIdOf(connector),
      transactionTimeoutMs: TIMEOUT_MS,
      createsTopics: false,
      bufferBytes: BUFFER_BYTES,
      codec,
    }
    const [producer] = await Promise.all([
      fencing(client, options),
      ensureStateTopic(client, OFFSETS_TOPIC),
    ])
    return new Writer(connector, producer, await readEntries(client, connector, hasRun))
  }

  commit(commit: Commit): Promise<void> {
    return this.transact(async () => commit)
  }

  /** Commits what `fill` sends and returns. Rejects with `ProducerFencedError` after a takeover. */
  transact(fill: (send: Send) => Promise<Commit>): Promise<void> {
    this.#turn = this.#turn.then(() => this.#transact(fill))
    return this.#turn
  }

  async #transact(fill: (send: Send) => Promise<Commit>): Promise<void> {
    const producer = this.#producer
    const send: Send = async (records) => void (await producer.sendAll(records))
    await producer.begin()
    try {
      const { entries = [], offsets = [], committer } = await fill(send)
      const records = entries.map((entry) => this.entries.recordOf(entry))
      await send(records)
      await producer.sendOffsets(committer ?? { groupId: groupOf(this.#connector) }, offsets)
      await producer.commit()
      for (const record of records) this.entries.apply(record)
    } catch (error) {
      // The abort saves readers from waiting for the timeout. If it fails, the next writer aborts.
      await Promise.allSettled([producer.abort()])
      throw error
    }
  }
}

/** Starts a producer, and halves its timeout until transaction.max.timeout.ms allows it. */
async function fencing(
  client: KafkaClient,
  options: TransactionalProducerOptions & { readonly transactionTimeoutMs: number },
): Promise<TransactionalProducer> {
  const producer = new TransactionalProducer(client, options)
  try {
    await producer.init()
    return producer
  } catch (error) {
    const isTooLong =
      error instanceof BrokerError && error.code === ErrorCode.INVALID_TRANSACTION_TIMEOUT
    const transactionTimeoutMs = Math.floor(options.transactionTimeoutMs / 2)
    if (!isTooLong || transactionTimeoutMs < MIN_TIMEOUT_MS) throw error
    return fencing(client, { ...options, transactionTimeoutMs })
  }
}
