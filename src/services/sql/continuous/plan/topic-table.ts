import { didYouMean } from '../../../../base/nearest.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import type { ColumnType } from '../../script/column-type.ts'
import type { MetadataColumn, Name, PhysicalColumn, Table } from '../../script/script.ts'
import { type CsvFormat, csvFormat } from './csv-format.ts'
import { isTopicName, Options } from './options.ts'
import type { Settings } from './settings.ts'

/** A declared table, with what its options mean. */
export interface TopicTable extends Table {
  readonly value: Encoding
  readonly key: Encoding
  readonly start: OffsetSpec
  /** The offsets at which a bounded stream ends. It is undefined for an endless one. */
  readonly end: OffsetSpec | undefined
  /** A partition without records for this long counts as idle. With 0 it never does. */
  readonly idleMs: number
  /** Whether the script asks to go on after an unreadable record. Otherwise the query fails. */
  readonly skipsUnreadable: boolean
  /** Whether all rows go to partition 0, as with Flink's `fixed` partitioner and one task. */
  readonly writesFirstPartition: boolean
}

/** How the key or the value of a record holds columns. */
export interface Encoding {
  /** Without a declared format, a record may be JSON or in the Schema Registry's wire format. */
  readonly format: (typeof FORMATS)[number] | undefined
  readonly fields: readonly { readonly name: string; readonly column: PhysicalColumn }[]
  readonly csv: CsvFormat | undefined
  /** Whether timestamps are written with a T. */
  readonly isIso: boolean
  /** Whether a field of the wrong type is NULL. Otherwise its record is unreadable. */
  readonly ignoresErrors: boolean
  /** The name of the option that sets `ignoresErrors`. */
  readonly ignoreOption: string
}

export type OffsetSpec =
  | { readonly mode: 'earliest-offset' | 'latest-offset' }
  | { readonly mode: 'timestamp'; readonly timestampMs: number }
  | { readonly mode: 'specific-offsets'; readonly offsets: ReadonlyMap<number, number> }
  | { readonly mode: 'group-offsets'; readonly groupId: string; readonly orLatest: boolean }

/** The prefix of the names of the tables and columns that a running query makes for itself. */
export const OWN_PREFIX = '__ottla'

export function refuseReservedName(sql: SqlText, { name, at }: Name): void {
  if (!name.toLowerCase().startsWith(OWN_PREFIX)) return
  throw sql.errorAt(at, `names that begin with ${OWN_PREFIX} are reserved`)
}

/** Whether the records are Debezium's events, which also update and delete rows. */
export function hasChangeEvents({ value }: Pick<TopicTable, 'value'>): boolean {
  return value.format?.startsWith('debezium-') ?? false
}

/** Whether the records are the rows of a table, which all count however old they are. */
export function isTable(table: Pick<TopicTable, 'value' | 'primaryKey'>): boolean {
  return table.primaryKey.length > 0 || hasChangeEvents(table)
}

const KEY_FORMATS = ['json', 'csv', 'raw', 'avro-confluent', 'protobuf'] as const
const FORMATS = [...KEY_FORMATS, 'debezium-json', 'debezium-avro-confluent'] as const
const MODES = ['latest-offset', 'group-offsets', 'timestamp', 'specific-offsets'] as const
/** These options are ignored, because they connect or tune Flink and change no result. */
const OF_FLINK = new RegExp(
  [
    /^properties\./,
    /^sink\.(delivery-guarantee|semantic|transaction|parallelism|buffer-flush)/,
    /^scan\.(parallelism|topic-partition-discovery\.interval|watermark\.(emit|alignment)\.)/,
    /^((key|value)\.)?((debezium-)?avro-confluent|protobuf)\./,
    /^((key|value)\.)?(debezium-)?json\.(encode\.decimal-as-plain-number|map-null-key\.|decode\.json-parser)/,
  ]
    .map(({ source }) => source)
    .join('|'),
)

