// Translates the environment variables of Confluent's Schema Registry image into Ottla's settings.
import { version } from '../base/version.ts'
import { clientSettings } from '../client/client-settings.ts'
import { clientProperties } from '../config/client-properties.ts'
import { ConfigError, type Setting } from '../config/config-error.ts'
import { fileText } from '../config/file-text.ts'
import { jaasFileOf } from '../config/jaas-file.ts'
import { type BrokerKey, isBrokerKey } from '../config/keys.ts'
import { unquote } from '../config/settings.ts'
import { splitList } from '../config/value.ts'
import { keyOfVariable, type UnusedVariables } from '../config/variable-names.ts'
import { sourceOf, type Variables } from '../config/variable-reader.ts'
import { readConfigFile } from '../env/node/disk/config-file.ts'
import { CLIENT_TIMEOUT_MS } from './node-client.ts'
import type { Standalone } from './standalone.ts'

const PREFIX = 'SCHEMA_REGISTRY_'
const STORE = 'kafkastore.'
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
  /^(bootstrap\.servers|security\.protocol|sasl\.(mechanism|jaas\.config|username|password|oauthbearer\..+)|request\.timeout\.ms|default\.api\.timeout\.ms|ssl\.(endpoint\.identification\.algorithm|key\.password|keystore\.(location|password|key|certificate\.chain)|truststore\.(location|password|certificates)|(ca|key|certificate)\.(location|pem)))$/
/** Matches the keys that mean nothing here: those for Java, for caches and for leader election. */
const MOOT =
  /^((.+\.)?opts|(jmx|log4j|tools\.log4j|cub|kafkagroup|inter\.instance|schema\.registry\.inter\.instance|schema\.cache)\..+|debug|host\.(name|port)|(schema\.registry\.|kafkastore\.)?group\.id|kafkastore\.(connection\.url|init\.timeout\.ms)|(kafkastore\.)?ssl\.(key|trust)store\.type|access\.control\.allow\.(methods|headers))$/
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
  const method = given.take('authentication.method')
  const isOpenInstead = method !== undefined && method.value.toUpperCase() !== 'NONE'
  if (!given.has(`${STORE}bootstrap.servers`)) {
    const source = sourceOf(`${PREFIX}KAFKASTORE_BOOTSTRAP_SERVERS`)
    throw new ConfigError(
      `${STORE}bootstrap.servers`,
      '',
      'is required: there is no ZooKeeper to ask',
      source,
    )
  }
  const { isLoopback, port, hasTls, others } = listenerOf(given)
  const settings = [
    ...KEYS.flatMap(([theirs, key]) => renamed(given.take(theirs), key)),
    ...(hasTls ? tlsSettings(given) : []),
    ...ownSettings(variables),
  ]
  const properties = given.keys
    .filter((key) => key.startsWith(STORE) && CLIENT_KEYS.test(key.slice(STORE.length)))
    .map((key) => [key.slice(STORE.length), given.take(key)?.value ?? ''] as const)
  const timeoutMs = Number(given.take(`${STORE}timeout.ms`)?.value) || 0
  const client = await clientSettings(new Map(properties), readFile, {
    clientId: '',
    softwareVersion: version,
    // Confluent's default is too short for a transaction, and many setups set it explicitly.
    timeoutMs: Math.max(timeoutMs, CLIENT_TIMEOUT_MS),
    jaasFile: jaasFileOf({ KAFKA_OPTS: variables[`${PREFIX}OPTS`] }) ?? jaasFileOf(variables),
  })
  const { withoutEffect, moot } = given.unused()
  const open = isOpenInstead
    ? [`${PREFIX}AUTHENTICATION_METHOD (the registry is open to everybody)`]
    : []
  return {
    options: { host: isLoopback ? '127.0.0.1' : anyHost, port, hasTls, client, settings },
    unused: { withoutEffect: [...open, ...withoutEffect, ...others], moot },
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
    this.#values = clientProperties(settings, variables, (path) => fileText(readFile(path)))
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
    return value === undefined ? undefined : { key, value, source: sourceOf(this.#nameOf(key)) }
  }

  unused(): UnusedVariables {
    const left = this.keys.filter((key) => !this.#taken.has(key)).sort()
    const names = (isMoot: boolean) =>
      left.filter((key) => MOOT.test(key) === isMoot).map((key) => this.#nameOf(key))
    return { withoutEffect: names(false), moot: names(true) }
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
    isLoopback: host === 'localhost' || host === '127.0.0.1',
    port: Number(port),
    hasTls: name.toLowerCase() === 'https' || protocols.includes(`${name.toLowerCase()}:https`),
    others: more.map((listener) => `${listener} in ${PREFIX}LISTENERS`),
  }
}

function tlsSettings(given: GivenKeys): Setting[] {
  const older = given.take('ssl.client.auth')
  const asked =
    given.take('ssl.client.authentication') ??
    (older && { ...older, value: older.value.toLowerCase() === 'false' ? 'none' : 'required' })
  return [
    ...TLS_KEYS.flatMap((key) => given.take(key) ?? []),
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
