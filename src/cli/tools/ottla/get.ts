import type { KafkaClient } from '../../../client/kafka-client.ts'
import { KeyReader, type KeySelection } from '../../../client/keys.ts'
import { InputError } from '../../../services/input/input-error.ts'
import { KEY_ENCODINGS, keyBytesOf, shownKey } from '../../../services/input/key-encodings.ts'
import { encodersIn } from '../../../services/input/record-options.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { TIME_FORMS, timeOf } from '../moments.ts'
import type { ClientCommand } from './command.ts'
import { FailureWithCode, NO_SUCH_KEY } from './exit-codes.ts'
import { recordOutput, recordOutputOptions } from './record-output.ts'

const OF_HISTORY = ['from', 'newest-first', 'number']

export const command: ClientCommand = {
  examples: [
    ['ottla get accounts alice', 'the value of its latest record'],
    ["ottla get accounts alice -f '%o\\n'", 'the offset to expect next'],
    ['ottla get accounts alice --history -o json', 'all its records, oldest first'],
    ['ottla get accounts alice --as-of 1h', 'its value an hour ago'],
    ['ottla get accounts 0000002a --key-encoding hex', 'a key that is not text'],
  ],
  commands: {
    '': {
      words: 'TOPIC KEY',
      wordCount: [2, 2],
      summary: `print the latest committed record of a key, in a topic with ottla.key.index=true; exit with ${NO_SUCH_KEY} if it has none or is deleted`,
      options: {
        history: { doc: 'print all records of the key, with its tombstones, oldest first' },
        'as-of': {
          argument: 'TIME',
          doc: `omit records with a later timestamp: ${TIME_FORMS}`,
        },
        from: { argument: 'OFFSET', doc: 'with --history: omit records before this offset' },
        'newest-first': { doc: 'with --history: reverse the order' },
        number: { short: 'n', argument: 'N', doc: 'with --history: stop after N records' },
        'key-encoding': { argument: 'ENCODING', doc: 'text, hex or base64 (default: text)' },
        'key-schema': {
          argument: 'SUBJECT',
          doc: 'encode the key with the latest schema of this subject',
        },
        'key-message': { argument: 'NAME', doc: 'its Protobuf message (default: the first)' },
        ...recordOutputOptions,
      },
      run: get,
    },
  },
}

async function get(
  client: KafkaClient,
  options: ParsedOptions,
  { terminal, complain, world }: ToolContext,
): Promise<undefined> {
  const [topic = '', word = ''] = options.words
  const selection = selectionOf(options, world.clock.now())
  const given = keyOf(word, options)
  const key = await encoded(client, given, options)
  const output = recordOutput(client, options, terminal.isInteractive, complain)
  const missing = (why = '') => {
    const when = selection.asOfMs === undefined ? '' : ' as of that time'
    return new FailureWithCode(`${topic} has no key ${shownKey(given)}${when}${why}`, NO_SUCH_KEY)
  }
  let isFirst = true
  for await (const { records } of new KeyReader(client).pages(topic, key, selection)) {
    const [first] = records
    if (first === undefined && isFirst && !options.has('from')) throw missing()
    if (first?.value === null && !options.has('history')) {
      throw missing(`: it was deleted at offset ${first.offset}`)
    }
    isFirst = false
    terminal.write(await output(records))
    await terminal.drained?.()
  }
  return undefined
}

function selectionOf(options: ParsedOptions, nowMs: number): KeySelection {
  const word = options.one('as-of')
  const asOfMs = word === undefined ? undefined : timeOf(word, nowMs)
  if (word !== undefined && asOfMs === undefined) {
    throw new UsageError(`--as-of must be ${TIME_FORMS}, not "${word}"`)
  }
  if (!options.has('history')) {
    const stray = OF_HISTORY.find((name) => options.has(name))
    if (stray !== undefined) throw new UsageError(`--${stray} needs --history`)
    return { asOfMs, maxRecords: 1 }
  }
  return {
    asOfMs,
    fromOffset: options.number('from', 0),
    oldestFirst: !options.has('newest-first'),
    maxRecords: options.number('number', 1) ?? Infinity,
  }
}

function keyOf(word: string, options: ParsedOptions): Buffer {
  const encoding = options.choice('key-encoding', KEY_ENCODINGS) ?? 'text'
  try {
    return keyBytesOf(word, encoding)
  } catch (error) {
    throw error instanceof InputError ? new UsageError(error.message) : error
  }
}

async function encoded(client: KafkaClient, key: Buffer, options: ParsedOptions): Promise<Buffer> {
  const [subject, messageName] = [options.one('key-schema'), options.one('key-message')]
  if (subject === undefined) {
    if (messageName !== undefined) throw new UsageError('--key-message needs --key-schema')
    return key
  }
  const { schemaEncoding } = await import('../../../services/input/schema-encoding.ts')
  const plain = { subject: undefined, messageName: undefined }
  const encode = await schemaEncoding(encodersIn(client), { subject, messageName }, plain)
  return encode({ key, value: null, line: 1 }).key ?? key
}
