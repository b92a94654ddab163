// Translates the environment variables of Confluent's Schema Registry image into Ottla's settings.
import { isLoopback } from '../base/loopback.ts'
import { nearestWord } from '../base/nearest.ts'
import { version } from '../base/version.ts'
import { clientSettings, logsIn } from '../client/client-settings.ts'
import { clientProperties } from '../config/client-properties.ts'
import { ConfigError, type Setting } from '../config/config-error.ts'
import { textReader } from '../config/file-text.ts'
import { jaasFileOf } from '../config/jaas-file.ts'
import { type BrokerKey, isBrokerKey } from '../config/keys.ts'
import {
  UNOBEYED_CLIENT_KEYS,
  UNOBEYED_REGISTRY_KEYS,
  whyUnobeyed,
} from '../config/protective-keys.ts'
import { unquote } from '../config/settings.ts'
import { splitList } from '../config/value.ts'
import { keyOfVariable, type UnusedVariables } from '../config/variable-names.ts'
import { sourceOf, type Variables } from '../config/variable-reader.ts'
import { readConfigFile } from '../env/node/disk/config-file.ts'
import { CLIENT_TIMEOUT_MS } from './node-client.ts'
import { registryUsers } from './registry-users.ts'
import type { Standalone } from './standalone.ts'

const PREFIX = 'SCHEMA_REGISTRY_'
const STORE = 'kafkastore.'
const METHOD = 'authentication.method'
const METHOD_VARIABLE = `${PREFIX}AUTHENTICATION_METHOD`
/** Maps Confluent's keys to Ottla's. If two map to the same key, the later one takes precedence. */
const KEYS: readonly (readonly [string, BrokerKey])[] = [
  ['avro.compatibility.level', 'ottla.schema.registry.compatibility.level'],
  ['schema.compatibility.level', 'ottla.schema.registry.compatibility.level'],
  ['kafkastore.topic', 'ottla.schema.registry.topic'],
  ['kafkastore.topic.replication.factor', 'ottla.schema.registry.topic.replication.factor'],
  ['mode.mutability', 'ottla.schema.registry.mode.mutability'],
  ['access.control.allow.origin', 'ottla.http.allowed.origins'],
]
const TLS_KEYS: readonly BrokerKey[] = [
  ...(['ssl.keystore.location', 'ssl.keystore.password', 'ssl.key.password'] as const),
  ...(['ssl.truststore.location', 'ssl.truststore.password'] as const),
  ...(['ssl.enabled.protocols', 'ssl.cipher.suites'] as const),
]
/** Matches the client properties that `clientSettings` reads. */
const CLIENT_KEYS =
  /^(bootstrap\.servers|security\.protocol|sasl\.(mechanism|jaas\.config|username|password|oauthbearer\..+)|request\.timeout\.ms|default\.api\.timeout\.ms|ssl\.(endpoint\.identification\.algorithm|enabled\.protocols|cipher\.suites|key\.password|keystore\.(location|password|key|certificate\.chain)|truststore\.(location|password|certificates)|(ca|key|certificate)\.(location|pem)))$/
/** Matches the keys that mean nothing here: those for Java, for caches and for leader election. */
const MOOT =
  /^((.+\.)?opts|(jmx|log4j|tools\.log4j|cub|kafkagroup|inter\.instance|schema\.registry\.inter\.instance|schema\.cache)\..+|debug|host\.(name|port)|(schema\.registry\.|kafkastore\.)?group\.id|kafkastore\.(connection\.url|init\.timeout\.ms)|(kafkastore\.)?ssl\.(key|trust)store\.type|access\.control\.allow\.(methods|headers))$/
/** The keys whose misspelling would leave the registry, or its connection, unprotected. */
const GUARDS = [
  ...[METHOD, 'authentication.roles', 'authentication.realm'],
  ...['ssl.client.auth', 'ssl.client.authentication', `${STORE}security.protocol`],
]
/** Kubernetes sets these for a service that is called schema-registry. */
const OF_KUBERNETES = /^(service\.(host|port).*|port\.\d+\..+)$/

