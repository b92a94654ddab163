import {
  ProtocolError,
  readTransactionLogKey,
  readTransactionLogValue,
  type TransactionLogValue,
  writeTransactionLogKey,
  writeTransactionLogValue,
} from '#protocol'
import type { RecordCodec } from '../coordinator/coordinator-shard.ts'
import type { StoredRecord } from '../coordinator/partition-store.ts'
import { KEY_VERSION, prefixOf, withPrefix } from '../coordinator/prefixed.ts'
import {
  NO_PARTITIONS,
  NO_PRODUCER_EPOCH,
  type TopicPartitions,
  type Transaction,
  type TransactionState,
} from './transaction.ts'

/** A record of `__transaction_state`. A null `transaction` deletes the transactional id. */
export interface TransactionRecord {
  readonly transactionalId: string
  readonly transaction: Transaction | null
}

/** The key prefix of the only type of record in `__transaction_state`. */
const TRANSACTION_KEY = 0
/** The value version without tagged fields, for clusters whose `transaction.version` is 0. */
const PLAIN_VALUE = 0
const FLEXIBLE_VALUE = 1

/** The states, indexed by their stored number. Dead and PrepareEpochFence are never stored. */
const STATES: readonly TransactionState[] = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
]

/** `transactionVersion` returns the finalized feature level of that name. */
export function transactionRecordCodec(
  transactionVersion: () => number,
): RecordCodec<TransactionRecord> {
  return {
    encode: (record) => encode(record, transactionVersion() >= 1 ? FLEXIBLE_VALUE : PLAIN_VALUE),

    decode({ key, value }) {
      return prefixOf(key) === TRANSACTION_KEY ? decode(key, value) : undefined
    },
  }
}

function encode(
  { transactionalId, transaction }: TransactionRecord,
  version: number,
): StoredRecord {
  const key = withPrefix(TRANSACTION_KEY, (writer) =>
    writeTransactionLogKey(writer, { transactionalId }, KEY_VERSION),
  )
  if (transaction === null) return { key, value: null }
  const isFlexible = version >= FLEXIBLE_VALUE
  const value = withPrefix(version, (writer) =>
    writeTransactionLogValue(
      writer,
      {
        producerId: transaction.producerId,
        producerEpoch: transaction.producerEpoch,
        transactionTimeoutMs: transaction.timeoutMs,
        transactionStatus: STATES.indexOf(transaction.state),
        transactionPartitions: storedPartitions(transaction),
        transactionLastUpdateTimestampMs: transaction.lastUpdateMs,
        transactionStartTimestampMs: transaction.startMs,
        ...(isFlexible ? taggedFields(transaction) : {}),
      },
      version,
    ),
  )
  return { key, value }
}

function taggedFields(transaction: Transaction) {
  return {
    previousProducerId: transaction.previousProducerId,
    nextProducerId: transaction.nextProducerId,
    clientTransactionVersion: transaction.clientVersion,
    lastProducerEpoch:
      transaction.state === 'Empty' ? transaction.lastProducerEpoch : NO_PRODUCER_EPOCH,
  }
}

/**
 * Returns the last epoch, which is stored only if it does not follow from the rest: with client
 * version 2, the end of a transaction always bumps the epoch by one.
 */
function lastEpochOf(state: TransactionState, stored: TransactionLogValue): number {
  const wasBumped = state !== 'Empty' && state !== 'Ongoing' && stored.clientTransactionVersion >= 2
  return wasBumped && stored.producerEpoch > 0 ? stored.producerEpoch - 1 : stored.lastProducerEpoch
}

function storedPartitions({ state, partitions }: Transaction) {
  if (state === 'Empty') return null
  return [...partitions].map(([topic, indexes]) => ({ topic, partitionIds: [...indexes] }))
}

function decode(key: Buffer, value: Buffer | null): TransactionRecord {
  const { transactionalId } = readTransactionLogKey(key, 2, key.length, KEY_VERSION)
  if (value === null) return { transactionalId, transaction: null }
  const stored = readTransactionLogValue(value, 2, value.length, prefixOf(value))
  const state = STATES[stored.transactionStatus]
  if (state === undefined) {
    throw new ProtocolError(`no transaction is in state ${stored.transactionStatus}`)
  }
  return {
    transactionalId,
    transaction: {
      transactionalId,
      state,
      producerId: stored.producerId,
      producerEpoch: stored.producerEpoch,
      lastProducerEpoch: lastEpochOf(state, stored),
      previousProducerId: stored.previousProducerId,
      nextProducerId: stored.nextProducerId,
      timeoutMs: stored.transactionTimeoutMs,
      clientVersion: stored.clientTransactionVersion >= 2 ? 2 : 0,
      partitions: partitionsOf(stored.transactionPartitions ?? []),
      startMs: stored.transactionStartTimestampMs,
      lastUpdateMs: stored.transactionLastUpdateTimestampMs,
    },
  }
}

function partitionsOf(
  stored: readonly { readonly topic: string; readonly partitionIds: readonly number[] }[],
): TopicPartitions {
  if (stored.length === 0) return NO_PARTITIONS
  return new Map(stored.map(({ topic, partitionIds }) => [topic, new Set(partitionIds)]))
}
