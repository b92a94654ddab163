import { Producer } from '../../../client/producer.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import { linesOf } from '../lines.ts'
import { acksOf, codecOf } from '../producer-words.ts'
import { DEFAULT_LINE_FORMAT, recordParser } from '../record-line.ts'
import type { Noun } from './command.ts'
import { type RecordInPartition, recordFromJson } from './json-record.ts'
import { done } from './output.ts'

export const command: Noun = {
  examples: [
    ['echo hello | ottla produce orders', 'one record per line'],
    ['ottla produce orders -k 42 -v hello -H source=shop', 'one record'],
    ['ottla produce orders -K : < keys-and-values.txt', ''],
    ['ottla produce orders -J < records.json', 'in the format of ottla consume -o json'],
  ],
  commands: {
    '': {
      words: 'TOPIC',
      wordCount: [1, 1],
      summary: 'send each line of standard input as a record, or a single --value',
      options: {
        value: {
          short: 'v',
          argument: 'TEXT',
          doc: 'send one record with this value, and read no input',
        },
        key: { short: 'k', argument: 'TEXT', doc: 'key of all records' },
        header: { short: 'H', argument: 'NAME=VALUE', doc: 'header of all records; repeatable' },
        'key-separator': {
          short: 'K',
          argument: 'TEXT',
          doc: 'the text between key and value in each line',
        },
        json: {
          short: 'J',
          doc: 'lines are JSON: {"key", "value", "headers", "partition", "timestamp"}',
        },
        partition: { short: 'p', argument: 'N', doc: 'the partition (default: chosen by the key)' },
        compression: {
          short: 'z',
          argument: 'CODEC',
          doc: 'gzip, snappy, lz4 or zstd (default: none)',
        },
        acks: { argument: 'ACKS', doc: 'required acknowledgements: all, 1 or 0 (default: all)' },
      },
      async run(client, options, { terminal }) {
        const [topic = ''] = options.words
        const partition = options.number('partition')
        const toRecord = recordMaker(options)
        const isJson = options.has('json')
        const producer = new Producer(client, {
          codec: codecOf(options.one('compression')),
          acks: acksOf(options.one('acks')),
        })
        let count = 0
        let failure: unknown
        const send = async (record: RecordInPartition) => {
          if (failure !== undefined) throw failure
          const { delivery } = await producer.send({ partition, ...record, topic })
          delivery.then(
            () => count++,
            (error: unknown) => {
              failure ??= error
            },
          )
        }
        const value = options.one('value')
        try {
          if (value !== undefined) {
            await send(toRecord(Buffer.from(value).toString('latin1'), 1))
          } else {
            if (terminal.isTyped) terminal.complain('each line is a record; Ctrl-D ends\n')
            let number = 0
            for await (const lines of linesOf(terminal.input())) {
              for (const line of lines) {
                number++
                if (!isJson || line.trim() !== '') await send(toRecord(line, number))
              }
            }
          }
        } finally {
          // The lines before an invalid one are sent.
          await producer.flush()
        }
        if (failure !== undefined) throw failure
        return done(`sent ${count} ${count === 1 ? 'record' : 'records'} to ${topic}`, {
          topic,
          count,
        })
      },
    },
  },
}

type Maker = (line: string, number: number) => RecordInPartition

function recordMaker(options: ParsedOptions): Maker {
  const key = options.one('key')
  const separator = options.one('key-separator')
  const headers = options.all('header').map((word) => {
    const equals = word.search(/[=:]/)
    if (equals < 1) throw new UsageError(`--header must be NAME=VALUE, not "${word}"`)
    return { key: word.slice(0, equals), value: Buffer.from(word.slice(equals + 1)) }
  })
  const parse = options.has('json')
    ? recordFromJson
    : recordParser({
        ...DEFAULT_LINE_FORMAT,
        hasKey: separator !== undefined,
        keySeparator: separator ?? DEFAULT_LINE_FORMAT.keySeparator,
      })
  return (line, number) => {
    const record = parse(line, number)
    return {
      ...record,
      key: record.key ?? (key === undefined ? null : Buffer.from(key)),
      headers: [...(record.headers ?? []), ...headers],
    }
  }
}
