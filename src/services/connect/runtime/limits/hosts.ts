import { withoutBrackets } from '../../../../base/host-port.ts'
import { addressBits, contains, type IpNetwork, parseNetwork } from '../../../../base/ip-network.ts'
import { isLocalhost } from '../../../../base/loopback.ts'
import { Targets } from '../../../../security/targets.ts'
import { LIMIT_KEYS } from './keys.ts'

const LOOPBACK = ['127.0.0.1', '::1']

const PUBLIC = new Targets([])
const OWN_MACHINE = new Targets(['loopback'])
const ANY_HOST = new Targets(['loopback', 'private'])

/** Decides where connectors may connect. It resolves and dials nothing. */
export class AllowedHosts {
  readonly #allowed: readonly string[]
  readonly #networks: readonly IpNetwork[]

  /** Takes networks, names of hosts, and the words `public`, `private` and `loopback`. */
  constructor(allowed: readonly string[]) {
    this.#allowed = allowed.map(plain)
    this.#networks = allowed.flatMap((each) => parseNetwork(each) ?? [])
  }

  /** Returns why an address must not be dialled, as words that follow the host in a message. */
  readonly refuseAddress = (host: string, address: string): string | undefined => {
    const bits = addressBits(address)
    if (bits === undefined || ANY_HOST.refuseAddress(address) !== undefined) {
      return 'is a link-local, metadata or other special address, where connectors never connect'
    }
    const kind = kindOf(address)
    const isAllowed =
      this.#allowed.includes(kind) ||
      this.#networks.some((network) => contains(network, bits)) ||
      this.#allowed.some((pattern) => isNamed(pattern, plain(host)))
    return isAllowed ? undefined : `is a ${kind} address, which ${LIMIT_KEYS.hosts} does not allow`
  }

  /** Checks an IP address or `localhost` early. Other names are checked at each connection. */
  refuseHost(host: string): string | undefined {
    const name = withoutBrackets(plain(host))
    const ofLiteral = addressBits(name) === undefined ? [] : [name]
    const refusals = (isLocalhost(name) ? LOOPBACK : ofLiteral).map((address) =>
      this.refuseAddress(name, address),
    )
    return refusals.includes(undefined) ? undefined : refusals[0]
  }
}

function kindOf(address: string): 'public' | 'loopback' | 'private' {
  if (PUBLIC.refuseAddress(address) === undefined) return 'public'
  return OWN_MACHINE.refuseAddress(address) === undefined ? 'loopback' : 'private'
}

function isNamed(pattern: string, host: string): boolean {
  if (/^(public|private|loopback)$/.test(pattern) || addressBits(host) !== undefined) return false
  return pattern.startsWith('*.') ? host.endsWith(pattern.slice(1)) : host === pattern
}

function plain(host: string): string {
  return host.toLowerCase().replace(/\.$/, '')
}
