import dns, { type LookupAddress } from 'node:dns'
import { isIP, type LookupFunction } from 'node:net'
import { keepNewest } from '../../../base/keep-newest.ts'
import { NetworkError } from '../../env.ts'

type Resolve = (host: string) => Promise<readonly LookupAddress[]>

/** If a lookup takes longer than this, the host's previous addresses are used. */
const TIMEOUT_MS = 500
const MAX_KNOWN_HOSTS = 1_000

/**
 * Resolves host names. The system's resolver blocks a thread while a name server does not respond,
 * for 20 seconds and more if the name is that of a removed container, and Node has two threads for
 * it. Therefore each name occupies at most one thread, however often it is requested, and names
 * resolved before still resolve while all threads are blocked.
 */
export class HostNames {
  readonly #resolve: Resolve
  readonly #timeoutMs: number
  readonly #underWay = new Map<string, Promise<readonly LookupAddress[]>>()
  readonly #known = new Map<string, readonly LookupAddress[]>()

  constructor(resolve: Resolve = systemResolver, timeoutMs = TIMEOUT_MS) {
    this.#resolve = resolve
    this.#timeoutMs = timeoutMs
  }

  /** The `lookup` option of `net.connect`. */
  readonly lookup: LookupFunction = (host, { all }, callback) => {
    this.addressesOf(host).then(
      (addresses) => {
        const [first] = addresses
        if (all === true) callback(null, [...addresses])
        else callback(null, first?.address ?? '', first?.family)
      },
      (error: NodeJS.ErrnoException) => callback(error, ''),
    )
  }

  /**
   * Returns a `lookup` that gives those addresses of the host that are not refused, so a name
   * cannot change its address after the check. Rejects with `NetworkError` if there are none.
   */
  async allowedLookup(
    host: string,
    refuse: (address: string) => string | undefined,
  ): Promise<LookupFunction> {
    const family = isIP(host)
    const finding = family === 0 ? this.addressesOf(host) : [{ address: host, family }]
    const addresses = await Promise.resolve(finding).catch((error: NodeJS.ErrnoException) => {
      const { code, message } = error
      throw new NetworkError(code ?? 'ENOTFOUND', `cannot resolve ${host}: ${code ?? message}`)
    })
    const allowed = addresses.filter(({ address }) => refuse(address) === undefined)
    if (allowed.length > 0) return new HostNames(async () => allowed).lookup
    throw new NetworkError('EACCES', `${host} ${refuse(addresses[0]?.address ?? '')}`)
  }

  /** Resolves a host name. Rejects with the error of the resolver. */
  addressesOf(host: string): Promise<readonly LookupAddress[]> {
    const response = this.#underWay.get(host) ?? this.#send(host)
    const known = this.#known.get(host)
    if (known === undefined) return response
    return new Promise((resolve, reject) => {
      const timer = setTimeout(resolve, this.#timeoutMs, known)
      response.then(resolve, reject).finally(() => clearTimeout(timer))
    })
  }

  #send(host: string): Promise<readonly LookupAddress[]> {
    const response = this.#resolve(host)
      .then((addresses) => {
        this.#remember(host, addresses)
        return addresses
      })
      .finally(() => this.#underWay.delete(host))
    this.#underWay.set(host, response)
    return response
  }

  #remember(host: string, addresses: readonly LookupAddress[]): void {
    this.#known.delete(host)
    this.#known.set(host, addresses)
    keepNewest(this.#known, MAX_KNOWN_HOSTS)
  }
}

function systemResolver(host: string): Promise<readonly LookupAddress[]> {
  return dns.promises.lookup(host, { all: true })
}