export interface RegistryOfVariables {
  readonly options: Omit<Standalone, 'failed'>
  readonly unused: UnusedVariables
}

/**
 * Turns the variables into the options of a registry. `anyHost` is the address for a listener that
 * is not on loopback. Rejects with `ConfigError` and `ClientSettingsError`.
 */
export async function registryOfVariables(
  variables: Variables,
  anyHost: string,
  readFile: (path: string) => Buffer = readConfigFile,
): Promise<RegistryOfVariables> {
  const given = new GivenKeys(variables, readFile)
  if (!given.has(`${STORE}bootstrap.servers`)) {
    const source = sourceOf(`${PREFIX}KAFKASTORE_BOOTSTRAP_SERVERS`)
    throw new ConfigError(
      `${STORE}bootstrap.servers`,
      '',
      'is required: there is no ZooKeeper to ask',
      source,
    )
  }
  const { isLocal, port, name, hasTls, others } = listenerOf(given)
  const settings = [
    ...KEYS.flatMap(([theirs, key]) => renamed(given.take(theirs), key)),
    ...(hasTls ? tlsSettings(given, name) : []),
    ...ownSettings(variables),
  ]
  const properties = given.keys
    .filter((key) => key.startsWith(STORE) && CLIENT_KEYS.test(key.slice(STORE.length)))
    .map((key) => [key.slice(STORE.length), given.take(key)?.value ?? ''] as const)
  const timeoutMs = Number(given.take(`${STORE}timeout.ms`)?.value) || 0
  const jaasFile = jaasFileOf({ KAFKA_OPTS: variables[`${PREFIX}OPTS`] }) ?? jaasFileOf(variables)
  const readText = textReader(readFile)
  const users = registryUsers((key) => given.take(key), jaasFile, readText)
  if (users !== undefined) given.take('opts')
  requireNoneIgnored(given)
  const client = await clientSettings(new Map(properties), readFile, {
    clientId: '',
    softwareVersion: version,
    // Confluent's default is too short for a transaction, and many setups set it explicitly.
    timeoutMs: Math.max(timeoutMs, CLIENT_TIMEOUT_MS),
    jaasFile,
  })
  const host = isLocal ? '127.0.0.1' : anyHost
  const asksCertificates = settings.some(
    (it) => it.key === 'ssl.client.auth' && it.value === 'required',
  )
  if (logsIn(client) && !isLoopback(host) && !asksCertificates && !given.has(METHOD)) {
    const reason = `is not set, so anybody could change schemas with the registry's login to the cluster. Set ${METHOD_VARIABLE}=BASIC, or =NONE if only those you trust can reach it`
    throw new ConfigError(METHOD, '', reason, sourceOf(METHOD_VARIABLE))
  }
  const { withoutEffect, moot } = given.unused()
  return {
    options: { host, port, hasTls, users, client, settings },
    unused: { withoutEffect: [...withoutEffect, ...others], moot },
  }
}

/** Throws `ConfigError` for a variable that asks for protection, and has not been taken. */
function requireNoneIgnored(given: GivenKeys): void {
  for (const { key, value, source } of given.left) {
    const row = key.startsWith(STORE)
      ? UNOBEYED_CLIENT_KEYS[key.slice(STORE.length)]
      : UNOBEYED_REGISTRY_KEYS[key]
    const meant = /^(none|false|plaintext)$/i.test(value) ? undefined : nearestWord(key, GUARDS)
    const misspelt =
      meant && meant !== key && `is no key, and would protect nothing. Write ${meant}`
    const reason = row === undefined ? misspelt : whyUnobeyed(row, value)
    if (reason) throw new ConfigError(key, '', reason, source)
  }
}

/** The variables, translated to config keys. It remembers which keys were used. */
class GivenKeys {
  readonly #names = new Map<string, string>()
  readonly #values: ReadonlyMap<string, string>
  readonly #taken = new Set<string>()

