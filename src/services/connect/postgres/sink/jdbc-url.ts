/** Reads `connection.url` as PostgreSQL's JDBC driver does. No message quotes a secret in it. */
import { ConnectError } from '../../errors.ts'
import type { Config } from '../../plugins/definition.ts'
import { shortenText } from '../../plugins/values.ts'
import {
  CHANNEL_BINDINGS,
  hostsOf,
  type Server,
  SSL_MODES,
  type SslMode,
  sslModeOf,
} from '../server.ts'

export interface Login {
  readonly server: Server
  /** The PostgreSQL settings of the session, such as `search_path`. */
  readonly settings: Readonly<Record<string, string>>
  /** Names each parameter that is not obeyed, although an outage can show that. */
  readonly warnings: readonly string[]
}

const URL_KEY = 'connection.url'
const EXAMPLE = 'jdbc:postgresql://host:5432/database'
const PARTS =
  /^(?:jdbc:postgresql|postgres(?:ql)?):\/\/(?:([^:@/?]*)(?::([^/?]*))?@)?([^@/?]*)(?:\/([^?]*))?(?:\?(.*))?$/s
const NON_VALIDATING = 'org.postgresql.ssl.NonValidatingFactory'
const USED = [
  ...['user', 'password', 'currentSchema', 'options', 'ApplicationName'],
  ...['ssl', 'sslmode', 'sslfactory', 'sslrootcert', 'sslcert', 'sslkey', 'sslpassword'],
  ...['channelBinding', 'channel_binding', 'connectTimeout', 'loginTimeout', 'socketTimeout'],
]
/** These parameters tune the Java driver, and change no result. */
const IGNORED = [
  ...['stringtype', 'reWriteBatchedInserts', 'prepareThreshold', 'binaryTransfer', 'loggerLevel'],
  ...['defaultRowFetchSize', 'assumeMinServerVersion'],
]
/** Up to a week and a half, which a timer can hold. 0 stands for the default. */
const SECONDS = [/^\d{1,6}$/, 'it must be a number of seconds below a million'] as const
const FIRST_PRIMARY = 'the sink writes to the first host that is a primary'
/** For each parameter that an outage can show: the values that are obeyed, and why no others. */
const OF_OUTAGES = new Map<string, readonly [obeyed: RegExp, reason: string]>([
  ['connectTimeout', SECONDS],
  ['loginTimeout', SECONDS],
  ['socketTimeout', SECONDS],
  ['tcpKeepAlive', [/^true$/i, 'keepalives are always on']],
  ['targetServerType', [/^(primary|master|preferPrimary|any)$/, FIRST_PRIMARY]],
  ['target_session_attrs', [/^(primary|read-write|any)$/, FIRST_PRIMARY]],
  ['loadBalanceHosts', [/^false$/i, FIRST_PRIMARY]],
  ['hostRecheckSeconds', [/^0$/, 'each new connection asks the hosts again']],
])
/** The settings that a URL may choose. Others, such as DateStyle, would change what values mean. */
const SETTINGS = [
  ...['search_path', 'role', 'session_replication_role', 'synchronous_commit'],
  ...['statement_timeout', 'lock_timeout', 'work_mem'],
]

/** Parses the URL, or throws `ConnectError`. Its parameters win over config keys, as in Java. */
export function loginOf(config: Config, userKey: string): Login {
  const url = config[URL_KEY] ?? ''
  const [, user, password, list = '', database, query = ''] = PARTS.exec(url) ?? []
  const hosts = hostsOf(list, 5432)
  if (hosts === undefined) throw new ConnectError(refusalOf(url))
  const parameters = parametersOf(query)
  const name = parameters.get('user') ?? (user ? decoded(user) : (config[userKey] ?? ''))
  const inUrl = (parameter: string) => `${parameter} in ${URL_KEY}`
  const server: Server = {
    ...hosts,
    database: database ? decoded(database) : name,
    user: name,
    password:
      parameters.get('password') ?? (password ? decoded(password) : config['connection.password']),
    ...securityOf(parameters),
    rootCertificate: parameters.get('sslrootcert'),
    certificate: parameters.get('sslcert'),
    key: parameters.get('sslkey'),
    keyPassword: parameters.get('sslpassword'),
    timeouts: timeoutsOf(parameters),
    keys: {
      host: URL_KEY,
      database: URL_KEY,
      user: userKey,
      password: 'connection.password',
      sslMode: inUrl('sslmode'),
      rootCertificate: inUrl('sslrootcert'),
      certificate: inUrl('sslcert'),
      key: inUrl('sslkey'),
    },
  }
  const warnings = [...OF_OUTAGES]
    .filter(([name, [obeyed]]) => parameters.has(name) && !obeyed.test(parameters.get(name) ?? ''))
    .map(([name, [, reason]]) => `${inUrl(name)} has no effect: ${reason}`)
  return { server, settings: settingsOf(parameters), warnings }
}

