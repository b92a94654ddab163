import { Consumer } from '../../../client/consumer.ts'
import type { IsolationLevel } from '../../../client/offsets.ts'
import { describeUnreadable, type ReceivedRecord } from '../../../client/received-records.ts'
import type { Start } from '../../../client/starting-points.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { printable } from '../printable.ts'
import { ToolFailure } from '../tool-failure.ts'
import { connectionOptions, type KafkaTool, refuseTogether } from './kafka-tool.ts'
import { messageFormatter } from './message-formatter.ts'
import { ToolPhrase } from './phrases.ts'
import { topicsOf } from './topic-filter.ts'

export const command: KafkaTool = {
  options: {
    ...connectionOptions,
    'command-config': {
      argument: 'FILE',
      aliases: ['consumer.config'],
      doc: 'consumer properties',
    },
    'command-property': {
      argument: 'KEY=VALUE',
      aliases: ['consumer-property'],
      doc: 'a consumer property, such as group.id; repeatable',
    },
    topic: { argument: 'NAME', doc: 'the topic' },
    include: { argument: 'REGEX', aliases: ['whitelist'], doc: 'all topics whose names match' },
    'from-beginning': {
      doc: 'start with the earliest record, unless the group has committed offsets',
    },
    partition: { argument: 'N', doc: 'only this partition' },
    offset: {
      argument: 'OFFSET',
      doc: 'with --partition: earliest, latest or a number (default: latest)',
    },
    group: { argument: 'ID', doc: 'read as a member of this group, which stores the offsets' },
    'max-messages': { argument: 'N', doc: 'stop after N records' },
    'timeout-ms': { argument: 'MS', doc: 'stop after this time without a record' },
    'isolation-level': {
      argument: 'LEVEL',
      doc: 'read_uncommitted, or read_committed to omit open and aborted transactions (default: read_uncommitted)',
    },
    'formatter-property': {
      argument: 'KEY=VALUE',
      aliases: ['property'],
      doc:
        'the output: print.timestamp, print.key, print.offset, print.epoch, print.partition, print.headers, ' +
        'print.value (true or false), key.separator, line.separator, headers.separator, null.literal, ' +
        'key.deserializer, value.deserializer; repeatable',
    },
    'formatter-config': { argument: 'FILE', doc: 'the same properties from a file' },
    formatter: { argument: 'CLASS', doc: 'DefaultMessageFormatter or NoOpMessageFormatter' },
    'key-deserializer': { argument: 'CLASS', doc: "one of Kafka's own, such as LongDeserializer" },
    'value-deserializer': { argument: 'CLASS', doc: 'the same for values' },
    'skip-message-on-error': { doc: 'skip records that cannot be printed' },
    'enable-systest-events': { doc: 'print shutdown_complete at the end' },
  },
  className: 'org.apache.kafka.tools.consumer.ConsoleConsumer',
  failure: { prefix: '', to: 'error' },
  async run(options, context) {
    const topics = topicsOf(options)
    const properties = context.properties(
      options.one('command-config'),
      options.all('command-property'),
    )
    const formatting = context.literalProperties(options.one('formatter-config'), [
      ...deserializersOf(options),
      ...options.all('formatter-property'),
    ])
    const format = messageFormatter(formatting, options.one('formatter'))
    const partition = options.number('partition')
    const client = await context.connect(options.one('bootstrap-server'), properties)
    let hasSkipped = false
    const consumer = new Consumer(client, {
      topics,
      partitions: partition === undefined ? undefined : [partition],
      start: startOf(options, properties),
      isolation: isolationOf(options.one('isolation-level') ?? properties.get('isolation.level')),
      groupId: groupOf(options, properties),
      onPostponed: (down) => context.complain(`Waiting for: ${[...down.keys()].join(', ')}`),
      onUnreadable: (batch) => {
        hasSkipped = true
        context.terminal.complain(`Skipped: ${describeUnreadable(batch)}\n`)
      },
    })
    const processed = { count: 0 }
    try {
      await print(consumer, format, processed, options, context)
    } finally {
      await consumer.close()
      context.terminal.complain(`${ToolPhrase.recordsRead(processed.count)}\n`)
      if (options.has('enable-systest-events')) context.print('shutdown_complete')
    }
    if (hasSkipped && !options.has('skip-message-on-error')) {
      throw new ToolFailure('Not all records could be read; --skip-message-on-error accepts that.')
    }
  },
}