const METADATA: ReadonlyMap<string, readonly [ColumnType['kind'], example: string]> = new Map([
  ['timestamp', ['timestamp', 'TIMESTAMP_LTZ(3)']],
  ['partition', ['integer', 'INT']],
  ['offset', ['integer', 'BIGINT']],
  ['topic', ['string', 'STRING']],
  ['headers', ['map', 'MAP<STRING, BYTES>']],
  ['value.ingestion-timestamp', ['timestamp', 'TIMESTAMP_LTZ(3)']],
  ['value.source.timestamp', ['timestamp', 'TIMESTAMP_LTZ(3)']],
  ['value.source.database', ['string', 'STRING']],
  ['value.source.schema', ['string', 'STRING']],
  ['value.source.table', ['string', 'STRING']],
  ['value.source.properties', ['map', 'MAP<STRING, STRING>']],
])

/** The path of each metadata column in a Debezium event. */
export const EVENT_METADATA: ReadonlyMap<string, readonly string[]> = new Map([
  ['value.ingestion-timestamp', ['ts_ms']],
  ['value.source.timestamp', ['source', 'ts_ms']],
  ['value.source.database', ['source', 'db']],
  ['value.source.schema', ['source', 'schema']],
  ['value.source.table', ['source', 'table']],
  ['value.source.properties', ['source']],
])

/** Interprets the options of a declared table. Throws `SqlError`. */
export function topicTable(sql: SqlText, table: Table, settings: Settings): TopicTable {
  const options = new Options(sql, table.options)
  const connector = options.oneOf('connector', 'kafka', 'upsert-kafka')
  if (options.topic('topic') === undefined && !isTopicName(table.name)) {
    const advice = "name one in WITH ('topic' = '…')"
    throw sql.errorAt(table.at, `${table.name} cannot be the name of a topic; ${advice}`)
  }
  if (connector === 'upsert-kafka' && table.primaryKey.length === 0) {
    throw sql.errorAt(table.at, 'a table of upsert-kafka needs a PRIMARY KEY')
  }
  const physical = table.columns.filter((column) => column.kind === 'physical')
  const keyed = keyColumns(sql, table, physical, options)
  const prefix = options.find('key.fields-prefix')?.value ?? ''
  const isApart = options.oneOf('value.fields-include', 'ALL', 'EXCEPT_KEY') === 'EXCEPT_KEY'
  const valueFields = physical
    .filter((column) => !isApart || !keyed.includes(column))
    .map((column) => ({ name: column.name, column }))
  const keyFields = keyed.map((column) => ({
    name: column.name.slice(column.name.startsWith(prefix) ? prefix.length : 0),
    column,
  }))
  const valuePrefix = options.find('value.format') === undefined ? '' : 'value.'
  const value = encodingOf(sql, options, valuePrefix, valueFields)
  const result = {
    ...table,
    value,
    skipsUnreadable: value.ignoresErrors || settings.unreadableTopic !== undefined,
    key: encodingOf(sql, options, 'key.', keyFields),
    start: startOf(sql, options),
    end: offsetSpecOf(sql, options, 'scan.bounded', options.oneOf('scan.bounded.mode', ...ENDS)),
    idleMs: options.duration('scan.watermark.idle-timeout') ?? settings.idleMs,
    writesFirstPartition: options.oneOf('sink.partitioner', 'default', 'fixed') === 'fixed',
  }
  const hasEvents = hasChangeEvents(result)
  if (hasEvents && connector === 'upsert-kafka') {
    throw sql.errorAt(table.at, `the format ${result.value.format} needs 'connector' = 'kafka'`)
  }
  for (const column of table.columns) {
    refuseReservedName(sql, column)
    if (column.kind === 'metadata') checkMetadata(sql, column, hasEvents)
  }
  options.refuseOthers('option', OF_FLINK)
  return result
}

const ENDS = ['unbounded', ...MODES] as const

function checkMetadata(sql: SqlText, { key, type, at }: MetadataColumn, hasEvents: boolean): void {
  const [kind, example] = METADATA.get(key) ?? []
  const known = [...METADATA.keys()].filter((each) => hasEvents || !EVENT_METADATA.has(each))
  if (!known.includes(key)) {
    const advice = didYouMean(key, known, `; there are ${known.join(', ')}`)
    throw sql.errorAt(at, `there is no metadata '${key}'${advice}`)
  }
  const hasTexts =
    type.kind !== 'map' || (type.key.kind === 'string' && /string|bytes/.test(type.value.kind))
  if (type.kind !== kind || !hasTexts) {
    throw sql.errorAt(at, `the metadata '${key}' needs a type such as ${example}`)
  }
}

