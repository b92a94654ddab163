import { errorText } from '../base/error-text.ts'
import { ConfigError, type Setting } from './config-error.ts'
import { jaasFileOf } from './jaas-file.ts'
import { brokerKeyRows } from './keys.ts'
import { unquote, withOldNames } from './settings.ts'
import { userSettings } from './users.ts'
import { splitList } from './value.ts'

export type Variables = Readonly<Record<string, string | undefined>>

export interface EnvironmentSettings {
  readonly settings: readonly Setting[]
  /** The level of KAFKA_LOG4J_ROOT_LOGLEVEL, translated to this broker's levels. */
  readonly logLevel: string | undefined
  /** Topics of KAFKA_CREATE_TOPICS. */
  readonly topics: readonly TopicToCreate[]
}

export interface TopicToCreate {
  readonly name: string
  /** -1 stands for `num.partitions`. */
  readonly partitionCount: number
  readonly configs: readonly { readonly name: string; readonly value: string }[]
}

/**
 * Variables of the container images that configure the JVM, the start scripts or other products,
 * not the broker.
 */
const NOT_PROPERTIES = new Set([
  ...['VERSION', 'HOME', 'BASE_DIR', 'VOLUME_DIR', 'CONF_DIR', 'CONF_FILE', 'MOUNTED_CONF_DIR'],
  ...['HEAP_OPTS', 'OPTS', 'JMX_OPTS', 'JVM_PERFORMANCE_OPTS', 'GC_LOG_OPTS', 'LOG4J_OPTS'],
  ...['LOG4J_ROOT_LOGLEVEL', 'LOG4J_LOGGERS', 'TOOLS_LOG4J_LOGLEVEL', 'JMX_HOSTNAME', 'JMX_PORT'],
  ...['DEBUG', 'EXTRA_ARGS', 'ENABLE_KRAFT', 'SKIP_KRAFT_STORAGE_INIT', 'DAEMON_USER', 'CERTS_DIR'],
  ...[
    'CREATE_TOPICS',
    'CLIENT_USERS',
    'CLIENT_PASSWORDS',
    'INTER_BROKER_USER',
    'INTER_BROKER_PASSWORD',
  ],
  ...['CONTROLLER_USER', 'CONTROLLER_PASSWORD', 'CERTIFICATE_PASSWORD', 'CLIENT_LISTENER_NAME'],
])
/**
 * In both images these variables name files of one folder. Credentials are files that contain a
 * password.
 */
const SECRETS_FOLDER = '/etc/kafka/secrets'
const SECRETS = [
  ['KAFKA_SSL_KEYSTORE_FILENAME', 'ssl.keystore.location'],
  ['KAFKA_SSL_KEYSTORE_CREDENTIALS', 'ssl.keystore.password'],
  ['KAFKA_SSL_KEY_CREDENTIALS', 'ssl.key.password'],
  ['KAFKA_SSL_TRUSTSTORE_FILENAME', 'ssl.truststore.location'],
  ['KAFKA_SSL_TRUSTSTORE_CREDENTIALS', 'ssl.truststore.password'],
] as const
/**
 * Kubernetes sets `KAFKA_PORT=tcp://…` and similar variables for every service that is called
 * kafka.
 */
const NOT_PROPERTIES_PATTERN =
  /^(CONFLUENT_|REST_|ZOOKEEPER_|TLS_|SSL_(KEYSTORE|TRUSTSTORE|KEY)_(FILENAME|CREDENTIALS)$|SERVICE_(HOST|PORT)|PORT(_|$)|(.+_)?SERVICE_(HOST|PORT))/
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
const firstWords = new Set([...brokerKeyRows.keys()].map(firstWord))

/**
 * Returns the settings in environment variables, in the spelling of the Apache, Confluent and
 * Bitnami images: KAFKA_… and KAFKA_CFG_…, which takes precedence, with `_` for a dot, `__` for an
 * underscore and `___` for a dash. X_FILE names a file that contains the value of X. Variables that
 * only resemble broker settings are ignored: a shell may hold KAFKA_BROKERS for clients.
 */
export function environmentSettings(
  variables: Variables,
  readFile: (path: string) => string,
): EnvironmentSettings {
  const settings: Setting[] = []
  settings.push(...namedUsers(variables), ...secretFiles(variables, readFile))
  for (const name of Object.keys(variables).sort(configuredLast)) {
    const value = variables[name]
    if (value === undefined) continue
    const setting = settingOf(name, value, readFile)
    if (setting !== undefined) settings.push(setting)
  }
  const value = jaasFileOf(variables)
  if (value !== undefined) {
    settings.push({ key: 'ottla.sasl.jaas.file', value, source: 'environment variable KAFKA_OPTS' })
  }
  const level = variables['KAFKA_LOG4J_ROOT_LOGLEVEL']?.trim().toUpperCase() ?? ''
  return {
    settings: withOldNames(settings),
    logLevel: LOG_LEVELS.get(level),
    topics: topicsToCreate(variables['KAFKA_CREATE_TOPICS'] ?? ''),
  }
}

