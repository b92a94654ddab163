import { type ActiveProducer, describeProducers } from '../../../client/active-producers.ts'
import {
  abortTransaction,
  findHangingTransactions,
  type TransactionToAbort,
} from '../../../client/hanging-transactions.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { partitionKey } from '../../../client/topic-partition.ts'
import {
  describeTransaction,
  listTransactions,
  terminateTransaction,
} from '../../../client/transactions.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import type { ParsedOptions } from '../options.ts'
import { ToolFailure } from '../tool-failure.ts'
import { table } from './columns.ts'
import { connect, connectionOptions, type KafkaTool } from './kafka-tool.ts'

const MINUTE_MS = 60_000
const DEFAULT_TIMEOUT_MINUTES = 15

/** Checks the rest of the command line before it connects, and then returns what to do. */
type Command = (
  given: ParsedOptions,
) => (cluster: KafkaClient, context: ToolContext) => Promise<void>

const commands: Readonly<Record<string, Command>> = {
  list: (given) => {
    // Java's tool accepts negative durations for all transactions.
    const durationMs = given.number('duration-filter', Number.NEGATIVE_INFINITY)
    const idPattern = given.one('transactional-id-pattern')
    return async (cluster, context) => {
      const listed = await listTransactions(cluster, { durationMs, idPattern })
      context.print(
        table(
          ['TransactionalId', 'Coordinator', 'ProducerId', 'TransactionState'],
          listed.map(({ transactionalId, coordinatorId, producerId, state }) => [
            transactionalId,
            coordinatorId,
            producerId,
            state,
          ]),
        ),
      )
    }
  },

  describe: (given) => {
    const transactionalId = given.required('transactional-id')
    return async (cluster, context) => {
      const found = await describeTransaction(cluster, transactionalId)
      if (found === undefined) {
        throw new ToolFailure(
          `there is no transactional id ${transactionalId}`,
          'org.apache.kafka.common.errors.TransactionalIdNotFoundException',
        )
      }
      const { startMs, partitions } = found
      const cells = {
        CoordinatorId: found.coordinatorId,
        TransactionalId: transactionalId,
        ProducerId: found.producerId,
        ProducerEpoch: found.producerEpoch,
        TransactionState: found.state,
        TransactionTimeoutMs: found.timeoutMs,
        CurrentTransactionStartTimeMs: startMs ?? 'None',
        TransactionDurationMs: startMs === undefined ? 'None' : context.world.clock.now() - startMs,
        TopicPartitions: partitions.map(partitionKey).join(),
      }
      context.print(table(Object.keys(cells), [Object.values(cells)]))
    }
  },

  'describe-producers': (given) => {
    const where = partitionOf(given)
    const brokerId = given.number('broker-id')
    return async (cluster, context) => {
      const producers = await describeProducers(cluster, [where], brokerId)
      context.print(
        table(
          [
            'ProducerId',
            'ProducerEpoch',
            'LatestCoordinatorEpoch',
            'LastSequence',
            'LastTimestamp',
            'CurrentTransactionStartOffset',
          ],
          producers.map((each) => [
            each.producerId,
            each.producerEpoch,
            each.coordinatorEpoch,
            each.lastSequence,
            each.lastTimestampMs,
            each.transactionStartOffset ?? 'None',
          ]),
        ),
      )
    }
  },

  'find-hanging': (given) => {
    const search = {
      topic: given.one('topic'),
      partition: given.number('partition'),
      brokerId: given.number('broker-id'),
      idleMs: (given.number('max-transaction-timeout') ?? DEFAULT_TIMEOUT_MINUTES) * MINUTE_MS,
    }
    if (search.topic === undefined && search.brokerId === undefined) {
      throw new UsageError('find-hanging requires either --topic or --broker-id')
    }
    if (search.topic === undefined && search.partition !== undefined) {
      throw new UsageError('--partition requires --topic')
    }
    return async (cluster, context) => {
      const hanging = await findHangingTransactions(cluster, search)
      const nowMs = context.world.clock.now()
      context.print(
        table(
          [
            'Topic',
            'Partition',
            'ProducerId',
            'ProducerEpoch',
            'CoordinatorEpoch',
            'StartOffset',
            'LastTimestamp',
            'Duration(min)',
          ],
          hanging.map((each) => [
            each.topic,
            each.partition,
            each.producerId,
            each.producerEpoch,
            each.coordinatorEpoch,
            each.transactionStartOffset ?? -1,
            each.lastTimestampMs,
            Math.trunc((nowMs - each.lastTimestampMs) / MINUTE_MS),
          ]),
        ),
      )
    }
  },

  abort: (given) => {
    const where = partitionOf(given)
    const startOffset = given.number('start-offset')
    if (startOffset !== undefined) {
      return async (cluster) => {
        await abortTransaction(cluster, await openTransaction(cluster, where, startOffset))
      }
    }
    if (!given.has('producer-id')) {
      throw new UsageError(
        'abort requires --start-offset, or --producer-id, --producer-epoch and --coordinator-epoch',
      )
    }
    const transaction: TransactionToAbort = {
      ...where,
      producerId: given.requiredNumber('producer-id'),
      producerEpoch: given.requiredNumber('producer-epoch'),
      coordinatorEpoch: given.requiredNumber('coordinator-epoch', -1),
    }
    return (cluster) => abortTransaction(cluster, transaction)
  },

  forceTerminateTransaction: (given) => {
    const transactionalId = given.required('transactional-id')
    return (cluster) => terminateTransaction(cluster, transactionalId)
  },
}

