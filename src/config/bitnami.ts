// Reads the variables of Bitnami's Kafka image that are not broker keys: users, logins of nodes and
// certificates.
import type { BrokerConfig } from './broker-config.ts'
import { ConfigError, type Setting } from './config-error.ts'
import type { BrokerKey } from './keys.ts'
import { listenersOf, type NodeListener, nodeListeners, usesSasl, usesTls } from './listeners.ts'
import { unquote } from './settings.ts'
import { MECHANISMS, type UserPassword, userSettings } from './users.ts'
import { sourceOf, type VariableReader } from './variable-reader.ts'

const CONFIG_FOLDER = '/opt/bitnami/kafka/config'
const MOUNTED_FOLDER = '/bitnami/kafka/config'
const ALIASES = [
  ['KAFKA_MAX_MESSAGE_BYTES', 'message.max.bytes'],
  ['KAFKA_SEGMENT_BYTES', 'log.segment.bytes'],
] as const

/** Returns the settings that hold for all listeners. Explicit broker keys take precedence. */
export function bitnamiSettings(variables: VariableReader): Setting[] {
  const aliased = (isForBitnami(variables) ? ALIASES : []).flatMap(([name, key]) => {
    const value = variables.take(name)
    return value === undefined ? [] : [{ key, value: unquote(value), source: sourceOf(name) }]
  })
  const users = clientUsers(variables)
  if (users.length === 0) return aliased
  const ofBrokers = nodeUser(variables, 'KAFKA_INTER_BROKER', 'user')
  if (ofBrokers !== undefined && !users.some(({ username }) => username === ofBrokers.username)) {
    users.push(ofBrokers)
  }
  return [...aliased, ...userSettings(users, sourceOf('KAFKA_CLIENT_USERS'))]
}

/**
 * Returns the settings that depend on the listeners. They only fill what `config` leaves open.
 * Throws `ConfigError`.
 */
export function bitnamiListenerSettings(
  variables: VariableReader,
  config: BrokerConfig,
): Setting[] {
  const { ofBrokers, ofControllers } = nodeListeners(config)
  const listeners: NodeListener[] = listenersOf(config)
  if (ofControllers !== undefined) listeners.push(ofControllers)
  requirePlainTextAllowed(variables, listeners)
  const withTls = listeners.filter(({ securityProtocol }) => usesTls(securityProtocol))
  const settings = withTls.length === 0 ? [] : tlsSettings(variables, config, withTls)
  if (!listeners.some(({ securityProtocol }) => usesSasl(securityProtocol))) return settings
  const jaasFile = config.get('ottla.sasl.jaas.file') ?? mounted(variables, 'kafka_jaas.conf')
  const hasJaas =
    jaasFile !== undefined ||
    config.isSet('sasl.jaas.config') ||
    [...config.listenerValues.keys()].some((key) => key.endsWith('.sasl.jaas.config'))
  if (hasJaas)
    settings.push({ key: 'sasl.enabled.mechanisms', value: MECHANISMS, source: 'default' })
  if (jaasFile !== undefined) {
    return [...settings, { key: 'ottla.sasl.jaas.file', value: jaasFile, source: jaasFile }]
  }
  // Bitnami's default password is public, so the first client user is the fallback instead.
  const brokers = nodeUser(variables, 'KAFKA_INTER_BROKER', 'user') ?? clientUsers(variables)[0]
  const controllers = nodeUser(variables, 'KAFKA_CONTROLLER', 'controller_user') ?? brokers
  return [
    ...settings,
    ...loginSettings(config, ofBrokers, brokers, 'KAFKA_INTER_BROKER_PASSWORD'),
    ...loginSettings(config, ofControllers, controllers, 'KAFKA_CONTROLLER_PASSWORD'),
  ]
}

/** As in Bitnami's image, `ALLOW_PLAINTEXT_LISTENER=no` asks for a listener with TLS or SASL. */
function requirePlainTextAllowed(
  { all }: VariableReader,
  listeners: readonly NodeListener[],
): void {
  const name = 'ALLOW_PLAINTEXT_LISTENER'
  const isPlain = listeners.every(({ securityProtocol }) => securityProtocol === 'PLAINTEXT')
  if (!isPlain || !/^(no|false)$/i.test(unquote(all[name] ?? ''))) return
  const reason = `has no listener with TLS or SASL. If that is intended, set ${name}=yes`
  throw new ConfigError('listeners', '', reason, sourceOf(name))
}

export function isForBitnami({ all }: VariableReader): boolean {
  const own =
    /^(KAFKA_(CFG_|TLS_|CERTIFICATE_PASS|(CLIENT|INTER_BROKER|CONTROLLER)_PASS)|ALLOW_PLAINTEXT_L)/
  return Object.keys(all).some((name) => own.test(name))
}

/** Reads KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS, two lists of the same length. */
function clientUsers(variables: VariableReader): UserPassword[] {
  const list = (name: string, older: string) =>
    (variables.take(name) ?? (isForBitnami(variables) ? variables.take(older) : undefined) ?? '')
      .split(/[,;]/)
      .map((each) => each.trim())
      .filter((each) => each !== '')
  const passwords = list('KAFKA_CLIENT_PASSWORDS', 'KAFKA_BROKER_PASSWORD')
  if (passwords.length === 0) return []
  const given = list('KAFKA_CLIENT_USERS', 'KAFKA_BROKER_USER')
  const names = given.length === 0 ? ['user'] : given
  if (names.length !== passwords.length) {
    const reason = `has ${names.length} names, but KAFKA_CLIENT_PASSWORDS has ${passwords.length} passwords`
    throw new ConfigError('ottla.sasl.users', '', reason, sourceOf('KAFKA_CLIENT_USERS'))
  }
  return names.map((username, index) => ({ username, password: passwords[index] ?? '' }))
}

