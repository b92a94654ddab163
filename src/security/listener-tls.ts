import { isDeepStrictEqual } from 'node:util'
import { errorText } from '../base/error-text.ts'
import type { BrokerConfig, BrokerKey } from '../config/broker-config.ts'
import { ConfigError } from '../config/config-error.ts'
import { lenderOf } from '../config/listeners.ts'
import type { TlsClientSettings, TlsIdentity, TlsProtocol, TlsServerSettings } from '../env/env.ts'
import { identityOf, readPem, readStore, type StorePasswords, trustedOf } from './key-store.ts'
import type { StoreContent } from './store-content.ts'
import { StoreError } from './store-error.ts'

/**
 * Returns the content of a file named in the configuration. Throws the error of the file system.
 */
export type ReadFile = (path: string) => Buffer
/** Like `ReadFile`, for key and trust stores, which may be read on another thread. */
export type ReadStore = (path: string) => Buffer | Promise<Buffer>

const PROTOCOLS: readonly TlsProtocol[] = ['TLSv1.2', 'TLSv1.3']

/**
 * Converts the `ssl.…` keys of one listener to settings for the network. Each call reads the files,
 * but opens a store only if its content or its passwords have changed: that takes up to a second.
 */
export class ListenerTls {
  readonly #config: BrokerConfig
  readonly #readFile: ReadStore
  readonly #listener: string
  readonly #keyStore = new LastOpened(identityOf)
  readonly #trustStore = new LastOpened(trustedOf)

  constructor(config: BrokerConfig, readFile: ReadStore, listener: string) {
    this.#config = config
    this.#readFile = readFile
    this.#listener = lenderOf(config, listener)?.name ?? listener
  }

  /**
   * Returns the settings for accepting connections. Rejects with `ConfigError` if a store cannot be
   * used.
   */
  async settings(): Promise<TlsServerSettings> {
    const clientAuth = this.#get('ssl.client.auth')
    const trusted = await this.#trusted()
    if (clientAuth !== 'none' && trusted === undefined) {
      // Java would trust all public certificate authorities, and so accept clients with any
      // certificate.
      throw this.#refusal('ssl.client.auth', clientAuth, 'needs a trust store (ssl.truststore.…)')
    }
    return {
      identity: await this.#identity(),
      ...(trusted === undefined ? {} : { trusted }),
      protocols: this.#protocols(),
      cipherSuites: this.#get('ssl.cipher.suites'),
      clientAuth,
    }
  }

  /**
   * Returns the settings for connections to the same listener on other nodes, with a client
   * certificate if a key store is configured.
   */
  async clientSettings(): Promise<TlsClientSettings> {
    const hasIdentity =
      this.#get('ssl.keystore.location') !== null || this.#get('ssl.keystore.key') !== null
    const trusted = await this.#trusted()
    return {
      ...(hasIdentity ? { identity: await this.#identity() } : {}),
      ...(trusted === undefined ? {} : { trusted }),
      protocols: this.#protocols(),
      cipherSuites: this.#get('ssl.cipher.suites'),
    }
  }

  async #identity(): Promise<TlsIdentity> {
    const location = this.#get('ssl.keystore.location')
    const key = this.#get('ssl.keystore.key')
    const chain = this.#get('ssl.keystore.certificate.chain')
    if (key !== null || chain !== null) {
      return this.#using('ssl.keystore.key', '', () =>
        this.#keyStore.of(readPem, `${key ?? ''}\n${chain ?? ''}`, this.#get('ssl.key.password')),
      )
    }
    if (location === null) {
      throw this.#refusal('ssl.keystore.location', '', 'is required for TLS')
    }
    return this.#using('ssl.keystore.location', location, async () =>
      this.#keyStore.of(
        readStore,
        await this.#read(location),
        this.#passwords('ssl.keystore.password'),
      ),
    )
  }

  async #trusted(): Promise<string | undefined> {
    const inline = this.#get('ssl.truststore.certificates')
    if (inline !== null) {
      return this.#using('ssl.truststore.certificates', '', () =>
        this.#trustStore.of(readPem, inline, null),
      )
    }
    const location = this.#get('ssl.truststore.location')
    if (location === null) return undefined
    return this.#using('ssl.truststore.location', location, async () =>
      this.#trustStore.of(
        readStore,
        await this.#read(location),
        this.#passwords('ssl.truststore.password'),
      ),
    )
  }

  async #read(location: string): Promise<Buffer> {
    try {
      return await this.#readFile(location)
    } catch (error) {
      throw new StoreError(`cannot be read: ${errorText(error)}`)
    }
  }

  #passwords(key: 'ssl.keystore.password' | 'ssl.truststore.password'): StorePasswords {
    return { store: this.#get(key), key: this.#get('ssl.key.password') }
  }

  /**
   * Returns the supported protocols among those configured. Older Kafka configurations also list
   * insecure ones.
   */
  #protocols(): readonly TlsProtocol[] {
    const key = 'ssl.enabled.protocols'
    const named = this.#get(key)
    const usable = PROTOCOLS.filter((protocol) => named.includes(protocol))
    if (usable.length > 0) return usable
    throw this.#refusal(key, named.join(','), 'must name TLSv1.2 or TLSv1.3')
  }

  #get<K extends BrokerKey>(key: K) {
    return this.#config.getFor(this.#listener, key)
  }

  async #using<Value>(key: BrokerKey, value: string, run: () => Promise<Value>): Promise<Value> {
    try {
      return await run()
    } catch (error) {
      if (!(error instanceof StoreError)) throw error
      throw this.#refusal(key, value, error.message)
    }
  }

  #refusal(key: BrokerKey, value: string, reason: string): ConfigError {
    return new ConfigError(key, value, reason, `listener ${this.#listener}`)
  }
}

/** Caches the outcome, a value or an error, of opening the last key or trust store. */
class LastOpened<Value> {
  readonly #take: (content: StoreContent) => Value
  #last: { readonly input: unknown; readonly outcome: Promise<Value> } | undefined

  constructor(take: (content: StoreContent) => Value) {
    this.#take = take
  }

  of<Input extends unknown[]>(
    read: (...input: Input) => StoreContent | Promise<StoreContent>,
    ...input: Input
  ): Promise<Value> {
    if (this.#last === undefined || !isDeepStrictEqual(this.#last.input, input)) {
      const open = async () => this.#take(await read(...input))
      this.#last = { input, outcome: open() }
    }
    return this.#last.outcome
  }
}