function keyColumns(
  sql: SqlText,
  table: Table,
  physical: readonly PhysicalColumn[],
  options: Options,
): PhysicalColumn[] {
  const option = options.find('key.fields')
  const names = option?.value.split(';').map((name) => name.trim()) ?? table.primaryKey
  return names.map((name) => {
    const column = physical.find((each) => each.name === name)
    if (column !== undefined) return column
    const reason = `${name} cannot be in the key: ${table.name} has no such physical column`
    throw sql.errorAt(option?.at ?? table.at, reason)
  })
}

function encodingOf(
  sql: SqlText,
  options: Options,
  prefix: string,
  fields: Encoding['fields'],
): Encoding {
  const format = options.oneOf(`${prefix}format`, ...(prefix === 'key.' ? KEY_FORMATS : FORMATS))
  const [only, another] = fields
  const isPlain = /string|bytes|integer/.test(only?.column.type.kind ?? '')
  if (format === 'raw' && (another !== undefined || !isPlain)) {
    const reason = 'the format raw needs exactly one column, of STRING, BYTES or an integer type'
    throw sql.errorAt(options.find(`${prefix}format`)?.at ?? 0, reason)
  }
  options.oneOf(`${prefix}json.fail-on-missing-field`, 'false')
  options.oneOf(`${prefix}raw.charset`, 'UTF-8')
  options.oneOf(`${prefix}raw.endianness`, 'big-endian')
  const own = prefix + (format === 'csv' || format?.startsWith('debezium-') ? format : 'json')
  // This option is accepted and ignored, since each record shows whether it has a schema.
  if (format === 'debezium-json') options.flag(`${own}.schema-include`)
  const standard =
    format !== 'csv' && options.oneOf(`${own}.timestamp-format.standard`, 'SQL', 'ISO-8601')
  const ignoreOption = `${own}.ignore-parse-errors`
  const ignoresErrors = options.flag(ignoreOption) ?? false
  const columns = fields.map(({ column }) => column)
  const csv = format === 'csv' ? csvFormat(sql, options, own, columns) : undefined
  return { format, fields, csv, isIso: standard === 'ISO-8601', ignoresErrors, ignoreOption }
}

function startOf(sql: SqlText, options: Options): OffsetSpec {
  const usual = options.find('properties.group.id') ? 'group-offsets' : undefined
  const mode = options.oneOf('scan.startup.mode', 'earliest-offset', ...MODES) ?? usual
  return offsetSpecOf(sql, options, 'scan.startup', mode) ?? { mode: 'earliest-offset' }
}

function offsetSpecOf(
  sql: SqlText,
  options: Options,
  prefix: string,
  mode: OffsetSpec['mode'] | 'unbounded' | undefined,
): OffsetSpec | undefined {
  const needed = <Value>(key: string, expected: string, parse: (text: string) => Value) => {
    const value = options.parsed(key, expected, parse)
    if (value !== undefined) return value
    throw sql.errorAt(options.find(`${prefix}.mode`)?.at ?? 0, `'${mode}' needs '${key}'`)
  }
  if (mode === 'timestamp') {
    const parse = (text: string) => (/^\d{1,15}$/.test(text) ? Number(text) : undefined)
    return { mode, timestampMs: needed(`${prefix}.timestamp-millis`, 'a number', parse) }
  }
  if (mode === 'specific-offsets') {
    const example = "like 'partition:0,offset:42;partition:1,offset:7'"
    return { mode, offsets: needed(`${prefix}.specific-offsets`, example, offsetsIn) }
  }
  if (mode === 'group-offsets') {
    const orLatest = options.find('properties.auto.offset.reset')?.value === 'latest'
    return { mode, groupId: needed('properties.group.id', 'a name', (text) => text), orLatest }
  }
  return mode === undefined || mode === 'unbounded' ? undefined : { mode }
}

function offsetsIn(text: string): Map<number, number> | undefined {
  const pairs = text.split(';').map((pair) => /^partition:(\d+),offset:(\d{1,15})$/.exec(pair))
  if (pairs.includes(null)) return undefined
  return new Map(pairs.map((pair) => [Number(pair?.[1]), Number(pair?.[2])]))
}