function nodeUser(
  variables: VariableReader,
  prefix: string,
  usualName: string,
): UserPassword | undefined {
  const password = variables.take(`${prefix}_PASSWORD`)
  if (password === undefined) return undefined
  return { username: variables.take(`${prefix}_USER`) ?? usualName, password }
}

/** Returns the SASL settings with which nodes log in to each other on this listener. */
function loginSettings(
  config: BrokerConfig,
  listener: NodeListener | undefined,
  user: UserPassword | undefined,
  variable: string,
): Setting[] {
  if (listener === undefined || user === undefined || !usesSasl(listener.securityProtocol))
    return []
  const source = sourceOf(variable)
  const forListener = (key: BrokerKey, value: string) => ({
    key: keyFor(listener, key),
    value,
    source,
  })
  const quoted = (text: string) => `"${text.replace(/["\\]/g, '\\$&')}"`
  const [own, mechanisms] = userSettings([user], source)
  // The users of clients are accepted on the brokers' listener, but not on the controllers'.
  const isShared = variable === 'KAFKA_INTER_BROKER_PASSWORD'
  const others = isShared ? config.get('ottla.sasl.users') : null
  const login = `username=${quoted(user.username)} password=${quoted(user.password)}`
  return [
    forListener('ottla.sasl.users', [others ?? [], own?.value].flat().join(',')),
    ...(mechanisms === undefined ? [] : [mechanisms]),
    // A `sasl.jaas.config` for this listener would hide the general one, if that is set.
    ...(config.isSet('sasl.jaas.config')
      ? []
      : [forListener('sasl.jaas.config', `PlainLoginModule required ${login};`)]),
  ]
}

function tlsSettings(
  variables: VariableReader,
  config: BrokerConfig,
  listeners: readonly NodeListener[],
): Setting[] {
  const stores = storeSettings(variables, config)
  // As in Bitnami's image, a keystore in its folder makes client certificates mandatory.
  const forAll = config.isSet('ssl.client.auth')
    ? undefined
    : (variables.take('KAFKA_TLS_CLIENT_AUTH') ?? (stores.length > 0 ? 'required' : undefined))
  const clientAuth = listeners.flatMap((listener) => {
    const name = `KAFKA_TLS_${listener.name}_CLIENT_AUTH`
    const own = variables.take(name)
    // With SASL, Kafka only obeys the key of the listener itself.
    const value = own ?? (usesSasl(listener.securityProtocol) ? undefined : forAll)
    const source = sourceOf(own === undefined ? 'KAFKA_TLS_CLIENT_AUTH' : name)
    if (value === undefined) return []
    return [{ key: keyFor(listener, 'ssl.client.auth'), value: unquote(value), source }]
  })
  // A variable that names no listener becomes a key that names none, which is refused.
  const stray = Object.entries(variables.all).flatMap(([name, value = '']) => {
    const listener = /^KAFKA_TLS_(.+)_CLIENT_AUTH$/.exec(name)?.[1]
    if (listener === undefined || listeners.some((it) => it.name === listener)) return []
    const key = keyFor({ name: listener }, 'ssl.client.auth')
    return value === '' ? [] : { key, value: unquote(value), source: sourceOf(name) }
  })
  return [...stores, ...clientAuth, ...stray]
}

/** Returns the settings for the key store and trust store in the folder `certs`, if any. */
function storeSettings(variables: VariableReader, config: BrokerConfig): Setting[] {
  const isPem = unquote(variables.take('KAFKA_TLS_TYPE') ?? '').toUpperCase() === 'PEM'
  const extension = isPem ? 'pem' : 'jks'
  const keyStore = mounted(variables, `certs/kafka.keystore.${extension}`)
  if (keyStore === undefined) return []
  const values: Partial<Record<BrokerKey, string | undefined>> = {
    'ssl.truststore.location':
      variables.take('KAFKA_TLS_TRUSTSTORE_FILE') ??
      mounted(variables, `certs/kafka.truststore.${extension}`),
  }
  const password = variables.take('KAFKA_CERTIFICATE_PASSWORD')
  values['ssl.key.password'] = password
  if (!isPem) {
    values['ssl.keystore.location'] = keyStore
    values['ssl.keystore.password'] = password
    values['ssl.truststore.password'] = password
  } else if (!config.isSet('ssl.keystore.location')) {
    const key = 'ssl.keystore.key'
    values[key] = variables.contentOf(keyStore.replace(/pem$/, 'key'), key, 'KAFKA_TLS_TYPE')
    values['ssl.keystore.certificate.chain'] = variables.readFile(keyStore)
  }
  return Object.entries(values).flatMap(([key, value]) =>
    value === undefined ? [] : [{ key, value, source: keyStore }],
  )
}

/** Returns the path of a file in one of the image's folders, or undefined if it is in neither. */
function mounted(variables: VariableReader, name: string): string | undefined {
  const folders = [variables.take('KAFKA_MOUNTED_CONF_DIR') ?? MOUNTED_FOLDER, CONFIG_FOLDER]
  return folders
    .map((folder) => `${folder}/${name}`)
    .find((path) => {
      try {
        // A key store is no text.
        variables.readFile(path, () => '')
        return true
      } catch (error) {
        // An unreadable file counts as found, so that the code that needs it reports the error.
        return Object(error).code === 'EACCES'
      }
    })
}

function keyFor({ name }: Pick<NodeListener, 'name'>, key: BrokerKey): string {
  return `listener.name.${name.toLowerCase()}.${key}`
}
