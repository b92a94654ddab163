import { bitnamiListenerSettings, bitnamiSettings, isForBitnami } from './bitnami.ts'
import { type BrokerConfig, isKnownKey, keyOfListenerKey } from './broker-config.ts'
import type { Setting } from './config-error.ts'
import { type TopicToCreate, topicsToCreate } from './create-topics.ts'
import type { ReadText } from './file-text.ts'
import { whyIgnored } from './ignored-protection.ts'
import { jaasFileOf } from './jaas-file.ts'
import { brokerKeyRows } from './keys.ts'
import { requireGuardedServices } from './service-variables.ts'
import { unquote } from './settings.ts'
import { keyOfVariable, type UnusedVariables, weightOf } from './variable-names.ts'
import { sourceOf, VariableReader, type Variables } from './variable-reader.ts'

export type { TopicToCreate, Variables }

export interface EnvironmentSettings {
  /** The settings may have keys of older Kafka releases; see `withOldNames`. */
  readonly settings: readonly Setting[]
  /** The level of KAFKA_LOG4J_ROOT_LOGLEVEL, translated to this broker's levels. */
  readonly logLevel: string | undefined
  readonly topics: readonly TopicToCreate[]
  /** Returns the settings that depend on the listeners. All other settings take precedence. */
  readonly forListeners: (configOf: () => BrokerConfig) => Setting[]
  /** Returns the variables that had no effect. Call it after `forListeners`. */
  readonly unused: () => UnusedVariables
}

/** Matches variables (after `KAFKA_`) that look like broker keys but are not. */
const NOT_KEYS =
  /^(TLS_|SSL_(KEYSTORE|TRUSTSTORE|KEY)_(FILENAME|CREDENTIALS)$)|^(CREATE_TOPICS|INITIAL_CONTROLLERS|CLIENT_|ZOOKEEPER_|CONFLUENT_|MAX_MESSAGE_BYTES$)|^(BROKER|INTER_BROKER|CONTROLLER)_(USER|PASSWORD)(_FILE)?$|_COMMAND$/
/**
 * The folder of the files that the variables in `SECRETS` name, in the Apache and Confluent images.
 * The `…_CREDENTIALS` files contain a password.
 */
const SECRETS_FOLDER = '/etc/kafka/secrets'
const SECRETS = [
  ['KAFKA_SSL_KEYSTORE_FILENAME', 'ssl.keystore.location'],
  ['KAFKA_SSL_KEYSTORE_CREDENTIALS', 'ssl.keystore.password'],
  ['KAFKA_SSL_KEY_CREDENTIALS', 'ssl.key.password'],
  ['KAFKA_SSL_TRUSTSTORE_FILENAME', 'ssl.truststore.location'],
  ['KAFKA_SSL_TRUSTSTORE_CREDENTIALS', 'ssl.truststore.password'],
] as const
const NAMES: ReadonlyMap<string, string> = new Map([
  ['CLUSTER_ID', 'ottla.new.cluster.id'],
  ['KAFKA_CLUSTER_ID', 'ottla.new.cluster.id'],
  ['KAFKA_KRAFT_CLUSTER_ID', 'ottla.new.cluster.id'],
  ['KAFKA_CFG_CLUSTER_ID', 'ottla.new.cluster.id'],
])
const LOG_LEVELS: ReadonlyMap<string, string> = new Map([
  ['OFF', 'silent'],
  ['FATAL', 'error'],
  ['ERROR', 'error'],
  ['WARN', 'warn'],
  ['INFO', 'info'],
  ['DEBUG', 'debug'],
  ['TRACE', 'trace'],
  ['ALL', 'trace'],
])
/**
 * Keys for which an empty value counts: Compose files write `X: ""` to disable this one. For all
 * others, empty means unset.
 */
const EMPTY_COUNTS = new Set(['ssl.endpoint.identification.algorithm'])
const REVOCATION = 'com.sun.net.ssl.checkRevocation'
const firstWords = new Set([...brokerKeyRows.keys()].map(firstWord))

/**
 * Returns the settings in environment variables, in the spelling of the Apache, Confluent and
 * Bitnami images: KAFKA_… and KAFKA_CFG_…, which takes precedence, with `_` for a dot, `__` for an
 * underscore and `___` for a dash. X_FILE names a file that contains the value of X. Variables that
 * only resemble broker settings are left to `unused`: a shell may hold some for clients.
 */
