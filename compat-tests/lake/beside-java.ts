/** Converters and transforms give the bytes that those of Kafka Connect and Debezium give. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import {
  JSON_CONVERTER,
  STRING_CONVERTER,
} from '../../src/services/connect/converters/definitions.ts'
import { headerBytes } from '../../src/services/connect/converters/java-text.ts'
import { unscaledBytes } from '../../src/services/connect/data/decimals.ts'
import { decimalSchema } from '../../src/services/connect/data/logical-types.ts'
import type { ConnectRecord } from '../../src/services/connect/data/record.ts'
import {
  type Data,
  NO_DATA,
  type Schema,
  type Value,
} from '../../src/services/connect/data/schema.ts'
import type { Config } from '../../src/services/connect/plugins/definition.ts'
import {
  EVENT_ROUTER,
  EXTRACT_NEW_RECORD_STATE,
  REGEX_ROUTER,
} from '../../src/services/connect/transforms/definitions.ts'
import {
  ALL_ROWS,
  ALL_TYPES,
  optional,
  struct,
} from '../../test/unit/services/connect/all-types.ts'
import { converterOf, transformOf } from '../../test/unit/services/connect/open-plugins.ts'
import { CHANGES, OUTBOX } from '../../test/unit/services/connect/transforms/change-events.ts'
import { check } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { compatFolder, kafkaJars } from '../runner/toolchains.ts'
import { debeziumJars } from '../servers/debezium.ts'

interface Plugin {
  readonly className: string
  readonly config: Config
}

interface Case {
  readonly record: ConnectRecord
  readonly converter: Plugin
  readonly transform?: Plugin
}

const JAVA_DEFAULT = { 'replace.null.with.default': 'true' }
const json = (config: Config = {}): Plugin => ({
  className: JSON_CONVERTER,
  config: { ...JAVA_DEFAULT, ...config },
})
const KEEPING_NULL = json({ 'replace.null.with.default': 'false' })
const PLAIN = json({ 'schemas.enable': 'false', 'replace.null.with.default': 'false' })

const recordOf = (value: Data, key = NO_DATA, topic = 't') => ({ topic, key, value, headers: [] })
const each = (schema: Schema, values: readonly Value[]) =>
  values.map((value) => recordOf({ schema, value }))

const VALUES = [
  ...each(ALL_TYPES, ALL_ROWS),
  ...each(optional('float64'), [0, 1, 0.001, 0.00099, 9_999_999, 1e7, 1e21, 5e-324, 1 / 3]),
  ...each(optional('float32'), [1.1, 1e10, 1.4e-45, 1 / 3, 16_777_216].map(Math.fround)),
  ...[-3, 0, 2, 12].flatMap((scale) =>
    each(decimalSchema(scale), [0n, 1n, 127n, 128n, -129n, 1_200n].map(unscaledBytes)),
  ),
  ...each(struct({ n: optional('int32', { defaultValue: 4, doc: 'a "count"' }) }), [[null], [1]]),
  recordOf(NO_DATA),
]

const KEYS = [
  { schema: struct({ id: optional('int64'), s: optional('string') }), value: [2n ** 62n, 'a"\\'] },
  { schema: struct({ n: optional('float64'), no: optional('string') }), value: [1e10, null] },
  { schema: struct({ price: decimalSchema(2) }), value: [unscaledBytes(-5n)] },
  { schema: optional('string'), value: 'a "b"' },
].map((key) => recordOf(NO_DATA, key))

function transforming(className: string, configs: Config[], records: object, converter: Plugin) {
  return configs.flatMap((config) =>
    Object.values(records).map((record) => ({
      record,
      converter,
      transform: { className, config },
    })),
  )
}

const MODES = ['drop', 'tombstone', 'rewrite', 'rewrite-with-tombstone', 'delete-to-tombstone']
const ADDED = 'op,table,lsn,source.ts_ms,ts_ms:at,ts_us,snapshot,id'
const PLACEMENT = 'table.fields.additional.placement'

const GROUPS: Record<string, readonly Case[]> = {
  JsonConverter: [json(), KEEPING_NULL, PLAIN, json({ 'decimal.format': 'NUMERIC' })].flatMap(
    (converter) => VALUES.map((record) => ({ record, converter })),
  ),
  'StringConverter and headers': KEYS.map((record) => ({
    record,
    converter: { className: STRING_CONVERTER, config: {} },
  })),
  ExtractNewRecordState: transforming(
    EXTRACT_NEW_RECORD_STATE,
    [
      {},
      { 'route.by.field': 'name' },
      { 'delete.tombstone.handling.mode': 'rewrite', 'replace.null.with.default': 'false' },
      ...MODES.map((mode) => ({ 'delete.tombstone.handling.mode': mode })),
      ...MODES.map((mode) => ({
        'delete.tombstone.handling.mode': mode,
        'add.fields': ADDED,
        'add.headers': ADDED,
        'add.headers.prefix': 'h.',
      })),
    ],
    CHANGES,
    KEEPING_NULL,
  ),
  RegexRouter: transforming(
    REGEX_ROUTER,
    [
      ['db\\.(\\w+)\\.(?<table>.*)', `\${table}_$10\\$`],
      ['shop', 'x'],
      ['(.*)', '$1-$0'],
      ['(db.*?)(x)?', 'a$1$2'],
    ].map(([regex, replacement]) => ({ regex: regex!, replacement: replacement! })),
    [recordOf(NO_DATA, NO_DATA, 'db.shop.orders')],
    PLAIN,
  ),
  EventRouter: transforming(
    EVENT_ROUTER,
    [
      {},
      { 'table.expand.json.payload': 'true' },
      { 'table.expand.json.payload': 'true', 'table.json.payload.null.behavior': 'optional_bytes' },
      { 'route.tombstone.on.empty.payload': 'true', 'table.field.event.timestamp': 'at' },
      { [PLACEMENT]: 'type:header:kind,shard:partition', 'route.topic.replacement': '$1.events' },
      { [PLACEMENT]: 'type:envelope', 'table.field.event.schema.version': 'shard' },
    ],
    OUTBOX,
    KEEPING_NULL,
  ),
}

async function ours({ record: given, converter, transform }: Case) {
  // Debezium drops truncates by default.
  const own = transform?.className === EXTRACT_NEW_RECORD_STATE && {
    ...JAVA_DEFAULT,
    'ottla.drop.truncates': 'true',
  }
  const record = transform
    ? transformOf(transform.className, { ...own, ...transform.config })(given)
    : given
  if (record === undefined) return null
  const { toBytes } = await converterOf(converter.className, converter.config)
  const textOf = (bytes: Buffer | null) => bytes?.toString() ?? null
  return {
    topic: record.topic,
    partition: record.partition ?? null,
    timestamp: record.timestampMs ?? null,
    key: textOf(await toBytes('t', record.key)),
    value: textOf(await toBytes('t', record.value)),
    headers: record.headers.map(({ key, data }) => `${key}=${textOf(headerBytes(data))}`),
    keyAsHeader: textOf(headerBytes(record.key)),
  }
}

/** Java reads the records from our JSON, so that its reading is compared too. */
async function javas(cases: readonly Case[]): Promise<unknown[]> {
  const { toBytes } = await converterOf(JSON_CONVERTER, KEEPING_NULL.config)
  const base64 = async (data: Data) => (await toBytes('t', data))?.toString('base64') ?? null
  const lines = cases.map(async ({ record: { topic, key, value }, ...plugins }) =>
    JSON.stringify({ topic, key: await base64(key), value: await base64(value), ...plugins }),
  )
  const classPath = [kafkaJars(), debeziumJars()].map((folder) => join(folder, '*')).join(':')
  const options = ['-XX:TieredStopAtLevel=1', '-Dlog4j2.level=OFF', '-cp', classPath]
  const { stdout } = await run('java', [...options, join(compatFolder, 'lake/Reference.java')], {
    input: (await Promise.all(lines)).join('\n'),
  })
  return String(stdout)
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
}

export async function compareWithJava(): Promise<void> {
  const results = await javas(Object.values(GROUPS).flat())
  for (const [name, cases] of Object.entries(GROUPS)) {
    const expected = results.splice(0, cases.length)
    await check('produce', `${name}: the same bytes as in Java`, async () => {
      const differences = []
      for (const [index, one] of cases.entries()) {
        const [own, java] = [await ours(one), expected[index]].map((it) => JSON.stringify(it))
        const plugins = JSON.stringify([one.converter.config, one.transform?.config])
        if (own !== java) differences.push(`${index} ${plugins}\n  ours ${own}\n  Java ${java}`)
      }
      assert.equal(differences.length, 0, differences.join('\n'))
    })
  }
}
