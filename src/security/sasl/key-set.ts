import { createPublicKey, type webcrypto } from 'node:crypto'
import { Backoff } from '../../base/backoff.ts'
import { errorText } from '../../base/error-text.ts'
import { JsonLimitError, parseJson } from '../../base/json/json.ts'
import { loggable } from '../../base/loggable.ts'
import { download } from '../../env/download.ts'
import type { Clock, Http, Logger, Timer } from '../../env/env.ts'
import { within } from '../../env/pause.ts'
import type { ReadFile } from '../listener-tls.ts'

/** A JSON Web Key Set (RFC 7517). Has only the keys that can verify tokens. */
export interface PublishedKeys {
  readonly keys: readonly object[]
}

/** The keys are unavailable. The message is worded to follow the URL of the set. */
export class KeySetError extends Error {
  override readonly name = 'KeySetError'
}

export interface KeySetOptions {
  readonly clock: Clock
  readonly logger: Logger
  /** A file:, http: or https: URL. */
  readonly url: string
  readonly readFile: ReadFile
  readonly http: Pick<Http, 'client'>
  readonly refreshMs: number
  readonly retryBackoffMs: number
  readonly retryBackoffMaxMs: number
}

const MAX_KEY_SET_BYTES = 1024 * 1024
const MAX_KEY_SET_VALUES = 20_000
const MAX_KEYS_LOGGED = 10
/** A start and a login wait this long for keys. The request for them may take longer. */
const LOAD_WAIT_MS = 5_000
const GET_TIMEOUT_MS = 20_000
/**
 * Minimum age before an unknown key id triggers a refresh, since tokens may name keys that do not
 * exist.
 */
const MIN_AGE_MS = 10_000
/** How long a login waits for newer keys while it could use the old ones. */
const REFRESH_WAIT_MS = 1_000
const MIN_PRELOAD_PAUSE_MS = 100

/**
 * The public keys that verify tokens, reloaded on demand when they are older than `refreshMs`. If
 * that fails, the previous keys stay valid, and the delay before the next attempt grows.
 */
export class KeySet {
  readonly #options: KeySetOptions
  readonly #url: URL
  #keys: PublishedKeys | undefined
  /** The JSON of all keys, usable or not. */
  #published: string | undefined
  #loadedAtMs = Number.NEGATIVE_INFINITY
  #failures = 0
  #notBeforeMs = Number.NEGATIVE_INFINITY
  #loading: Promise<void> | undefined
  /** Why the last attempt has failed, if it has. */
  #failure: string | undefined
  /** Undefined before `preload`, and false for good after `stop`. */
  #isPreloading: boolean | undefined
  #timer: Timer | undefined

