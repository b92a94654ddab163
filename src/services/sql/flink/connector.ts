import { isSecret } from '../../../base/secrets.ts'
import type { Table } from '../script/script.ts'
import { block, flinkText } from './printing.ts'

/** The cluster that the script is for. */
export interface Connection {
  /** The `HOST:PORT,…` that the user has named, which replace the script's servers. */
  readonly servers: string | undefined
  readonly defaultServers: string
  /** The client's properties. Only those that are not secret are printed. */
  readonly properties: ReadonlyMap<string, string>
}

export type Options = Map<string, string>
export type WarnAt = (at: number, reason: string) => void

const PUBLIC_PROPERTY =
  /^(security\.protocol|sasl\.mechanism|ssl\.(endpoint\.[\w.]+|(trust|key)store\.(location|type)))$/
/** Flink asks for an hour, but brokers allow only 15 minutes by default. */
const TRANSACTION_TIMEOUT_MS = '900000'

/** Returns the options that a topic's table needs both for reading and for writing. */
export function topicOptions(table: Table, connection: Connection, warn: WarnAt): Options {
  const isKeyed = table.primaryKey.length > 0
  const options: Options = new Map([
    ['connector', 'kafka'],
    ['topic', table.topic],
    ['properties.bootstrap.servers', connection.defaultServers],
  ])
  for (const [key, value] of connection.properties) {
    if (PUBLIC_PROPERTY.test(key)) options.set(`properties.${key}`, value)
  }
  for (const option of table.options) {
    const { key, value, at } = option
    if (isSecret(key, value)) warn(at, `${key} may be a secret, and is left out`)
    else if (key.startsWith('ottla.')) warn(at, `Flink has no ${key}`)
    else options.set(key, value)
  }
  if (connection.servers !== undefined)
    options.set('properties.bootstrap.servers', connection.servers)
  if (isKeyed && !isChangelog(options)) {
    options.set('connector', 'upsert-kafka')
    const format = options.get('format') ?? 'json'
    for (const [key, value] of [...options]) {
      if (key !== 'format' && !key.startsWith(`${format}.`)) continue
      options.delete(key)
      options.set(`value.${key}`, value)
    }
    for (const key of ['key.fields', 'sink.partitioner']) options.delete(key)
    fill(options, { 'value.format': 'json' })
  } else if (!options.has('value.format')) fill(options, { format: 'json' })
  if (/avro|protobuf/.test(formatOf(options).name)) {
    const advice = "it needs that format's jar, and for avro-confluent the registry's URL"
    warn(table.at, `Flink has only JSON, CSV and raw built in; ${advice}`)
  }
  return options
}

/** Returns the format of the values, and the prefix of that format's options. */
export function formatOf(options: Options): { name: string; prefix: string } {
  const name = options.get('value.format') ?? options.get('format') ?? 'json'
  return { name, prefix: `${options.has('value.format') ? 'value.' : ''}${name}.` }
}

/** Whether the records are inserts, updates and deletes. */
export function isChangelog(options: Options): boolean {
  return formatOf(options).name.startsWith('debezium-')
}

/** Whether the format is read leniently. Change events are not: Flink might skip them all. */
export function isTextFormat(options: Options): boolean {
  return /^(json|csv)$/.test(formatOf(options).name)
}

/** `skips` is whether the script has a topic for unreadable records. */
export function forReading(given: Options, table: Table, skips: boolean, warn: WarnAt): Options {
  const options = without(given, /^sink\./)
  const primaryKey = isChangelog(options) ? [] : table.primaryKey
  const key = options.get('key.fields')?.split(';') ?? primaryKey
  if (key.length > 0 && !options.has('key.format')) {
    const isText =
      key.length === 1 &&
      table.columns.some(
        (each) => each.name === key[0] && each.kind === 'physical' && each.type.kind === 'string',
      )
    options.set('key.format', isText ? 'raw' : 'json')
    const assumed = isText ? 'plain texts' : 'JSON objects'
    warn(
      table.at,
      `Flink must know the form of keys, and is told of ${assumed}; declare 'key.format'`,
    )
  }
  // Flink would take the key's columns from the value, even if that lacks them.
  if (primaryKey.length > 0) fill(options, { 'value.fields-include': 'EXCEPT_KEY' })
  const format = formatOf(options)
  // Without this option, Flink 2.3 fails at an empty number or a comment in CSV.
  if (format.name === 'csv' || (skips && format.name === 'json'))
    fill(options, { [`${format.prefix}ignore-parse-errors`]: 'true' })
  const encoded = table.columns.find(
    (each) => each.kind === 'physical' && /^(decimal|date|time)/.test(each.type.kind),
  )
  if (format.name === 'debezium-json' && encoded !== undefined) {
    warn(encoded.at, "Flink cannot read Debezium's decimals in base64, or its times as numbers")
  }
  if (options.get('connector') === 'upsert-kafka') options.delete('scan.startup.mode')
  else if (!options.has('properties.group.id'))
    fill(options, { 'scan.startup.mode': 'earliest-offset' })
  else fill(options, { 'properties.auto.offset.reset': 'earliest' })
  return fill(options, { 'properties.isolation.level': 'read_committed' })
}

/** Returns the options of a sink. No other sink of its topic may have the same `id`. */
export function forWriting(given: Options, table: Table, id: string): Options {
  const options = without(given, /^scan\.|^sink\.semantic$/).set(
    'sink.delivery-guarantee',
    'exactly-once',
  )
  // The topic of a table with a primary key is compacted, and takes no record without a key.
  if (table.primaryKey.length > 0 && isChangelog(options)) {
    fill(options, { 'key.fields': table.primaryKey.join(';') })
  }
  const hasKey = options.has('key.fields') || options.get('connector') === 'upsert-kafka'
  if (hasKey) fill(options, { 'key.format': 'json' })
  const format = formatOf(options)
  if (format.name.endsWith('json')) {
    fill(options, { [`${format.prefix}encode.decimal-as-plain-number`]: 'true' })
  }
  if (format.name === 'csv') {
    fill(options, { [`${format.prefix}write-bigdecimal-in-scientific-notation`]: 'false' })
  }
  return fill(options, {
    // A sink that starts may abort all transactions with its prefix. No topic's name has a slash,
    // so the prefix for `totals` does not match the ids for `totals_new`.
    'sink.transactional-id-prefix': `${id}-${table.topic}/`,
    // By default, each subtask takes a new transactional id at each checkpoint.
    'sink.transaction-naming-strategy': 'POOLING',
    'properties.transaction.timeout.ms': TRANSACTION_TIMEOUT_MS,
  })
}

export function fill(options: Options, defaults: Readonly<Record<string, string>>): Options {
  for (const [key, value] of Object.entries(defaults))
    if (!options.has(key)) options.set(key, value)
  return options
}

export function without(options: Options, keys: RegExp): Options {
  return new Map([...options].filter(([key]) => !keys.test(key)))
}

export function withClause(options: Options): string {
  const lines = [...options].map(([key, value]) => `${flinkText(key)} = ${flinkText(value)}`)
  return `WITH ${block(lines)}`
}
