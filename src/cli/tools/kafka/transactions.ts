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
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'
import { table } from './columns.ts'
import { connect, connectionOptions, type KafkaTool } from './kafka-tool.ts'

const MINUTE_MS = 60_000
const DEFAULT_TIMEOUT_MINUTES = 15

/** A subcommand. It checks its options before any connection is made, and returns what to run. */
type Command = (
  options: ParsedOptions,
) => (client: KafkaClient, context: ToolContext) => Promise<void>

const commands: Readonly<Record<string, Command>> = {
  list: (options) => {
    // Java's tool accepts negative durations for all transactions.
    const durationMs = options.number('duration-filter', Number.NEGATIVE_INFINITY)
    const idPattern = options.one('transactional-id-pattern')
    return async (client, context) => {
      const listed = await listTransactions(client, { durationMs, idPattern })
      context.print(
        table(
          ['TransactionalId', 'Coordinator', 'ProducerId', 'TransactionState'],
          listed.map(({ transactionalId, coordinatorId, producerId, state }) => [
            transactionalId,
            coordinatorId,
            producerId,
            state,
          ]),
          context.shown,
        ),
      )
    }
  },

  describe: (options) => {
    const transactionalId = options.required('transactional-id')
    return async (client, context) => {
      const found = await describeTransaction(client, transactionalId)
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
      context.print(table(Object.keys(cells), [Object.values(cells)], context.shown))
    }
  },

  'describe-producers': (options) => {
    const where = partitionOf(options)
    const brokerId = options.number('broker-id')
    return async (client, context) => {
      const producers = await describeProducers(client, [where], brokerId)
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

  'find-hanging': (options) => {
    const search = {
      topic: options.one('topic'),
      partition: options.number('partition'),
      brokerId: options.number('broker-id'),
      idleMs: (options.number('max-transaction-timeout') ?? DEFAULT_TIMEOUT_MINUTES) * MINUTE_MS,
    }
    if (search.topic === undefined && search.brokerId === undefined) {
      throw new UsageError('find-hanging requires either --topic or --broker-id')
    }
    if (search.topic === undefined && search.partition !== undefined) {
      throw new UsageError('--partition requires --topic')
    }
    return async (client, context) => {
      const hanging = await findHangingTransactions(client, search)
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

  abort: (options) => {
    const where = partitionOf(options)
    const startOffset = options.number('start-offset')
    if (startOffset !== undefined) {
      return async (client) => {
        await abortTransaction(client, await openTransaction(client, where, startOffset))
      }
    }
    if (!options.has('producer-id')) {
      throw new UsageError(
        'abort requires --start-offset, or --producer-id, --producer-epoch and --coordinator-epoch',
      )
    }
    const transaction: TransactionToAbort = {
      ...where,
      producerId: options.requiredNumber('producer-id'),
      producerEpoch: options.requiredNumber('producer-epoch'),
      coordinatorEpoch: options.requiredNumber('coordinator-epoch', -1),
    }
    return (client) => abortTransaction(client, transaction)
  },

  forceTerminateTransaction: (options) => {
    const transactionalId = options.required('transactional-id')
    return (client) => terminateTransaction(client, transactionalId)
  },
}

export const command: KafkaTool = {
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
  async run(options, context) {
    const [name = '', extra] = options.words
    if (extra !== undefined) throw new UsageError(`unexpected argument "${extra}"`)
    const command = Object.hasOwn(commands, name) ? commands[name] : undefined
    if (command === undefined) {
      throw new UsageError(`expected one of ${Object.keys(commands).join(', ')}`)
    }
    const run = command(options)
    await run(await connect(options, context), context)
  },
}

function partitionOf(options: ParsedOptions) {
  return { topic: options.required('topic'), partition: options.requiredNumber('partition') }
}

async function openTransaction(
  client: KafkaClient,
  where: ReturnType<typeof partitionOf>,
  startOffset: number,
): Promise<ActiveProducer> {
  const producers = await describeProducers(client, [where])
  const found = producers.find((each) => each.transactionStartOffset === startOffset)
  if (found !== undefined) return found
  throw new ToolFailure(
    `No open transaction begins at offset ${startOffset} of ${partitionKey(where)}. describe-producers shows where they begin.`,
  )
}
