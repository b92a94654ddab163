/** Each key of each transform changes the result or is reported, whichever other key is set. */
import { expect, it } from 'vitest'
import { memberOf } from '../../../../../src/services/connect/data/members.ts'
import type { ConnectRecord } from '../../../../../src/services/connect/data/record.ts'
import { ConnectError } from '../../../../../src/services/connect/errors.ts'
import type { Config, ConfigKey } from '../../../../../src/services/connect/plugins/definition.ts'
import { simpleName } from '../../../../../src/services/connect/plugins/names.ts'
import { TRANSFORMS } from '../../../../../src/services/connect/transforms/definitions.ts'
import { asJson } from '../../../../../src/services/connect/transforms/structs.ts'
import { optional, struct } from '../all-types.ts'
import { prefixed, problemsOf, settingsOf, statusLogger, transformOf } from '../open-plugins.ts'
import { CHANGES, eventsOf } from './change-events.ts'
import { configOf, recordOf } from './examples.ts'

const text = optional('string')
const change = eventsOf({
  ...{ id: text, aggregatetype: text, aggregateid: text, payload: text, 'n.m': text },
  a: optional('int64', { defaultValue: 7_000 }),
  b: optional('int32'),
  n: struct({ m: text }),
})
const rowWith = (a: number | null, payload: string | null) =>
  ['e', 't', 'k', payload, 'flat', a, 2, ['nested']] as const
const ROWS = [rowWith(5e12 + 7_000, '{"x":null}'), rowWith(null, null)]
const EVENTS = ROWS.flatMap((row) => [
  change('c', null, row),
  change('u', row, row),
  change('d', row, null),
])
const FLAT = EVENTS.slice(0, 4).map(({ value }) => memberOf(value, 'after')!)
const RECORDS = [
  ...[...EVENTS, CHANGES.tombstone, CHANGES.truncate].map((event) => ({
    ...event,
    topic: 'db.shop-t',
  })),
  ...FLAT.map((row) => recordOf(row, { key: row, headers: [{ key: 'h', data: row }] })),
]

/** For each key that takes any text, a value that differs from its default. */
const SAMPLES: Config = {
  ...{ spec: 'a:string', field: 'a', fields: 'a', headers: 'h', header: 'h', delimiter: '_' },
  ...{ regex: '(.*)', replacement: '1', format: 'ss', 'schema.version': '3', renames: 'a:z' },
  ...{ include: 'a,b', whitelist: 'a,id', exclude: 'a', blacklist: 'b' },
  ...{ 'add.fields': 'op', 'add.headers': 'op', 'route.by.field': 'aggregateid' },
  ...{ 'topic.format': 'x', 'timestamp.format': 'yyyy' },
  ...{ 'topic.regex': '(.*)', 'topic.replacement': '$1.all' },
  ...{ 'key.field.regex': 'db(.*)', 'key.field.replacement': 'x' },
  'route.topic.regex': '(?<routedByValue>z)',
  'table.fields.additional.placement': 'id:envelope',
}

/** Settings that are obeyed without a change, as `SETTING OTHER`, because the result is so anyway. */
const OBEYED = [
  /^replace.null.with.default=true (delete|drop|add|route|exclude|ottla)/,
  /^(delete[.\w]+=(drop|none|tombstone)|drop.tombstones=true|field.syntax.version=V2) /,
  /^ottla.drop.truncates=true (delete[.\w]+=drop|drop.tombstones)/,
  /^table.op.invalid.behavior=error /,
  /^table.fields.additional.error.on.missing=false table.fields.additional.placement/,
  /^route.tombstone.on.empty.payload=true table.field.event.payload=b/,
  /^route.by.field=\w+ route.topic.replacement/,
  /^blacklist=b whitelist/,
  /^unix.precision=\w+ target.type=unix/,
]

function valuesOf({ name, type, values, defaultValue }: ConfigKey): readonly string[] {
  const all = values ?? (type === 'BOOLEAN' ? ['true', 'false'] : undefined)
  const sample = SAMPLES[name] ?? (name.startsWith('table.field.') ? 'b' : name.replace('.', '_'))
  return all?.filter((value) => value !== defaultValue) ?? [sample]
}

/** What becomes of all records, and all that the user is told. */
function outcomeOf(type: string, own: Config) {
  const config = configOf({ type, ...own })
  const problems = problemsOf(config).map(({ message }) => message)
  if (problems.length > 0) return { results: 'refused', told: problems }
  const { logger, warnings } = statusLogger()
  const transform = transformOf(type, own, logger)
  const results = RECORDS.map((record) => {
    try {
      return transform(record)
    } catch (error) {
      if (error instanceof ConnectError) return 'bad record'
      throw error
    }
  })
  return {
    results: JSON.stringify(results, (_, it) => (typeof it === 'bigint' ? String(it) : it)),
    told: [...settingsOf(config).warnings, ...warnings],
  }
}

const CLASSES = TRANSFORMS.map((it) => [simpleName(it.className), it.keys] as const)

