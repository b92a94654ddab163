import { errorText } from '../base/error-text.ts'
import type { Endpoint } from '../base/host-port.ts'
import { nearestWord } from '../base/nearest.ts'
import { fileText } from '../config/file-text.ts'
import { UNOBEYED_CLIENT_KEYS, whyUnobeyed } from '../config/protective-keys.ts'
import { splitList } from '../config/value.ts'
import type { TlsClientSettings, TlsIdentity } from '../env/env.ts'
import { identityOf, readPem, readStore, trustedOf } from '../security/key-store.ts'
import { JaasError, parseJaas, parseJaasFile } from '../security/sasl/jaas.ts'
import type { SaslCredentials } from '../security/sasl/sasl-client.ts'
import { StoreError } from '../security/store-error.ts'
import { TokenLogin } from './oauth/token-login.ts'
import { TokenKey, TokenPropertyError, tokenProperties } from './oauth/token-properties.ts'

/** How a client connects to a cluster and authenticates. */
export interface ClientSettings {
  readonly bootstrap: readonly Endpoint[]
  /**
   * True if the bootstrap address is only a default on this machine. While it is down, another
   * broker of its cluster may stand in for it.
   */
  readonly seeksNeighbours?: boolean
  readonly clientId: string
  readonly softwareVersion: string
  readonly requestTimeoutMs: number
  /**
   * How long temporary errors are retried, such as a broker that starts or a partition without a
   * leader.
   */
  readonly timeoutMs: number
  /** Whether `timeoutMs` is from the properties. */
  readonly isTimeoutGiven?: boolean
  /** How long a producer waits for a group whose backlog is full. Default: `timeoutMs`. */
  readonly backlogTimeoutMs?: number
  readonly tls: TlsClientSettings | undefined
  readonly verifiesHostName: boolean
  readonly sasl: SaslCredentials | TokenLogin | undefined
}

/** An invalid client configuration. The message is a single line for the user. */
export class ClientSettingsError extends Error {
  override readonly name = 'ClientSettingsError'
}

/**
 * Properties of Java clients and of librdkafka, by name. Those for other parts of a client are
 * ignored.
 */
export type ClientProperties = ReadonlyMap<string, string>

export interface SettingsDefaults {
  readonly clientId: string
  readonly softwareVersion: string
  readonly timeoutMs: number
  /**
   * A JAAS file, whose section KafkaClient stands in for sasl.jaas.config if the properties have no
   * credentials.
   */
  readonly jaasFile?: string | undefined
}

const TLS_PROTOCOLS = ['TLSv1.2', 'TLSv1.3'] as const
const DEFAULT_PORT = 9092
const REQUEST_TIMEOUT_MS = 30_000
/**
 * The default wait for a full backlog is that of Java's producer. It is long because consumers
 * commit only every few seconds.
 */
const BACKLOG_TIMEOUT_MS = 120_000

/** Builds the settings from client properties. Rejects with `ClientSettingsError`. */
export async function clientSettings(
  properties: ClientProperties,
  readFile: (path: string) => Buffer,
  defaults: SettingsDefaults,
): Promise<ClientSettings> {
  const protocol = protocolOf(properties)
  const servers = properties.get('bootstrap.servers') ?? properties.get('metadata.broker.list')
  return {
    bootstrap: endpointsOf(servers ?? ''),
    clientId: properties.get('client.id') ?? defaults.clientId,
    softwareVersion: defaults.softwareVersion,
    requestTimeoutMs: milliseconds(properties, 'request.timeout.ms', REQUEST_TIMEOUT_MS),
    timeoutMs: milliseconds(properties, 'default.api.timeout.ms', defaults.timeoutMs),
    isTimeoutGiven: properties.has('default.api.timeout.ms'),
    backlogTimeoutMs: milliseconds(properties, 'default.api.timeout.ms', BACKLOG_TIMEOUT_MS),
    tls: protocol.endsWith('SSL') ? await tlsOf(properties, readFile) : undefined,
    verifiesHostName: properties.get('ssl.endpoint.identification.algorithm') !== '',
    sasl: protocol.startsWith('SASL_')
      ? await saslOf(properties, jaasOptions(properties, readFile, defaults.jaasFile), readFile)
      : undefined,
  }
}

