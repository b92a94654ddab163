import { ErrorCode } from '#protocol'
import { countWithNoun } from '../../../base/plural.ts'
import { BrokerError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { ConflictError } from '../../../client/refused-records.ts'
import { expectedOffsetOf } from '../../../records/expected-offset.ts'
import { UnreadableInput } from '../../../services/input/input-error.ts'
import { inputOptionsOf, inputOptionTable } from '../../../services/input/input-options.ts'
import {
  type InputRecord,
  inputRecords,
  singleRecord,
} from '../../../services/input/input-records.ts'
import {
  completerOf,
  encodersIn,
  MisplacedCopy,
  placementOf,
} from '../../../services/input/record-options.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { sendExpecting } from '../input/conditional-sender.ts'
import { openInput } from '../input/open-input.ts'
import { Progress } from '../input/progress.ts'
import { Resumption } from '../input/resumption.ts'
import { Sender, type SenderOptions } from '../input/sender.ts'
import { acksOf, codecOf } from '../producer-words.ts'
import { ToolFailure } from '../tool-failure.ts'
import { awaitProvider } from './await-provider.ts'
import type { ClientCommand } from './command.ts'
import { CONFLICT, FailureWithCode } from './exit-codes.ts'
import { done, type Output } from './output.ts'
import { producerOptions } from './property-options.ts'
import { reasonOf } from './run-command.ts'

export const command: ClientCommand = {
  examples: [
    ['echo hello | ottla produce orders', 'one record per line'],
    ['ottla produce orders -k 42 -v hello -H source=shop', 'one record'],
    ['ottla produce orders -K : keys-and-values.txt', ''],
    ['ottla produce orders orders.csv --key-field id', 'each row as a JSON object'],
    ['ottla produce orders orders.json --schema orders-value', 'as Avro, Protobuf or JSON Schema'],
    ['ottla produce orders -J < records.json', 'in the format of ottla consume -o json'],
    ['ottla produce accounts -k alice --expected-offset 7 events.txt', 'all or none'],
  ],
  commands: {
    '': {
      words: 'TOPIC [FILE]',
      wordCount: [1, 2],
      summary: 'send the lines, JSON or CSV of a file or of standard input, or a single --value',
      options: {
        value: {
          short: 'v',
          argument: 'TEXT',
          doc: 'send one record with this value, and read no input',
        },
        key: { short: 'k', argument: 'TEXT', doc: 'key of all records' },
        header: { short: 'H', argument: 'NAME=VALUE', doc: 'header of all records; repeatable' },
        ...inputOptionTable,
        schema: {
          argument: 'SUBJECT',
          doc: 'encode values with the latest schema of this subject',
        },
        message: { argument: 'NAME', doc: 'the Protobuf message of values (default: the first)' },
        'key-schema': { argument: 'SUBJECT', doc: 'like --schema, for keys' },
        'key-message': { argument: 'NAME', doc: 'like --message, for keys' },
        'expected-offset': {
          argument: 'N',
          doc: `store the records, all of one key, only if its last record has this offset (-1: none), and else exit with ${CONFLICT}`,
        },
        skip: {
          argument: 'SENT',
          doc: 'leave out what a failed run has sent, as its error says: N records, or up to TOPIC:PARTITION:OFFSET,…',
        },
        tombstones: { doc: 'send empty values as null' },
        partition: { short: 'p', argument: 'N', doc: 'the partition (default: chosen by the key)' },
        partitioner: {
          argument: 'NAME',
          doc: "place keys, also those of a copy, like consistent_random of librdkafka or fnv1a_random of Sarama (default: Java's murmur2_random)",
        },
        repartition: { doc: 'with --json: ignore the partitions that the records name' },
        'keep-partitions': {
          doc: 'with --json: keep the partitions of copied records, although their keys belong elsewhere',
        },
        compression: {
          short: 'z',
          argument: 'CODEC',
          doc: 'gzip, snappy, lz4 or zstd (default: none)',
        },
        acks: { argument: 'ACKS', doc: 'required acknowledgements: all, 1 or 0 (default: all)' },
      },
      run: (client, options, context) =>
        produce(client, producerOptions(options, context.clientProperties), context),
    },
  },
}

function storedAt(topic: string, stored: { count: number; offset: number }): Output {
  const sent = `sent ${countWithNoun(stored.count, 'record')} to ${topic}`
  return done(`${sent}; the key is at offset ${stored.offset}`, { topic, ...stored })
}

async function produce(
  client: KafkaClient,
  options: ParsedOptions,
  { terminal, world, complain }: ToolContext,
): Promise<Output> {
  const [topic = '', file] = options.words
  const path = file === '-' ? undefined : file
  const note = (text: string) => {
    progress.clear()
    complain(`ottla: ${text}`)
  }
  const reading = inputOptionsOf(options, path, note)
  let wasHeld = false
  const sending = {
    onHeld({ message }: Error) {
      if (!wasHeld) note(`waiting for consumers: ${message}`)
      wasHeld = true
    },
    ...placementOf(topic, options),
    codec: codecOf(options.one('compression')),
    acks: acksOf(options.one('acks')),
  }
  const expectedOffset = expectedOffsetIn(options, sending)
  const sender = new Sender(client, sending)
  const resumption = new Resumption(options.one('skip'))
  const value = options.one('value')
  const input = value === undefined ? openInput(terminal, path) : undefined
  const progress = new Progress(terminal, world.clock, input?.sizeBytes)
  awaitProvider(client, note)
  const complete = await completerOf(options, encodersIn(client))
  const isTyped = input !== undefined && path === undefined && terminal.isTyped
  if (isTyped) terminal.complain('each line is a record; Ctrl-D ends\n')
  async function* chunks(): AsyncGenerator<Buffer> {
    for await (const chunk of input?.chunks ?? []) {
      progress.read(chunk.length)
      yield chunk
      if (!isTyped) progress.show(sender.count)
    }
  }
  const batches = () =>
    value === undefined ? inputRecords(chunks(), reading) : [[singleRecord(value, reading)]]
  if (expectedOffset !== undefined) {
    const stored = await sendExpecting(client, sending, expectedOffset, batches(), complete)
      .catch((error: unknown) => {
        throw withExitCode(error, error)
      })
      .finally(() => progress.clear())
    return storedAt(topic, stored)
  }
  let fault: unknown
  try {
    await sendAll(batches(), complete, sender, resumption)
  } catch (error) {
    fault = error
  }
  // The records before an error in the input are still sent.
  await sender.flush()
  progress.clear()
  if (sender.failure !== undefined || fault !== undefined) {
    const cause = sender.failure?.error ?? fault
    throw withExitCode(input === undefined ? cause : failureOf(sender, resumption, fault), cause)
  }
  return done(sender.summary, { topic, count: sender.count })
}

function expectedOffsetIn(
  options: ParsedOptions,
  { acks, partitioner }: SenderOptions,
): number | undefined {
  const word = options.one('expected-offset')
  if (word === undefined) return undefined
  if (options.has('skip')) throw new UsageError('--skip cannot be used with --expected-offset')
  // Without acks=all the producer is not idempotent, so the retry of a success would conflict.
  if (acks !== -1) throw new UsageError('--expected-offset needs --acks all')
  if (partitioner?.startsWith('murmur2') === false) {
    throw new UsageError(
      '--expected-offset needs --partitioner murmur2_random, as a key index does',
    )
  }
  const offset = expectedOffsetOf(word)
  if (offset !== undefined) return offset
  throw new UsageError(`--expected-offset must be an offset, or -1 for none, not "${word}"`)
}

function withExitCode(error: unknown, cause: unknown): unknown {
  const isConflict = cause instanceof ConflictError && error instanceof Error
  return isConflict ? new FailureWithCode(error.message, CONFLICT) : error
}

async function sendAll(
  batches: AsyncIterable<Iterable<InputRecord>> | Iterable<Iterable<InputRecord>>,
  complete: (record: InputRecord) => InputRecord,
  sender: Sender,
  resumption: Resumption,
): Promise<void> {
  for await (const batch of batches) {
    const records: InputRecord[] = []
    let fault: unknown
    try {
      for (const record of batch) if (!resumption.skips(record)) records.push(complete(record))
    } catch (error) {
      fault = error
    }
    // All that has been read is checked first, so that a refused copy leaves nothing behind.
    await sender.check(records)
    for (const record of records) {
      const room = sender.send(record)
      if (room !== undefined) await room
      if (sender.failure !== undefined) return
      resumption.noteSent(record)
    }
    if (fault !== undefined) throw fault
  }
}

/** Adds what was sent to an error's message. A broker's refusal takes precedence over `fault`. */
function failureOf(sender: Sender, resumption: Resumption, fault: unknown): unknown {
  const { failure, summary, count } = sender
  const error = failure?.error ?? fault
  const reason = reasonOf(error)
  const isOfInput = error instanceof ToolFailure || error instanceof UnreadableInput
  const isBeforeAll = failure === undefined && count === 0 && !isOfInput
  if (reason === undefined || isBeforeAll) return error
  const place = failure === undefined ? '' : `the record in line ${failure.line} failed: `
  // After any other failure, records that seem to have failed may be stored.
  const isTooLarge = error instanceof BrokerError && error.code === ErrorCode.MESSAGE_TOO_LARGE
  const isExact = count === resumption.sentCount && (failure === undefined || isTooLarge)
  const wayOn = count > 0 && isExact ? `; to go on after them, add --skip ${resumption.skip}` : ''
  // The records so far lie where Java would put them.
  const anew =
    wayOn && error instanceof MisplacedCopy ? ' (with --partitioner, use a new topic)' : ''
  return new ToolFailure(`${place}${reason} (${summary})${wayOn}${anew}`)
}