function timeoutsOf(parameters: ReadonlyMap<string, string>): Record<string, number> {
  const timeouts: Record<string, number> = {}
  for (const kind of ['connect', 'login', 'socket']) {
    const text = parameters.get(`${kind}Timeout`) ?? ''
    if (SECONDS[0].test(text) && Number(text) > 0) timeouts[kind] = Number(text)
  }
  return timeouts
}

function refusalOf(url: string): string {
  const product = /^(?:jdbc:([a-z][\w-]{0,30}):|([a-z][\w-]{0,30}):\/\/)/i.exec(url)
  const name = product?.[1] ?? product?.[2]
  if (name === undefined || /^postgres(ql)?$/i.test(name)) {
    return `${URL_KEY} must look like ${EXAMPLE}, or have hosts as in //a:5432,b:5432/`
  }
  return `${URL_KEY} is for ${name}, but Ottla writes to PostgreSQL only (${EXAMPLE}). For other databases, run Kafka Connect itself, which works with Ottla.`
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    throw new ConnectError(`${URL_KEY} has a % that begins no escape: write it as %25`)
  }
}

function parametersOf(query: string): Map<string, string> {
  const parameters = new Map<string, string>()
  for (const pair of query.split('&').filter((each) => each !== '')) {
    const [name = '', ...rest] = pair.split('=')
    if (!USED.includes(name) && !IGNORED.includes(name) && !OF_OUTAGES.has(name)) {
      // The name is not quoted after a password, as it may be the rest of one with an ampersand.
      const followsSecret = parameters.has('password') || parameters.has('sslpassword')
      const which = followsSecret ? 'after the password' : shortenText(name)
      throw new ConnectError(
        `The parameter ${which} of ${URL_KEY} is not supported. These are: ${USED.join(', ')}`,
      )
    }
    parameters.set(name, decoded(rest.join('=').replaceAll('+', ' ')))
  }
  return parameters
}

function securityOf(parameters: ReadonlyMap<string, string>) {
  const sslMode = sslModeIn(parameters)
  const given = parameters.get('channelBinding') ?? parameters.get('channel_binding') ?? 'prefer'
  const channelBinding = CHANNEL_BINDINGS.find((each) => each === given)
  if (channelBinding === undefined) {
    const values = CHANNEL_BINDINGS.join(', ')
    throw new ConnectError(`channel_binding in ${URL_KEY} must be one of ${values}`)
  }
  if (channelBinding !== 'require') return { sslMode, channelBinding }
  if (sslMode === 'disable') {
    throw new ConnectError(`channel_binding=require in ${URL_KEY} needs TLS: set sslmode=require`)
  }
  return { sslMode: sslMode.startsWith('verify') ? sslMode : 'require', channelBinding } as const
}

function sslModeIn(parameters: ReadonlyMap<string, string>): SslMode {
  const factory = parameters.get('sslfactory')
  if (factory !== undefined && factory !== NON_VALIDATING) {
    throw new ConnectError(`sslfactory in ${URL_KEY} is not supported: use sslmode and sslrootcert`)
  }
  const isAskedFor = /^(true)?$/i.test(parameters.get('ssl') ?? 'false')
  const implied = factory === undefined ? 'verify-full' : 'require'
  const mode = sslModeOf(parameters.get('sslmode') ?? (isAskedFor ? implied : 'prefer'))
  if (mode !== undefined) return mode
  throw new ConnectError(`sslmode in ${URL_KEY} must be one of ${SSL_MODES.join(', ')}`)
}

function settingsOf(parameters: ReadonlyMap<string, string>): Record<string, string> {
  const settings: Record<string, string> = {}
  const options = (parameters.get('options') ?? '').replace(/(^|\s)-c\s+/g, '$1-c')
  for (const option of options.split(/\s+/).filter((each) => each !== '')) {
    const [, name = '', value = ''] = /^(?:-c|--)(\w+)=(.*)$/.exec(option) ?? []
    if (!SETTINGS.includes(name.toLowerCase())) {
      throw new ConnectError(
        `options in ${URL_KEY} may have -c NAME=VALUE for these alone: ${SETTINGS.join(', ')}`,
      )
    }
    settings[name.toLowerCase()] = value
  }
  const [schema, application] = [parameters.get('currentSchema'), parameters.get('ApplicationName')]
  if (schema !== undefined) settings['search_path'] = schema
  if (application !== undefined) settings['application_name'] = application
  if (Object.values(settings).some((value) => value.includes('\0'))) {
    throw new ConnectError(`${URL_KEY} has a NUL character`)
  }
  return settings
}