/** The keys that these variables stand for take precedence. */
function secretFiles(variables: Variables, readFile: (path: string) => string): Setting[] {
  return SECRETS.flatMap(([name, key]) => {
    const file = unquote(variables[name] ?? '').trim()
    if (file === '') return []
    const path = `${SECRETS_FOLDER}/${file}`
    const source = `environment variable ${name}`
    const value = key.endsWith('.location') ? path : contentOf(path, key, source, readFile)
    return [{ key, value, source }]
  })
}

/**
 * Parses `name:partitions:replicas:cleanup.policy`, comma separated, as in the wurstmeister image.
 * The replication factor is ignored: such files were written for clusters of any size.
 */
function topicsToCreate(text: string): TopicToCreate[] {
  const source = 'environment variable KAFKA_CREATE_TOPICS'
  return splitList(unquote(text)).map((topic) => {
    const match = /^([^:\s]+)(?::\s*([1-9]\d{0,5})(?::\s*\d+(?::\s*([a-z,]+))?)?)?$/.exec(topic)
    if (match === null) {
      throw new ConfigError(
        'KAFKA_CREATE_TOPICS',
        text,
        `has ${topic}, which is not NAME:PARTITIONS:REPLICAS`,
        source,
      )
    }
    const [, name = '', partitions, policy] = match
    return {
      name,
      partitionCount: partitions === undefined ? -1 : Number(partitions),
      configs: policy === undefined ? [] : [{ name: 'cleanup.policy', value: policy }],
    }
  })
}

/**
 * Reads the users of Bitnami's variables: lists of names and passwords of the same length, and one
 * user for brokers. The keys that these variables stand for take precedence.
 */
function namedUsers(variables: Variables): Setting[] {
  const list = (text = '') => text.split(/[,;]/).filter((each) => each !== '')
  const names = list(variables['KAFKA_CLIENT_USERS'])
  const passwords = list(variables['KAFKA_CLIENT_PASSWORDS'])
  if (names.length === 0 || passwords.length === 0) return []
  const source = 'environment variable KAFKA_CLIENT_USERS'
  if (names.length !== passwords.length) {
    const reason = `has ${names.length} names, but KAFKA_CLIENT_PASSWORDS has ${passwords.length} passwords`
    throw new ConfigError('ottla.sasl.users', '', reason, source)
  }
  const users = names.map((username, index) => ({ username, password: passwords[index] ?? '' }))
  const username = variables['KAFKA_INTER_BROKER_USER']
  const password = variables['KAFKA_INTER_BROKER_PASSWORD']
  if (username && password && !names.includes(username)) users.push({ username, password })
  return userSettings(users, source)
}

function settingOf(
  name: string,
  text: string,
  readFile: (path: string) => string,
): Setting | undefined {
  const source = `environment variable ${name}`
  const key = keyOf(name)
  if (key === undefined) return undefined
  if (!brokerKeyRows.has(key) && key.endsWith('.file')) {
    const fileKey = keyOf(name.replace(/_FILE$/, ''))
    if (fileKey !== undefined && brokerKeyRows.has(fileKey)) {
      return { key: fileKey, value: contentOf(text, fileKey, source, readFile), source }
    }
  }
  const value = unquote(text)
  if (value.trim() === '' && !EMPTY_COUNTS.has(key)) return undefined
  return { key, value, source }
}

function keyOf(name: string): string | undefined {
  const fixed = NAMES.get(name)
  if (fixed !== undefined) return fixed
  const ours = /^OTTLA_(.+)$/.exec(name)?.[1]
  if (ours !== undefined) {
    const key = `ottla.${toKey(ours)}`
    return brokerKeyRows.has(key) ? key : undefined
  }
  const rest = /^KAFKA_(?:CFG_)?(.+)$/.exec(name)?.[1]
  if (rest === undefined) return undefined
  const key = toKey(rest)
  if (brokerKeyRows.has(key)) return key
  if (NOT_PROPERTIES.has(rest) || NOT_PROPERTIES_PATTERN.test(rest)) return undefined
  return looksLikeKey(key) || key.startsWith('config.providers') ? key : undefined
}

function toKey(name: string): string {
  return name
    .replace(/___|__|_/g, (run) => (run.length === 3 ? '-' : run.length === 2 ? '\u0000' : '.'))
    .replaceAll('\u0000', '_')
    .toLowerCase()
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

function contentOf(
  path: string,
  key: string,
  source: string,
  readFile: (path: string) => string,
): string {
  try {
    return readFile(path).trim()
  } catch (error) {
    const why = errorText(error)
    throw new ConfigError(key, path, `cannot be read: ${why}`, source)
  }
}