export const kafkaTransactions: KafkaTool = {
  summary: 'Shows the state of transactions, and ends those that hang.',
  usage: ['COMMAND [OPTIONS]\n\nCommands:', ...Object.keys(commands)].join('\n  '),
  options: {
    ...connectionOptions,
    'duration-filter': {
      argument: 'MS',
      doc: 'list: only transactions that have been running for longer',
    },
    'transactional-id-pattern': {
      argument: 'REGEX',
      doc: 'list: only transactional ids that match',
    },
    'transactional-id': {
      argument: 'ID',
      aliases: ['transactionalId'],
      doc: 'describe, forceTerminateTransaction',
    },
    topic: { argument: 'NAME', doc: 'describe-producers, find-hanging, abort' },
    partition: { argument: 'N', doc: 'with --topic' },
    'broker-id': {
      argument: 'ID',
      doc: 'describe-producers, find-hanging: ask this replica instead of the leader',
    },
    'max-transaction-timeout': {
      argument: 'MINUTES',
      doc: `find-hanging: only transactions that have been idle for longer (default: ${DEFAULT_TIMEOUT_MINUTES})`,
    },
    'start-offset': { argument: 'OFFSET', doc: 'abort: where the transaction begins' },
    'producer-id': {
      argument: 'ID',
      doc: 'abort without --start-offset, for brokers before Kafka 3.0; needs the next two as well',
    },
    'producer-epoch': { argument: 'N', doc: 'with --producer-id' },
    'coordinator-epoch': { argument: 'N', doc: 'with --producer-id' },
  },
  takesLastValue: true,
  className: 'org.apache.kafka.tools.TransactionsCommand',
  failure: { prefix: '', to: 'error' },
  async run(given, context) {
    const [name = '', extra] = given.words
    if (extra !== undefined) throw new UsageError(`unexpected argument "${extra}"`)
    const command = Object.hasOwn(commands, name) ? commands[name] : undefined
    if (command === undefined) {
      throw new UsageError(`expected one of ${Object.keys(commands).join(', ')}`)
    }
    const run = command(given)
    await run(await connect(given, context), context)
  },
}

function partitionOf(given: ParsedOptions) {
  return { topic: given.required('topic'), partition: given.requiredNumber('partition') }
}

async function openTransaction(
  cluster: KafkaClient,
  where: ReturnType<typeof partitionOf>,
  startOffset: number,
): Promise<ActiveProducer> {
  const producers = await describeProducers(cluster, [where])
  const found = producers.find((each) => each.transactionStartOffset === startOffset)
  if (found !== undefined) return found
  throw new ToolFailure(
    `Could not find any open transactions starting at offset ${startOffset} on partition ${partitionKey(where)}`,
  )
}