  constructor(variables: Variables, readFile: (path: string) => Buffer) {
    const settings = Object.entries(variables).flatMap(([name, text = '']) => {
      const key = keyOfVariable(name.slice(PREFIX.length))
      const value = unquote(text).trim()
      // An empty algorithm switches the check of host names off.
      const isSet = value !== '' || key.endsWith('.identification.algorithm')
      const isOfKubernetes = OF_KUBERNETES.test(key) || value.startsWith('tcp://')
      if (!name.startsWith(PREFIX) || !isSet || isOfKubernetes) return []
      this.#names.set(key, name)
      return [{ key, value, source: sourceOf(name) }]
    })
    this.#values = clientProperties(settings, variables, textReader(readFile))
  }

  get keys(): string[] {
    return [...this.#values.keys()]
  }

  has(key: string): boolean {
    return this.#values.has(key)
  }

  take(key: string): Setting | undefined {
    this.#taken.add(key)
    const value = this.#values.get(key)
    return value === undefined ? undefined : this.#settingOf(key, value)
  }

  /** The settings that have not been taken. */
  get left(): Setting[] {
    const left = [...this.#values].filter(([key]) => !this.#taken.has(key))
    return left.map(([key, value]) => this.#settingOf(key, value))
  }

  unused(): UnusedVariables {
    const left = this.left.map(({ key }) => key).sort()
    const names = (isMoot: boolean) =>
      left.filter((key) => MOOT.test(key) === isMoot).map((key) => this.#nameOf(key))
    return { withoutEffect: names(false), moot: names(true) }
  }

  #settingOf(key: string, value: string): Setting {
    return { key, value, source: sourceOf(this.#nameOf(key)) }
  }

  #nameOf(key: string): string {
    return this.#names.get(key) ?? key
  }
}

function listenerOf(given: GivenKeys) {
  const listeners = given.take('listeners')
  const [first = `http://:${given.take('port')?.value ?? 8081}`, ...more] = splitList(
    listeners?.value ?? '',
  )
  const [, name = '', host = '', port] = /^(?:([\w-]+):\/\/)?(.*):(\d{1,5})\/?$/.exec(first) ?? []
  if (port === undefined) {
    const source = listeners?.source ?? sourceOf(`${PREFIX}PORT`)
    throw new ConfigError('listeners', first, 'is not PROTOCOL://HOST:PORT', source)
  }
  const protocols = splitList(given.take('listener.protocol.map')?.value.toLowerCase() ?? '')
  return {
    isLocal: host === 'localhost' || host === '127.0.0.1',
    port: Number(port),
    name: name.toLowerCase(),
    hasTls: name.toLowerCase() === 'https' || protocols.includes(`${name.toLowerCase()}:https`),
    others: more.map((listener) => `${listener} in ${PREFIX}LISTENERS`),
  }
}

function tlsSettings(given: GivenKeys, listener: string): Setting[] {
  const take = (key: string) => {
    const ofAll = given.take(key)
    const found = given.take(`listener.name.${listener}.${key}`) ?? ofAll
    return found && { ...found, key }
  }
  const older = take('ssl.client.auth')
  const asked =
    take('ssl.client.authentication') ??
    // This is its name in Bitnami's image.
    take('client.authentication') ??
    (older && { ...older, value: older.value.toLowerCase() === 'false' ? 'none' : 'required' })
  return [
    ...TLS_KEYS.flatMap((key) => take(key) ?? []),
    ...renamed(asked && { ...asked, value: asked.value.toLowerCase() }, 'ssl.client.auth'),
  ]
}

/** Returns the keys of OTTLA_HTTP_… and OTTLA_SCHEMA_REGISTRY_…. */
function ownSettings(variables: Variables): Setting[] {
  return Object.entries(variables).flatMap(([name, value]) => {
    const key = keyOfVariable(name)
    const isOwn = /^ottla\.(http\.|schema\.registry\.(?!listener$))/.test(key) && isBrokerKey(key)
    return isOwn && value ? [{ key, value: unquote(value), source: sourceOf(name) }] : []
  })
}

function renamed(setting: Setting | undefined, key: BrokerKey): Setting[] {
  return setting === undefined ? [] : [{ ...setting, key }]
}
