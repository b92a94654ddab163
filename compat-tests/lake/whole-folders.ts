// Spark, pyarrow and DuckDB read whole folders of the sink, with the config and code of its guide.
import assert from 'node:assert/strict'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type ExactJson, isExactObject, isList } from '../../src/base/json/exact-json.ts'
import { parseSchemaless } from '../../src/services/connect/data/json-scanner.ts'
import type { Data } from '../../src/services/connect/data/schema.ts'
import { codeBlocks, readPage } from '../../test/docs/markdown.ts'
import {
  ALL_ROWS,
  ALL_TYPES,
  optional,
  struct,
} from '../../test/unit/services/connect/all-types.ts'
import { comparable } from '../../test/unit/services/connect/files/read-back.ts'
import { converterOf } from '../../test/unit/services/connect/open-plugins.ts'
import { configIn } from '../pipeline/site.ts'
import { check, print } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { compatFolder } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { CONTRADICTIONS, OPTIONAL_FIELDS, PORTABLE_ROWS, TIMES } from './folder-contents.ts'
import { Site } from './site.ts'
import { readersPython, readersVersions } from './toolchain.ts'

type Values = readonly (Buffer | string | null)[]

interface Folder {
  readonly what: string
  readonly path: string
  /** The rows as JSON, in any order. */
  readonly expected: readonly string[]
}

const IN_GUIDE = '/tmp/lake/topics/orders'
const PORTABLE = 'ottla.parquet.portable.types'
const blocks = codeBlocks(readPage('docs/guides/lake-sink.md')).map(({ lines }) => lines.join('\n'))
const blockWith = (word: string) => blocks.find((block) => block.includes(word))!
const sqlWith = (word: string) => /"(.*)"/s.exec(blockWith(word))![1]!
const CODE = {
  Spark: blockWith('spark.read'),
  pyarrow: blockWith('import pyarrow'),
  DuckDB: sqlWith('sql "from read_parquet'),
}

print({ client: 'readers of the sink for files', version: readersVersions })
const site = await Site.start()
const producer = site.kafka.producer()
try {
  await Promise.all([site.startWorker(), producer.connect()])
  const folders = [...(await ofPlainJson()), ...(await ofSchemas()), await copyOfOlderFiles()]
  await readAll(folders)
} finally {
  await producer.disconnect()
  await site.dispose()
}
process.exit()

/** Writes a file for each value, in two partitions by turns, and restarts the task halfway. */
async function sink(topic: string, values: Values, changes = {}) {
  await site.createTopic(topic, 2)
  await site.put(topic, {
    ...configIn('lake-sink'),
    topics: topic,
    'store.url': pathToFileURL(site.folder).href,
    'flush.size': '1',
    ...changes,
  })
  for (const [at, value] of values.entries()) {
    if (at === values.length >> 1) await site.call('POST', `/${topic}/tasks/0/restart`)
    await producer.send({ topic, messages: [{ value, partition: at % 2 }] })
    await site.stored(topic, at + 1)
  }
  await site.call('DELETE', `/${topic}`)
  return join(site.folder, 'topics', topic)
}

async function ofPlainJson(): Promise<Folder[]> {
  const folderOf = async (what: string, topic: string, rows: string[][], changes = {}) => ({
    what,
    path: await sink(
      topic,
      rows.map(([sent]) => sent!),
      changes,
    ),
    expected: rows.map(([sent, read]) => read ?? sent!),
  })
  return Promise.all([
    folderOf('fields that are empty at first', 'empty', OPTIONAL_FIELDS, { [PORTABLE]: 'false' }),
    folderOf('values that contradict their columns', 'contradictions', CONTRADICTIONS, {
      'ottla.parquet.on.type.change': 'rescue',
    }),
  ])
}

/** Each row has a subject of its own, so that the registry's rules allow any change. */
async function encode(format: string, rows: readonly Data[]): Promise<(Buffer | null)[]> {
  const config = format === 'Json' ? {} : { 'schema.registry.url': site.registryUrl }
  const { toBytes } = await converterOf(`${format}Converter`, config)
  return Promise.all(rows.map(async (row, at) => toBytes(`${format}-${at}`, row)))
}

