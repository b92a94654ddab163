// The command line. A command counts with its start and its workers, and without the broker.
import { equal } from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { duckDbModule, duckDbMs } from './floors.ts'
import { type FILES, SCHEMAS } from './inputs.ts'
import { inputOf, type Row, type Turn } from './row.ts'
import { type Node, onceEach, type Stage } from './stage.ts'

const SIZES = { small: inputOf(1_000), large: inputOf(100_000), startsCold: true }
type Schema = keyof typeof SCHEMAS

/** Returns a node, and the options with which `produce` encodes by this schema. */
async function nodeWith(stage: Stage, schema?: Schema): Promise<[Node, string[]]> {
  if (schema === undefined) return [await stage.node(), []]
  const [node, file] = [await stage.node(['schema.registry']), join(stage.folder, `a.${schema}`)]
  writeFileSync(file, SCHEMAS[schema])
  await node.ottlaMs('schema', 'register', 'order', file)
  return [node, ['--schema', 'order']]
}

interface Produce {
  readonly file?: keyof typeof FILES
  readonly schema?: Schema
  readonly words?: readonly string[]
}

function produceRow(name: string, what: string, aim: number, how: Produce): Row {
  const open = async (stage: Stage) => {
    const [node, encoding] = await nodeWith(stage, how.schema)
    const checked =
      (send: (topic: string, count: number) => Promise<number>): Turn =>
      async ({ count }) => {
        const topic = await node.newTopic()
        const ms = await send(topic, count)
        await node.expectRecords(topic, count)
        await node.admin.deleteTopics({ topics: [topic] })
        return ms
      }
    const words = [...encoding, ...(how.words ?? [])]
    return {
      own: checked((topic, count) =>
        node.ottlaMs('produce', topic, stage.file(count, how.file), ...words),
      ),
      peer: checked((topic, count) => node.kcatMs('-P', '-t', topic, '-l', stage.file(count))),
    }
  }
  return { name, what: `${what}, a record`, peer: 'kcat with lines', aim, ...SIZES, open }
}

/** Reads with kcat if `words` is missing. */
function reader(stage: Stage, node: Node, topicOf: TopicOf, words?: string[]): Turn {
  return async ({ count }) => {
    const topic = await topicOf(count)
    const ms = await (words === undefined
      ? node.kcatMs('-C', '-t', topic, '-e', '-q', '-X', 'fetch.wait.max.ms=10')
      : node.ottlaMs('consume', topic, '--from', 'start', '--exit', ...words))
    stage.expectLines(count)
    const last = readFileSync(stage.output, 'utf8').trimEnd().split('\n').at(-1)!
    equal(JSON.parse(last).id, `order-${999_999 + count}`)
    return ms
  }
}

type TopicOf = (count: number) => Promise<string>

function decodeRow(name: string, format: string, schema: Schema): Row {
  const open = async (stage: Stage) => {
    const [node, encoding] = await nodeWith(stage, schema)
    const encoded = onceEach(async (count) => {
      const topic = await node.newTopic()
      await node.ottlaMs('produce', topic, stage.file(count), ...encoding)
      return topic
    })
    const plain = onceEach((count) => node.topicWith(stage.file(count)))
    return { own: reader(stage, node, encoded, ['--decode']), peer: reader(stage, node, plain, []) }
  }
  const what = `\`consume --decode\` of ${format}, a record`
  return { name, what, peer: '`consume` of JSON', aim: 2, ...SIZES, large: inputOf(50_000), open }
}

function sqlRow(format: 'csv' | 'json' | 'table'): Row {
  const select = 'select id, customer, placed, status, sku, quantity, price, note from'
  const open = async (stage: Stage) => {
    duckDbModule()
    const node = await stage.node()
    const topicOf = onceEach((count) => node.topicWith(stage.file(count, 'flat.jsonl')))
    const own: Turn = async ({ count }) => {
      const ms = await node.ottlaMs('sql', `${select} ${await topicOf(count)}`, '-o', format)
      // A note may have several lines.
      equal(readFileSync(stage.output, 'utf8').match(/SKU-\d+/g)?.length, count)
      return ms
    }
    const target = join(stage.folder, format === 'json' ? 'copy.json' : 'copy.csv')
    const peer: Turn = ({ count }) =>
      duckDbMs(stage, `copy (${select} '${stage.file(count, 'flat.jsonl')}') to '${target}'`, count)
    return { own, peer }
  }
  const what = `\`sql -o ${format}\`, a row`
  const sizes = { ...SIZES, large: inputOf(60_000) }
  return { name: `sql-${format}`, what, peer: 'DuckDB copies a file', aim: 2, ...sizes, open }
}

export const COMMAND_ROWS: readonly Row[] = [
  produceRow('produce-lines', '`produce` of lines', 2, { words: ['--format', 'lines'] }),
  produceRow('produce-jsonl', '`produce` of JSON Lines with keys', 3, {
    words: ['--key-field', 'id'],
  }),
  produceRow('produce-csv', '`produce` of CSV with keys', 6, {
    file: 'csv',
    words: ['--key-field', 'id', '--numbers', 'quantity,price'],
  }),
  produceRow('produce-avro', '`produce --schema` with Avro', 6, { schema: 'avsc' }),
  produceRow('produce-protobuf', '`produce --schema` with Protobuf', 6, { schema: 'proto' }),
  {
    name: 'consume',
    what: '`consume`, a record',
    peer: 'kcat',
    aim: 2,
    ...SIZES,
    async open(stage) {
      const node = await stage.node()
      const topicOf = onceEach((count) => node.topicWith(stage.file(count)))
      return { own: reader(stage, node, topicOf, []), peer: reader(stage, node, topicOf) }
    },
  },
  decodeRow('consume-avro', 'Avro', 'avsc'),
  decodeRow('consume-protobuf', 'Protobuf', 'proto'),
  sqlRow('csv'),
  sqlRow('json'),
  sqlRow('table'),
]