  /** Reads the keys at once if they are in a file. Throws `KeySetError`. */
  constructor(options: KeySetOptions) {
    this.#options = options
    this.#url = usableUrl(options)
    if (this.#url.protocol === 'file:') this.#take(options.readFile(filePath(this.#url)))
    if (this.#keys !== undefined) this.#loadedAtMs = options.clock.monotonicMs()
  }

  /** Why `preload` has found no usable key so far. Undefined for good once it has. */
  get problem(): string | undefined {
    if (!this.#isPreloading || this.#keys?.keys.length) return undefined
    return (
      this.#failure ??
      (this.#keys ? 'the key set has no usable key' : 'its server has not answered yet')
    )
  }

  /**
   * Loads the keys before a token needs them, and resolves after the first attempt, or 5 s. It goes on
   * trying until it has a key. None of this delays the attempts that tokens cause.
   */
  preload(): Promise<void> {
    const { clock, retryBackoffMs, retryBackoffMaxMs } = this.#options
    const backoff = new Backoff({
      firstMs: Math.max(MIN_PRELOAD_PAUSE_MS, retryBackoffMs),
      longestMs: Math.max(MIN_PRELOAD_PAUSE_MS, retryBackoffMaxMs),
    })
    const attempt = async () => {
      if (this.problem !== undefined) await this.#load()
      if (this.problem === undefined) this.stop()
      else this.#timer = clock.after(backoff.next(), () => void attempt())
    }
    this.#isPreloading ??= true
    return within(clock, LOAD_WAIT_MS, attempt(), () => {})
  }

  stop(): void {
    this.#isPreloading = false
    this.#timer?.cancel()
  }

  /** Returns the current keys. Rejects with `KeySetError` if none have ever been loaded. */
  async current(): Promise<PublishedKeys> {
    const { clock, refreshMs } = this.#options
    if (clock.monotonicMs() - this.#loadedAtMs >= refreshMs) {
      const refreshing = this.#refresh()
      await within(clock, this.#keys ? REFRESH_WAIT_MS : LOAD_WAIT_MS, refreshing, () => {})
    }
    if (this.#keys === undefined) throw new KeySetError('cannot be read at the moment')
    return this.#keys
  }

  /** Returns newer keys for a token whose key is not in `known`, or undefined if there are none. */
  async newerThan(known: PublishedKeys): Promise<PublishedKeys | undefined> {
    const { clock } = this.#options
    if (this.#keys === known && clock.monotonicMs() - this.#loadedAtMs >= MIN_AGE_MS)
      await within(clock, LOAD_WAIT_MS, this.#refresh(), () => {})
    return this.#keys === known ? undefined : this.#keys
  }

  #refresh(): Promise<void> {
    if (this.#loading !== undefined) return this.#loading
    const { clock, retryBackoffMs, retryBackoffMaxMs } = this.#options
    if (clock.monotonicMs() < this.#notBeforeMs) return Promise.resolve()
    this.#loading = this.#load().then((isLoaded) => {
      const waitMs = Math.min(retryBackoffMaxMs, retryBackoffMs * 2 ** this.#failures)
      if (isLoaded) this.#loadedAtMs = clock.monotonicMs()
      else this.#notBeforeMs = clock.monotonicMs() + waitMs
      this.#failures = isLoaded ? 0 : this.#failures + 1
      this.#loading = undefined
    })
    return this.#loading
  }

  /** Resolves to true if the keys have been read. Never rejects. */
  async #load(): Promise<boolean> {
    const { logger } = this.#options
    const fields = { url: printable(this.#url) }
    try {
      this.#take(await this.#read())
      if (this.#failure !== undefined)
        logger.info(fields, 'the keys for verifying tokens are available again')
      this.#failure = undefined
    } catch (error) {
      const reason = errorText(error)
      if (this.#failure === undefined) {
        logger.warn({ ...fields, reason }, 'the keys for verifying tokens cannot be read')
      }
      this.#failure = reason
    }
    return this.#failure === undefined
  }

  async #read(): Promise<Buffer> {
    const { readFile, http } = this.#options
    if (this.#url.protocol === 'file:') return readFile(filePath(this.#url))
    return download(http, this.#url, { timeoutMs: GET_TIMEOUT_MS, maxBytes: MAX_KEY_SET_BYTES })
  }

  /**
   * Keeps the same object if the keys have not changed, so that values derived from it stay valid.
   */
  #take(content: Buffer): void {
    const { keys } = parseKeySet(content)
    const published = JSON.stringify(keys)
    if (published !== this.#published) this.#keys = { keys: this.#usable(keys) }
    this.#published = published
  }

  /** Returns the usable keys, and logs the rest. A bad key must not spoil a set (RFC 7517, 5). */
  #usable(keys: readonly object[]): object[] {
    const checked = keys.map((key) => ({ key, reason: whyUnusable(key) }))
    const unusable = checked.filter(({ reason }) => reason !== undefined)
    for (const { key, reason } of unusable.slice(0, MAX_KEYS_LOGGED)) {
      const kid = 'kid' in key && typeof key.kid === 'string' ? loggable(key.kid) : null
      const fields = { url: printable(this.#url), kid, reason }
      this.#options.logger.warn(fields, 'a key for verifying tokens is ignored')
    }
    return checked.filter(({ reason }) => reason === undefined).map(({ key }) => key)
  }
}

function usableUrl({ url }: KeySetOptions): URL {
  if (!URL.canParse(url)) throw new KeySetError('is not a URL')
  const parsed = new URL(url)
  const isHttp = parsed.protocol === 'http:' || parsed.protocol === 'https:'
  if (!isHttp && parsed.protocol !== 'file:') throw new KeySetError('must be file, http or https')
  return parsed
}

/** Returns the URL without a password it may contain. */
function printable({ origin, pathname, protocol }: URL): string {
  return protocol === 'file:' ? `file://${pathname}` : `${origin}${pathname}`
}

function filePath({ pathname }: URL): string {
  return decodeURIComponent(pathname)
}

function parseKeySet(content: Buffer): PublishedKeys {
  if (content.length > MAX_KEY_SET_BYTES)
    throw new KeySetError(`has more than ${MAX_KEY_SET_BYTES} bytes`)
  let parsed: unknown
  try {
    parsed = parseJson(content.toString('utf8').replace(/^\ufeff/, ''), MAX_KEY_SET_VALUES)
  } catch (error) {
    throw new KeySetError(error instanceof JsonLimitError ? error.message : 'does not contain JSON')
  }
  const keys = typeof parsed === 'object' && parsed !== null && 'keys' in parsed && parsed.keys
  if (!Array.isArray(keys) || !keys.every((key) => typeof key === 'object' && key !== null)) {
    throw new KeySetError('does not contain a JSON Web Key Set')
  }
  return { keys }
}

/** RFC 7518 requires this key size in its sections 3.3 and 3.5. */
const MIN_RSA_BITS = 2048

/** Returns why a JSON Web Key cannot verify tokens, or undefined if nothing speaks against it. */
function whyUnusable(jwk: object): string | undefined {
  try {
    const key = createPublicKey({ key: jwk as webcrypto.JsonWebKey, format: 'jwk' })
    const bits = key.asymmetricKeyDetails?.modulusLength
    if (bits === undefined || bits >= MIN_RSA_BITS) return undefined
    return `an RSA key needs at least ${MIN_RSA_BITS} bits, not ${bits}`
  } catch (error) {
    return errorText(error)
  }
}