/** Registers a JSON Schema, and returns the JSON after that schema's id. */
async function withJsonSchema(subject: string, properties: object, json: string): Promise<Buffer> {
  const schema = JSON.stringify({ type: 'object', properties })
  const response = await fetch(`${site.registryUrl}/subjects/${subject}/versions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ schemaType: 'JSON', schema }),
  })
  const head = Buffer.alloc(5)
  head.writeInt32BE(JSON.parse(await response.text()).id, 1)
  return Buffer.concat([head, Buffer.from(json)])
}

async function ofSchemas(): Promise<Folder[]> {
  const folderOf = async (what: string, format: string, values: Values, expected: string[]) => {
    const path = await sink(what.replaceAll(' ', '-'), values, {
      'value.converter': `${format}Converter`,
      'value.converter.schemas.enable': 'true',
      'value.converter.schema.registry.url': site.registryUrl,
    })
    return { what, path, expected }
  }
  const named = (fields: Parameters<typeof struct>[0], name: string) => struct(fields, { name })
  const [id, text] = [optional('int64'), optional('string')]
  const versions = [
    { schema: named({ id, to: named({ city: text }, 'To') }, 'Order'), value: [1, ['Oslo']] },
    {
      schema: named({ note: text, id, to: named({ zip: text, city: text }, 'To') }, 'Order'),
      value: ['n', 2n ** 63n - 1n, ['0150', 'Oslo']],
    },
  ]
  const ofVersions = [
    '{"id":1,"to":{"city":"Oslo"}}',
    '{"id":9223372036854775807,"note":"n","to":{"zip":"0150","city":"Oslo"}}',
  ]
  const all = ALL_ROWS.map((value) => ({ schema: ALL_TYPES, value }))
  const [integer, string] = [{ type: 'integer' }, { type: 'string' }]
  const to = (properties: object) => ({ type: 'object', properties })
  const ofJsonSchema = [
    { id: integer, to: to({ city: string }) },
    { note: string, id: integer, to: to({ zip: string, city: string }) },
  ].map((properties, at) => withJsonSchema(`order-${at}`, properties, ofVersions[at]!))
  const evolving = (format: string, values: Values) =>
    folderOf(`two versions of a schema in ${format}`, format, values, ofVersions)
  return [
    await folderOf('every type of Connect', 'Json', await encode('Json', all), PORTABLE_ROWS),
    await folderOf('extreme times', 'Json', await encode('Json', TIMES.rows), TIMES.expected),
    await evolving('JsonSchema', await Promise.all(ofJsonSchema)),
    await evolving('Avro', await encode('Avro', versions)),
    await evolving('Protobuf', await encode('Protobuf', versions)),
  ]
}

/** These files have the type NULL, whole numbers that become fractions, and a time of day. */
async function copyOfOlderFiles(): Promise<Folder> {
  const older = join(site.folder, 'older')
  const path = join(site.folder, 'copy')
  cpSync(join(compatFolder, 'lake/written-by-0.5.0'), older, { recursive: true })
  const sql = sqlWith('sql "copy').replace(IN_GUIDE, older).replace('/tmp/orders-copy', path)
  await run(process.execPath, [ottlaMain, 'sql', '-b', site.address, sql])
  const expected = [
    '{"price":10,"tags":[]}',
    '{"price":10.5,"coupon":"SPRING","tags":["a"]}',
    '{"opens":"08:30:00.123"}',
  ]
  return { what: "the guide's copy of files with contradicting types", path, expected }
}

async function readAll(folders: readonly Folder[]): Promise<void> {
  const reads = folders.flatMap((folder) =>
    Object.entries(CODE).map(([reader, code]) => ({ reader, code, ...folder })),
  )
  const { stdout } = await run(readersPython(), [join(compatFolder, 'lake/read_folders.py')], {
    input: JSON.stringify(reads.map((it) => [it.reader, it.code.replaceAll(IN_GUIDE, it.path)])),
    environment: { SPARK_LOCAL_IP: '127.0.0.1', PYSPARK_PYTHON: readersPython() },
    deadlineMs: 5 * 60_000,
  })
  const lines = String(stdout).trim().split('\n').slice(-reads.length)
  for (const [at, { reader, what, expected }] of reads.entries()) {
    await check('consume', `${reader} reads ${what}`, async () => {
      const rows = parseSchemaless(lines[at]!)
      assert.ok(isList(rows), lines[at])
      assert.deepEqual(
        new Set(rows.map(withoutPlace).map(comparable)),
        new Set(expected.map((text) => comparable(parseSchemaless(text)))),
      )
    })
  }
}

function withoutPlace(row: ExactJson): ExactJson {
  return isExactObject(row) ? { ...row, _offset: null, partition: null } : row
}