export function environmentSettings(variables: Variables, readFile: ReadText): EnvironmentSettings {
  const reader = new VariableReader(variables, readFile)
  const settings = [...bitnamiSettings(reader), ...secretFiles(reader)]
  for (const name of Object.keys(variables).sort(configuredLast)) {
    const setting = settingOf(name, reader)
    if (setting === undefined) continue
    reader.markUsed(name)
    settings.push(setting)
  }
  const value = jaasFileOf(variables)
  if (value !== undefined) {
    reader.markUsed('KAFKA_OPTS')
    settings.push({ key: 'ottla.sasl.jaas.file', value, source: sourceOf('KAFKA_OPTS') })
  }
  if (variables['KAFKA_OPTS']?.includes(`-D${REVOCATION}=true`)) {
    settings.push({ key: REVOCATION, value: 'true', source: sourceOf('KAFKA_OPTS') })
  }
  const level = unquote(reader.take('KAFKA_LOG4J_ROOT_LOGLEVEL') ?? '')
    .trim()
    .toUpperCase()
  const separator = reader.take('KAFKA_CREATE_TOPICS_SEPARATOR')
  return {
    settings,
    logLevel: LOG_LEVELS.get(level),
    topics: topicsToCreate(reader.take('KAFKA_CREATE_TOPICS') ?? '', separator),
    forListeners: (configOf) => {
      requireGuardedServices(variables, configOf)
      return isForBitnami(reader) ? bitnamiListenerSettings(reader, configOf()) : []
    },
    unused: () => reader.unused(),
  }
}

/** Returns the settings for the variables in `SECRETS`. Explicit broker keys take precedence. */
function secretFiles(reader: VariableReader): Setting[] {
  return SECRETS.flatMap(([name, key]) => {
    const file = unquote(reader.take(name) ?? '').trim()
    if (file === '') return []
    const path = `${SECRETS_FOLDER}/${file}`
    const value = key.endsWith('.location') ? path : reader.contentOf(path, key, name)
    return [{ key, value, source: sourceOf(name) }]
  })
}

function settingOf(name: string, reader: VariableReader): Setting | undefined {
  const text = reader.all[name]
  if (text === undefined) return undefined
  const source = sourceOf(name)
  const key = keyOf(name, reader.all)
  if (name.endsWith('_FILE') && !brokerKeyRows.has(key ?? '') && text !== '') {
    const fileKey = keyOf(name.replace(/_FILE$/, ''), reader.all)
    if (fileKey !== undefined && isKnownKey(fileKey)) {
      return { key: fileKey, value: reader.contentOf(text, fileKey, name), source }
    }
  }
  if (key === undefined) return undefined
  const value = unquote(text)
  if (value.trim() === '' && !EMPTY_COUNTS.has(keyOfListenerKey(key) ?? key)) return undefined
  return { key, value, source }
}

function keyOf(name: string, variables: Variables): string | undefined {
  const fixed = NAMES.get(name)
  if (fixed !== undefined) return fixed
  // A misspelt key that asks for protection is passed on, so that the start is refused.
  const protects = (key: string) => whyIgnored(key, unquote(variables[name] ?? '')) !== undefined
  const ours = /^OTTLA_(.+)$/.exec(name)?.[1]
  if (ours !== undefined) {
    const key = `ottla.${keyOfVariable(ours)}`
    return brokerKeyRows.has(key) || protects(key) ? key : undefined
  }
  const rest = /^KAFKA_(?:CFG_)?(.+)$/.exec(name)?.[1]
  if (rest === undefined) return undefined
  const key = keyOfVariable(rest)
  if (brokerKeyRows.has(key) || key === 'advertised.port') return key
  if (key === 'port' || key === 'host.name')
    return isListenerPart(name, variables) ? key : undefined
  if (NOT_KEYS.test(rest) || weightOf(name) !== 'withoutEffect') return undefined
  return looksLikeKey(key) || key.startsWith('config.providers') || protects(key) ? key : undefined
}

/**
 * Whether KAFKA_PORT or KAFKA_HOST_NAME is meant for the broker. Clients have such variables too,
 * and Kubernetes sets `KAFKA_PORT=tcp://…`.
 */
function isListenerPart(name: string, variables: Variables): boolean {
  if (variables[name]?.includes('://')) return false
  const prefix = name.startsWith('KAFKA_CFG_') ? 'KAFKA_CFG_' : 'KAFKA_'
  if (variables[`${prefix}ADVERTISED_LISTENERS`]) return false
  const isBesideOld = variables['KAFKA_ADVERTISED_HOST_NAME'] || variables['KAFKA_ADVERTISED_PORT']
  return prefix === 'KAFKA_CFG_' || Boolean(isBesideOld)
}

/**
 * Reports whether an unknown key starts like an existing one, so that it is probably misspelt and
 * deserves a warning.
 */
function looksLikeKey(key: string): boolean {
  return key.includes('.') && firstWords.has(firstWord(key))
}

function firstWord(key: string): string {
  return key.split('.', 1)[0] ?? key
}

function configuredLast(a: string, b: string): number {
  const rank = (name: string) => Number(name.startsWith('KAFKA_CFG_'))
  return rank(a) - rank(b) || (a < b ? -1 : 1)
}
