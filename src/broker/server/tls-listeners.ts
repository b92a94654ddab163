import { isDeepStrictEqual } from 'node:util'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { ConfigError } from '../../config/config-error.ts'
import {
  type Clock,
  type Listener,
  type Logger,
  TlsError,
  type TlsServerSettings,
} from '../../env/env.ts'
import {
  type CertificateEnd,
  certificateEnds,
  expiryText,
} from '../../security/certificate-ends.ts'
import { hasOnlyName, isExpired, readPem } from '../../security/key-store.ts'
import { ListenerTls, type ReadStore } from '../../security/listener-tls.ts'

const DAY_MS = 86_400_000
/** How long before its end a certificate is logged. The alert OttlaCertificateExpires has the same. */
const WARNING_MS = 21 * DAY_MS

export interface TlsListenersOptions {
  readonly clock: Clock
  readonly config: BrokerConfig
  readonly logger: Logger
  readonly readFile: ReadStore
}

interface TlsListener {
  readonly name: string
  readonly tls: ListenerTls
  readonly listener: Listener
  settings: TlsServerSettings
  /** The last settings that the listener did not take, which are not tried again. */
  refused?: { readonly settings: TlsServerSettings; readonly error: TlsError }
}

/**
 * Manages the TLS settings of the listeners, and renews them for new connections when keys or files
 * change. Settings that cannot be used are logged, and the previous ones stay in effect.
 */
export class TlsListeners {
  readonly #options: TlsListenersOptions
  readonly #listeners: TlsListener[] = []
  /** By the name of a listener, whose certificate other ports may share. */
  readonly #ends = new Map<string, readonly CertificateEnd[]>()
  /** When each line about the end of a certificate was last logged. */
  readonly #loggedAtMs = new Map<string, number>()
  #lookedAtMs: number
  #looking = false
  #configChanged = false
  readonly #unsubscribe: () => void

  constructor(options: TlsListenersOptions) {
    this.#options = options
    this.#lookedAtMs = options.clock.monotonicMs()
    this.#unsubscribe = options.config.onChange((changed) => {
      this.#configChanged ||= [...changed].some((key) => key.startsWith('ssl.'))
    })
  }

  /**
   * Opens a listener. If dynamic values make its settings invalid, uses those without dynamic
   * values: a broker that did not start could not be corrected. Rejects with `ConfigError`,
   * `TlsError`, or the error of `listen`.
   */
  async open<Opened extends Listener>(
    name: string,
    listen: (settings: TlsServerSettings) => Promise<Opened>,
  ): Promise<Opened> {
    const { config, logger, readFile } = this.#options
    const tls = new ListenerTls(config, readFile, name)
    const openWith = async (source: ListenerTls) => {
      const settings = await source.settings()
      const listener = await listen(settings)
      this.#listeners.push({ name, tls, listener, settings })
      if (!this.#ends.has(name)) this.#ends.set(name, certificateEnds(name, settings))
      this.#logEnds()
      return listener
    }
    try {
      return await openWith(tls)
    } catch (error) {
      if (!isInvalid(error)) throw error
      const listener = await openWith(new ListenerTls(config.withoutDynamic(), readFile, name))
      const fields = { listener: name, problem: error.message }
      logger.warn(fields, 'dynamic TLS settings are invalid; the static ones are used')
      return listener
    }
  }

  get certificates(): readonly CertificateEnd[] {
    return [...this.#ends.values()].flat()
  }

  /** Returns `localhost` for a loopback address that the listener's certificate lacks. */
  certifiedHost(listener: string, host: string): string {
    if (host !== '127.0.0.1' && host !== '::1') return host
    const identity = this.#listeners.find(({ name }) => name === listener)?.settings.identity
    return identity && hasOnlyName(identity, 'localhost', host) ? 'localhost' : host
  }

  /** Applies the changes of the configuration since the listeners were opened. */
  async update(): Promise<void> {
    if (!this.#configChanged) return
    this.#configChanged = false
    await this.#lookAtAll()
  }

  /** Must be called regularly; reloads the stores when the interval has passed. */
  sweep(nowMs: number): void {
    if (this.#listeners.length === 0 || this.#looking) return
    const intervalMs = this.#options.config.get('ottla.ssl.reload.interval.ms')
    if (!this.#configChanged && nowMs - this.#lookedAtMs < intervalMs) return
    this.#lookedAtMs = nowMs
    this.#configChanged = false
    this.#looking = true
    this.#lookAtAll().finally(() => {
      this.#looking = false
    })
  }

  close(): void {
    this.#unsubscribe()
    this.#listeners.length = 0
  }

  async #lookAtAll(): Promise<void> {
    for (const each of [...this.#listeners]) {
      try {
        const settings = await each.tls.settings()
        if (isDeepStrictEqual(settings, each.settings)) continue
        const { trusted: before = '' } = each.settings
        this.#renew(each, settings)
        this.#ends.set(each.name, certificateEnds(each.name, settings))
        this.#logDistrust(each, before)
        this.#options.logger.info({ listener: each.name }, 'TLS stores reloaded')
      } catch (error) {
        if (!isInvalid(error)) throw error
        const fields = { listener: each.name, problem: error.message }
        this.#options.logger.warn(fields, 'new TLS stores are invalid; the old ones stay in use')
      }
    }
    this.#logEnds()
  }

  /** Names each certificate that ends soon or has ended, once a day. */
  #logEnds(): void {
    const { clock, logger } = this.#options
    const nowMs = clock.now()
    for (const [text, atMs] of this.#loggedAtMs) {
      if (nowMs - atMs >= DAY_MS) this.#loggedAtMs.delete(text)
    }
    for (const end of this.certificates.filter(({ endMs }) => endMs - nowMs < WARNING_MS)) {
      const text = expiryText(end, nowMs)
      if (this.#loggedAtMs.has(text)) continue
      this.#loggedAtMs.set(text, nowMs)
      logger[end.isOwn && end.endMs < nowMs ? 'error' : 'warn']({}, text)
    }
  }

  #logDistrust(
    { name, settings: { clientAuth, trusted = '' } }: TlsListener,
    before: string,
  ): void {
    if (clientAuth === 'none') return
    const kept = new Set(readPem(trusted, null).certificates)
    if (readPem(before, null).certificates.every((each) => kept.has(each))) return
    this.#options.logger.warn(
      { listener: name, advice: 'delete their ACLs, or restart this node' },
      'a certificate has left the trust store, but clients that are connected with it stay',
    )
  }

  /** Gives a listener new TLS settings. Throws `TlsError` if they cannot be used. */
  #renew(each: TlsListener, settings: TlsServerSettings): void {
    if (each.refused && isDeepStrictEqual(settings, each.refused.settings)) throw each.refused.error
    const isNew = settings.identity.certificateChain !== each.settings.identity.certificateChain
    if (isNew && isExpired(settings.identity, this.#options.clock.now())) {
      throw new TlsError('EXPIRED', 'the certificate has expired')
    }
    try {
      each.listener.renewTls(settings)
      each.settings = settings
    } catch (error) {
      if (error instanceof TlsError) each.refused = { settings, error }
      throw error
    }
  }
}

function isInvalid(error: unknown): error is Error {
  return error instanceof ConfigError || error instanceof TlsError
}
