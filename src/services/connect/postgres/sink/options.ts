/** The config of Debezium's or Confluent's JDBC sink class, in one form for both. */
import type { Config } from '../../plugins/definition.ts'
import { TOLERATED_GAPS } from '../../plugins/tolerated-gaps.ts'
import { listIn } from '../../plugins/values.ts'
import { type CheckExcluded, checkingExcluded } from './excluded-fields.ts'
import { type NamePart, partsOf } from './names.ts'
import { offsetsOf, type TimeZone } from './values/time-zone.ts'

export const INSERT_MODES = ['insert', 'upsert', 'update'] as const
export const KEY_MODES = ['none', 'kafka', 'record_key', 'record_value', 'record_header'] as const
export const ZONE_KEYS = ['db.timezone', 'use.time.zone', 'database.time_zone']
export const SAME_TYPES = 'column.types.match.source'

/** The names that the connector class gives its config keys, for messages. */
export interface KeyNames {
  readonly user: string
  readonly nameFormat: string
  readonly keyMode: string
  readonly keyFields: string
  readonly create: string
  readonly extend: string
  readonly leaveOut: string
}

export interface Options {
  readonly insertMode: (typeof INSERT_MODES)[number]
  readonly keyMode: (typeof KEY_MODES)[number]
  readonly keyFields: readonly string[]
  readonly deletes: boolean
  readonly truncates: boolean
  /** Why a `delete` and a `truncate` must not be skipped, unless the config asks for that. */
  readonly refusalsOfSkipped: Readonly<Record<string, string>>
  readonly fieldLists: Readonly<Record<'included' | 'excluded', readonly string[]>>
  readonly checkExcluded: CheckExcluded
  readonly createsTables: boolean
  readonly addsColumns: boolean
  readonly nameFormat: readonly NamePart[]
  /** True if the dots of a topic separate database, schema and table, as in Confluent's sink. */
  readonly splitsTopic: boolean
  readonly keepsCase: boolean
  /** Whether the user has declared that columns have the scales and precisions of the source's. */
  readonly hasSourceTypes: boolean
  /** Whether the user has declared that no converter has put a default in place of null. */
  readonly hasRealNulls: boolean
  /** The zone of the times that have none, or undefined for UTC. */
  readonly timeZone: TimeZone | undefined
  readonly toleratedGaps: string | undefined
  readonly batchSize: number
  readonly placeholder: string
  readonly keyNames: KeyNames
  isWritten(topic: string, field: string): boolean
}

const CONFLUENT: KeyNames = {
  user: 'connection.user',
  nameFormat: 'table.name.format',
  keyMode: 'pk.mode',
  keyFields: 'pk.fields',
  create: 'auto.create=true',
  extend: 'auto.evolve=true',
  leaveOut: 'fields.whitelist',
}

const DEBEZIUM: KeyNames = {
  user: 'connection.username',
  nameFormat: 'collection.name.format',
  keyMode: 'primary.key.mode',
  keyFields: 'primary.key.fields',
  create: 'schema.evolution=basic',
  extend: 'schema.evolution=basic',
  leaveOut: 'field.exclude.list',
}

export function keyNamesOf(config: Config): KeyNames {
  if ('quote.sql.identifiers' in config) return CONFLUENT
  const hasOlderName = 'table.name.format' in config && !('collection.name.format' in config)
  return hasOlderName ? { ...DEBEZIUM, nameFormat: 'table.name.format' } : DEBEZIUM
}

/** Only an upsert by a row's key keeps a copy. Any other sink is meant to differ from its source. */
function refusalsOfSkipped(config: Config, keyNames: KeyNames): Record<string, string> {
  if (config['insert.mode'] !== 'upsert' || config[keyNames.keyMode] === 'kafka') return {}
  if (config['delete.enabled'] === 'false') return {}
  const refusals = ['delete', 'truncate']
    .filter((action) => config[`${action}.enabled`] === undefined)
    .map((action) => [
      action,
      `it is a ${action}, and the copy would keep rows that the source has lost. To apply such records, set ${action}.enabled=true. To skip them, set it to false`,
    ])
  return Object.fromEntries(refusals)
}

/** Throws `ConnectError` if the format for table names is invalid. */
export function optionsOf(config: Config): Options {
  const keyNames = keyNamesOf(config)
  const evolves = config['schema.evolution'] === 'basic'
  const included = new Set(listIn(config['field.include.list'] ?? config['fields.whitelist']))
  const excluded = new Set(listIn(config['field.exclude.list']))
  const has = (list: ReadonlySet<string>, topic: string, field: string) =>
    list.size > 0 && (list.has(field) || list.has(`${topic}:${field}`))
  const [zone = 'UTC'] = ZONE_KEYS.flatMap((key) => config[key] ?? [])
  const offsetMsAt = zone === 'UTC' ? undefined : offsetsOf(zone)
  return {
    insertMode: INSERT_MODES.find((mode) => mode === config['insert.mode']) ?? 'insert',
    keyMode: KEY_MODES.find((mode) => mode === config[keyNames.keyMode]) ?? 'none',
    keyFields: listIn(config[keyNames.keyFields]),
    deletes: config['delete.enabled'] === 'true',
    truncates: config['truncate.enabled'] === 'true',
    refusalsOfSkipped: refusalsOfSkipped(config, keyNames),
    fieldLists: { included: [...included], excluded: [...excluded] },
    checkExcluded: checkingExcluded(excluded),
    createsTables: evolves || config['auto.create'] === 'true',
    addsColumns: evolves || config['auto.evolve'] === 'true',
    nameFormat: partsOf(config[keyNames.nameFormat] ?? `\${topic}`, keyNames.nameFormat),
    splitsTopic: keyNames === CONFLUENT,
    keepsCase:
      config['quote.identifiers'] === 'true' || config['quote.sql.identifiers'] === 'always',
    hasSourceTypes: config[SAME_TYPES] === 'true',
    hasRealNulls: config['replace.null.with.default'] === 'false',
    timeZone: offsetMsAt && { offsetMsAt, shiftsConnectTypes: keyNames === CONFLUENT },
    toleratedGaps: config[TOLERATED_GAPS],
    batchSize: Number(config['batch.size']),
    placeholder: config['unavailable.value.placeholder'] ?? '',
    keyNames,
    isWritten: (topic, field) =>
      included.size > 0 ? has(included, topic, field) : !has(excluded, topic, field),
  }
}