function protocolOf(properties: ClientProperties): string {
  const key = 'security.protocol'
  const protocol = (properties.get(key) ?? 'PLAINTEXT').toUpperCase()
  if (!/^(PLAINTEXT|SSL|SASL_PLAINTEXT|SASL_SSL)$/.test(protocol)) {
    throw new ClientSettingsError(`${key}=${protocol} is unknown`)
  }
  for (const [name, value] of properties.has(key) ? [] : properties) {
    if (!/SSL|SASL/i.test(value) || nearestWord(name.toLowerCase(), [key]) === undefined) continue
    throw new ClientSettingsError(`${name} is no key, and would protect nothing. Write ${key}`)
  }
  return protocol
}

/** Parses `host:port,…`. Each address may have a protocol prefix, as in `listeners`. */
function endpointsOf(text: string): Endpoint[] {
  const endpoints = text
    .split(',')
    .map((each) => each.trim())
    .filter((each) => each !== '')
    .map((each) => {
      const match = /^(?:[A-Za-z0-9_-]+:\/\/)?(?:\[([^\]]+)\]|([^:[\]]+))(?::(\d{1,5}))?$/.exec(
        each,
      )
      const port = Number(match?.[3] ?? DEFAULT_PORT)
      if (match === null || port < 1 || port > 65_535) {
        throw new ClientSettingsError(`"${each}" is not of the form HOST:PORT`)
      }
      return { host: match[1] ?? match[2] ?? '', port }
    })
  if (endpoints.length === 0) throw new ClientSettingsError('no broker address is given')
  return endpoints
}

function milliseconds(properties: ClientProperties, key: string, otherwise: number): number {
  const text = properties.get(key)
  if (text === undefined) return otherwise
  if (!/^\d{1,9}$/.test(text)) throw new ClientSettingsError(`${key}=${text} is not a number`)
  return Number(text)
}

async function tlsOf(
  properties: ClientProperties,
  readFile: (path: string) => Buffer,
): Promise<TlsClientSettings> {
  for (const [key, row] of Object.entries(UNOBEYED_CLIENT_KEYS)) {
    const reason = whyUnobeyed(row, properties.get(key) ?? '')
    if (reason !== undefined) throw new ClientSettingsError(`${key} ${reason}`)
  }
  const enabled = splitList(properties.get('ssl.enabled.protocols') || TLS_PROTOCOLS.join())
  const protocols = TLS_PROTOCOLS.filter((protocol) => enabled.includes(protocol))
  if (protocols.length === 0) {
    throw new ClientSettingsError('ssl.enabled.protocols must name TLSv1.2 or TLSv1.3')
  }
  const stores = new Stores(properties, readFile)
  const identity = await stores.identity()
  const trusted = await stores.trusted()
  return {
    protocols,
    cipherSuites: splitList(properties.get('ssl.cipher.suites') ?? ''),
    ...(identity === undefined ? {} : { identity }),
    ...(trusted === undefined ? {} : { trusted }),
  }
}

/** Loads key and trust stores from the properties of Java clients or of librdkafka. */
class Stores {
  readonly #properties: ClientProperties
  readonly #readFile: (path: string) => Buffer

  constructor(properties: ClientProperties, readFile: (path: string) => Buffer) {
    this.#properties = properties
    this.#readFile = readFile
  }

  async identity(): Promise<TlsIdentity | undefined> {
    const password = this.#get('ssl.key.password')
    const key = this.#get('ssl.keystore.key') ?? this.#get('ssl.key.pem')
    const chain = this.#get('ssl.keystore.certificate.chain') ?? this.#get('ssl.certificate.pem')
    if (key !== null) {
      return this.#using('ssl.keystore.key', () =>
        identityOf(readPem(`${key}\n${chain ?? ''}`, password)),
      )
    }
    const keyFile = this.#get('ssl.key.location')
    if (keyFile !== null) {
      return this.#using('ssl.key.location', () => {
        const files = [keyFile, this.#get('ssl.certificate.location') ?? keyFile]
        const text = files.map((path) => this.#readFile(path).toString('utf8')).join('\n')
        return identityOf(readPem(text, password))
      })
    }
    const store = this.#get('ssl.keystore.location')
    if (store === null) return undefined
    return this.#using('ssl.keystore.location', async () =>
      identityOf(
        await readStore(this.#readFile(store), {
          store: this.#get('ssl.keystore.password'),
          key: password,
        }),
      ),
    )
  }

  async trusted(
    locations = ['ssl.truststore.location', 'ssl.ca.location'],
  ): Promise<string | undefined> {
    const inline = this.#get('ssl.truststore.certificates') ?? this.#get('ssl.ca.pem')
    if (inline !== null) {
      return this.#using('ssl.truststore.certificates', () => trustedOf(readPem(inline, null)))
    }
    for (const name of locations) {
      const path = this.#get(name)
      if (path === null) continue
      const passwords = { store: this.#get('ssl.truststore.password'), key: null }
      return this.#using(name, async () =>
        trustedOf(await readStore(this.#readFile(path), passwords)),
      )
    }
    return undefined
  }

  #get(name: string): string | null {
    return this.#properties.get(name) ?? null
  }

  async #using<Value>(name: string, run: () => Value | Promise<Value>): Promise<Value> {
    try {
      return await run()
    } catch (error) {
      const why = errorText(error)
      const verb = error instanceof StoreError ? '' : 'cannot be used: '
      throw new ClientSettingsError(`${name} ${verb}${why}`)
    }
  }
}