it.each(CLASSES.filter(([name]) => !name.endsWith('$Key')))(
  '%s ignores no key without a word',
  { tags: 'system' },
  (type, keys) => {
    const required = keys.filter(({ defaultValue }) => defaultValue === undefined)
    const base = Object.fromEntries(required.map((key) => [key.name, valuesOf(key)[0]!]))
    if ('target.type' in base) Object.assign(base, { field: 'a', 'target.type': 'Timestamp' })
    // This class drops deletes by default, and with them truncates.
    if (type === 'UnwrapFromEnvelope') base['ottla.drop.truncates'] = 'true'
    const settings = keys.flatMap((key) => valuesOf(key).map((value) => [key.name, value] as const))
    const silent: string[] = []
    for (const [other, otherValue] of settings) {
      const config = { ...base, [other]: otherValue }
      const without = outcomeOf(type, config)
      for (const [name, value] of settings.filter(([name]) => !(name in config))) {
        const { results, told } = outcomeOf(type, { ...config, [name]: value })
        if (results !== without.results || results === 'refused') continue
        if (!told.some((it) => it.includes(name)))
          silent.push(`${name}=${value} ${other}=${otherValue}`)
      }
    }
    expect(silent.filter((it) => !OBEYED.some((pattern) => pattern.test(it)))).toEqual([])
  },
)

const withoutSchema = (record: ConnectRecord): ConnectRecord => ({
  ...record,
  value: { schema: null, value: asJson(record.value) },
})

it.each<Config>([
  { type: 'Cast$Value', spec: 'typo:string' },
  { type: 'ExtractField$Value', field: 'typo' },
  { type: 'ExtractNewRecordState', 'add.fields': 'typo' },
  { type: 'ExtractNewRecordState', 'add.headers': 'source.typo' },
  { type: 'HeaderFrom$Value', fields: 'typo', headers: 'h', operation: 'copy' },
  { type: 'MaskField$Value', fields: 'typo' },
  { type: 'ReplaceField$Value', exclude: 'typo' },
  { type: 'ReplaceField$Value', include: 'typo' },
  { type: 'ReplaceField$Value', renames: 'typo:b' },
  { type: 'TimestampConverter$Value', field: 'typo', 'target.type': 'unix' },
  { type: 'ValueToKey', fields: 'typo' },
])('%j names a missing field, once', ({ type = '', ...own }) => {
  for (const record of [CHANGES.create, withoutSchema(CHANGES.create)]) {
    const { logger, warnings } = statusLogger()
    try {
      const transform = transformOf(type, own, logger)
      for (const each of [record, record]) transform(each)
    } catch (error) {
      warnings.push(String(error))
    }
    expect(warnings).toEqual([expect.stringContaining('no field "typo"')])
  }
})

const TEXT = recordOf({ schema: text, value: '10:00:00.5' })
const TO_UNIX = { type: 'TimestampConverter$Value', 'target.type': 'unix' }

it.each<[Config, ConnectRecord, string]>([
  [{ type: 'ExtractNewRecordState' }, TEXT, 'no change event'],
  [{ type: 'EventRouter' }, TEXT, 'no change event'],
  [{ type: 'ExtractNewRecordState', 'route.by.field': 'state' }, CHANGES.create, 'keeps its topic'],
  [{ type: 'InsertField$Value', 'partition.field': 'p' }, CHANGES.create, 'gets no value'],
  [
    { type: 'EventRouter', 'table.field.event.payload': 'id', 'table.expand.json.payload': 'true' },
    EVENTS[0]!,
    'table.expand.json.payload has no effect',
  ],
])('%j warns of a record that it cannot treat as told', ({ type = '', ...own }, record, words) => {
  const { logger, warnings } = statusLogger()
  transformOf(type, own, logger)(record)
  expect(warnings).toEqual([expect.stringContaining(words)])
})

it.each<[Config, ConnectRecord, string]>([
  [{ ...TO_UNIX, format: 'HH:mm:ss' }, TEXT, 'unread'],
  [
    { type: 'ExtractNewRecordState', 'add.fields': 'op:name', 'add.fields.prefix': '' },
    withoutSchema(CHANGES.create),
    'has a field "name" already',
  ],
  [{ type: 'ExtractNewRecordState' }, CHANGES.truncate, 'ottla.drop.truncates=true'],
  [{ type: 'ExtractNewRecordState', 'add.fields': 'typo' }, CHANGES.create, 'no field "typo"'],
  [{ type: 'ExtractField$Value', field: 'typo' }, withoutSchema(CHANGES.create), 'no field'],
  [{ type: 'ValueToKey', fields: 'typo' }, withoutSchema(CHANGES.create), 'no field'],
])('%j refuses a record of which it would lose a part', ({ type = '', ...own }, record, words) => {
  expect(() => transformOf(type, own)(record)).toThrow(words)
})

const avro = (own: Config) => ({
  'value.converter': 'AvroConverter',
  ...prefixed('value.converter', { 'schema.registry.url': 'http://registry', ...own }),
})

it.each<[Config, string?]>([
  [avro({ 'auto.register.schemas': 'true' })],
  [
    {
      'parquet.codec': 'zstd',
      'errors.tolerance': 'all',
      'errors.deadletterqueue.topic.name': 'd',
    },
  ],
  [{ predicates: 'p', 'predicates.p.type': 'RecordIsTombstone' }, 'predicates.p'],
  [{ 'errors.deadletterqueue.topic.name': 'dead' }, 'errors.deadletterqueue.topic.name'],
  [{ 'value.converter.decimal.format': 'NUMERIC' }, 'value.converter.decimal.format'],
  [avro({ 'use.latest.version': 'true' }), 'value.converter.use.latest.version'],
  [
    avro({ 'bearer.auth.token': 't', 'basic.auth.user.info': 'a:b' }),
    'value.converter.basic.auth.user.info',
  ],
  [{ 'partition.field.name': 'city' }, 'partition.field.name'],
  [{ 's3.compression.type': 'gzip' }, 's3.compression.type'],
])('a sink with %j is warned only of a key without effect', (config, key) => {
  const keys = settingsOf(config).warnings.map((it) => it.split(' has no effect')[0])
  expect(keys).toEqual(key ? [key] : [])
})