/** Interval at which the tool checks whether it should stop. */
const TURN_MS = 250

async function print(
  consumer: Consumer,
  format: (record: ReceivedRecord) => Buffer,
  processed: { count: number },
  options: ParsedOptions,
  { terminal, world: { clock } }: ToolContext,
): Promise<void> {
  const maxCount = options.number('max-messages', -1) ?? -1
  const timeoutMs = options.number('timeout-ms', -1) ?? -1
  let isStopped = false
  terminal.onStop(() => {
    isStopped = true
  })
  let lastMs = clock.monotonicMs()
  while (!isStopped && (maxCount < 0 || processed.count < maxCount)) {
    const records = await consumer.next(TURN_MS)
    const taken = maxCount < 0 ? records : records.slice(0, maxCount - processed.count)
    const lines: Buffer[] = []
    try {
      for (const record of taken) {
        try {
          lines.push(format(record))
        } catch (error) {
          if (!(error instanceof ToolFailure && options.has('skip-message-on-error'))) throw error
        }
        consumer.passed(record)
        processed.count++
      }
    } finally {
      // The records before a failure are printed too, since their offsets will be committed.
      if (lines.length > 0) terminal.write(printable(terminal, Buffer.concat(lines)))
    }
    const nowMs = clock.monotonicMs()
    if (taken.length > 0) lastMs = nowMs
    if (timeoutMs >= 0 && nowMs - lastMs > timeoutMs) {
      terminal.complain('org.apache.kafka.common.errors.TimeoutException\n')
      break
    }
  }
}

function startOf(options: ParsedOptions, properties: ReadonlyMap<string, string>): Start {
  const offset = options.one('offset')
  const fromBeginning = options.has('from-beginning')
  if (offset === undefined) {
    const reset = properties.get('auto.offset.reset')
    if (fromBeginning && reset !== undefined && reset !== 'earliest') {
      throw new UsageError(
        `--from-beginning contradicts auto.offset.reset=${reset}. Remove one of them.`,
      )
    }
    return fromBeginning || reset === 'earliest' ? 'earliest' : 'latest'
  }
  if (!options.has('partition')) {
    throw new UsageError('An offset belongs to one partition. Add --partition to --offset.')
  }
  refuseTogether(options, [['from-beginning', 'offset']])
  const word = offset.toLowerCase()
  if (word === 'earliest' || word === 'latest') return word
  if (/^\d{1,19}$/.test(offset)) return { offset: Number(offset) }
  throw new UsageError(
    `--offset must be earliest, latest or a whole number from 0, not "${offset}".`,
  )
}

function groupOf(
  options: ParsedOptions,
  properties: ReadonlyMap<string, string>,
): string | undefined {
  const group = options.one('group')
  const configured = properties.get('group.id')
  if (group !== undefined && configured !== undefined && group !== configured) {
    throw new UsageError(`--group ${group} and group.id=${configured} do not match`)
  }
  const groupId = group ?? configured
  if (groupId !== undefined && options.has('partition')) {
    throw new UsageError(
      'A group assigns the partitions itself. Remove --partition, or read without a group.',
    )
  }
  return groupId
}

function isolationOf(text = 'read_uncommitted'): IsolationLevel {
  if (text === 'read_committed' || text === 'read_uncommitted') return text
  throw new UsageError(`--isolation-level must be read_committed or read_uncommitted`)
}

/** Returns the options for deserializers as properties of the formatter. */
function deserializersOf(options: ParsedOptions): string[] {
  return ['key', 'value'].flatMap((part) =>
    options.all(`${part}-deserializer`).map((className) => `${part}.deserializer=${className}`),
  )
}