const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'] as const

async function saslOf(
  properties: ClientProperties,
  jaas: ReadonlyMap<string, string>,
  readFile: (path: string) => Buffer,
): Promise<SaslCredentials | TokenLogin> {
  const named = properties.get('sasl.mechanism') ?? properties.get('sasl.mechanisms')
  const mechanism = (named ?? 'PLAIN').toUpperCase()
  if (mechanism === 'OAUTHBEARER') {
    const token = properties.get('sasl.oauthbearer.token')
    return token === undefined ? tokenLoginOf(properties, jaas, readFile) : { mechanism, token }
  }
  const known = MECHANISMS.find((each) => each === mechanism)
  if (known === undefined) {
    throw new ClientSettingsError(`sasl.mechanism=${mechanism} is not supported`)
  }
  const username = properties.get('sasl.username') ?? jaas.get('username')
  const password = properties.get('sasl.password') ?? jaas.get('password')
  if (username === undefined || password === undefined) {
    throw new ClientSettingsError('SASL needs sasl.jaas.config, or sasl.username and sasl.password')
  }
  const isToken = jaas.get('tokenauth')?.toLowerCase() === 'true'
  return { mechanism: known, username, password, isToken }
}

async function tokenLoginOf(
  properties: ClientProperties,
  jaas: ReadonlyMap<string, string>,
  readFile: (path: string) => Buffer,
): Promise<TokenLogin> {
  // The provider's CA is an option of the login module in Java, and a property in librdkafka, where
  // the value "probe" stands for the well-known ones.
  const key = 'https.ca.location'
  const path = properties.get(key)
  const stores = new Stores(path && path !== 'probe' ? new Map([[key, path]]) : jaas, readFile)
  const trusted = (await stores.trusted([key, 'ssl.truststore.location'])) ?? ''
  try {
    const given = new Map([[TokenKey.trusted, trusted], ...properties])
    return new TokenLogin(tokenProperties(given, jaas, readFile), readFile)
  } catch (error) {
    throw error instanceof TokenPropertyError ? new ClientSettingsError(error.message) : error
  }
}

/**
 * Returns the options of the login module in `sasl.jaas.config`, or in the JAAS file if the
 * properties have no credentials.
 */
function jaasOptions(
  properties: ClientProperties,
  readFile: (path: string) => Buffer,
  file: string | undefined,
): ReadonlyMap<string, string> {
  const inline = properties.get('sasl.jaas.config')
  const hasCredentials =
    (properties.has('sasl.username') && properties.has('sasl.password')) ||
    properties.has('sasl.oauthbearer.token')
  if (inline === undefined && (file === undefined || hasCredentials)) return new Map()
  try {
    const entries =
      inline === undefined
        ? parseJaasFile(fileText(readFile(file ?? ''))).get('KafkaClient')
        : parseJaas(inline)
    return entries?.[0]?.options ?? new Map()
  } catch (error) {
    const source = inline === undefined ? file : 'sasl.jaas.config'
    const verb = error instanceof JaasError ? '' : 'cannot be read: '
    throw new ClientSettingsError(`${source} ${verb}${errorText(error)}`)
  }
}

/** Reports whether the client logs in, by SASL or with a certificate. */
export function logsIn({ sasl, tls }: ClientSettings): boolean {
  return sasl !== undefined || tls?.identity !== undefined
}
