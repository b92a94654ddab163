/** Checks the rules that involve several config keys of the sink. */
import { ConnectError } from '../../errors.ts'
import type { Config, Location, Problem } from '../../plugins/definition.ts'
import { locationsOfServer, problemsOfServer } from '../server.ts'
import { loginOf } from './jdbc-url.ts'
import { keyNamesOf, type Options, optionsOf, ZONE_KEYS } from './options.ts'
import { offsetsOf } from './values/time-zone.ts'

export function check(config: Config): Problem[] {
  const keyNames = keyNamesOf(config)
  return [
    ...about('connection.url', () => problemsOfLogin(config, keyNames.user)),
    ...about(keyNames.nameFormat, () => problemsOfOptions(config, optionsOf(config))),
    ...ZONE_KEYS.filter((key) => offsetsOf(config[key] ?? 'UTC') === undefined).map((key) => ({
      key,
      message: `${key} must be a time zone such as Europe/Berlin, or an offset such as +05:30.`,
    })),
    ...('schema.evolution' in config ? problemsOfConfluentKeys(config) : []),
  ]
}

export function locations(config: Config): Location[] {
  const { server } = loginOf(config, keyNamesOf(config).user)
  return locationsOfServer(server).map((location) => ({ ...location, key: 'connection.url' }))
}

function about(key: string, problems: () => Problem[]): Problem[] {
  try {
    return problems()
  } catch (error) {
    if (error instanceof ConnectError) return [{ key, message: error.message }]
    throw error
  }
}

/** Refuses Confluent's keys in Debezium's class, unless that class's own keys say the same. */
function problemsOfConfluentKeys(config: Config): Problem[] {
  const evolves = String(config['schema.evolution'] === 'basic')
  // The whole key of a record tells rows apart, whichever of its fields pk.fields names.
  const ofKey = config['primary.key.mode'] === 'record_key' ? config['pk.fields'] : undefined
  const pairs = [
    ['auto.create', 'schema.evolution', evolves],
    ['auto.evolve', 'schema.evolution', evolves],
    ['pk.mode', 'primary.key.mode', config['primary.key.mode']],
    ['pk.fields', 'primary.key.fields', config['primary.key.fields'] ?? ofKey],
  ] as const
  return pairs
    .filter(([key, , value]) => key in config && config[key] !== value)
    .map(([key, own]) => {
      const advice = config[key] === 'true' ? `${own}=basic` : own
      return { key, message: `${key} has no effect in this class: set ${advice}, or remove ${key}` }
    })
}

function problemsOfLogin(config: Config, userKey: string): Problem[] {
  const { server } = loginOf(config, userKey)
  if (server.user === '') return [{ key: userKey, message: `Set ${userKey}.` }]
  return problemsOfServer(server).map(({ key, message }) => ({
    key: key === userKey ? key : 'connection.url',
    message: `${key} ${message}`,
  }))
}

function problemsOfOptions(config: Config, options: Options): Problem[] {
  const { insertMode, keyMode, keyFields, keyNames } = options
  const rules: [isBroken: boolean, key: string, message: string][] = [
    [
      insertMode !== 'insert' && keyMode === 'none',
      keyNames.keyMode,
      `insert.mode=${insertMode} needs a key. Set ${keyNames.keyMode}, for example to record_key.`,
    ],
    [
      options.deletes && (keyMode === 'none' || keyMode === 'kafka'),
      'delete.enabled',
      `delete.enabled needs the key of the row. Set ${keyNames.keyMode}=record_key.`,
    ],
    [
      keyMode === 'kafka' && keyFields.length !== 0 && keyFields.length !== 3,
      keyNames.keyFields,
      `With ${keyNames.keyMode}=kafka, ${keyNames.keyFields} names three columns: for the topic, the partition and the offset.`,
    ],
    [
      new Set(keyFields).size < keyFields.length,
      keyNames.keyFields,
      `${keyNames.keyFields} names a field twice.`,
    ],
    [
      'field.include.list' in config && 'field.exclude.list' in config,
      'field.exclude.list',
      'Set either field.include.list or field.exclude.list.',
    ],
  ]
  return rules.flatMap(([isBroken, key, message]) => (isBroken ? [{ key, message }] : []))
}

export function warnings(config: Config): readonly string[] {
  return loginOf(config, keyNamesOf(config).user).warnings
}
