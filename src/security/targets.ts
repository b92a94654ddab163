import {
  addressBits,
  contains,
  type IpNetwork,
  lowestIpv4,
  parseNetwork,
} from '../base/ip-network.ts'
import { isLocalhost, isLoopback } from '../base/loopback.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { servedListeners } from '../config/node-roles.ts'

const KEY = 'ottla.webhooks.allowed.networks'

function networks(...texts: readonly string[]): IpNetwork[] {
  return texts.flatMap((text) => parseNetwork(text) ?? [])
}

const LOOPBACK = networks('127.0.0.0/8', '::1')

/** The private networks, and the ranges that are reserved for carriers, tests and documents. */
const PRIVATE = networks(
  ...['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10', '198.18.0.0/15'],
  ...['192.0.2.0/24', '198.51.100.0/24', '203.0.113.0/24', '240.0.0.0/4'],
  ...['fc00::/7', 'fec0::/10', '2001:db8::/32', '3fff::/20'],
)

/**
 * The link-local networks, and the other metadata addresses of AWS, Google, Alibaba, Azure and
 * Oracle.
 */
const METADATA = networks(
  ...['169.254.0.0/16', 'fe80::/10', 'fd00:ec2::/32', 'fd20:ce::254', '100.100.100.200'],
  ...['168.63.129.16', '192.0.0.0/24', 'fd00:c1::a9fe:a9fe'],
)

/** Addresses that name no single host: unspecified, multicast, broadcast, and Teredo tunnels. */
const NO_HOST = networks('0.0.0.0/8', '224.0.0.0/4', '255.255.255.255', '2001::/32')

/** All of IPv4, and the global unicast range of IPv6. */
const PUBLIC = networks('0.0.0.0/0', '2000::/3')

const NAT64 = networks('64:ff9b::/96', '64:ff9b:1::/96')
const SIX_TO_FOUR = networks('2002::/16')

/** Decides to which addresses webhooks may go. It resolves and dials nothing. */
export class Targets {
  readonly #allowed: readonly IpNetwork[]

  /** `allowed` lists networks, and the words `loopback` and `private`. */
  constructor(allowed: readonly string[]) {
    this.#allowed = allowed.flatMap((each) =>
      each === 'loopback' ? LOOPBACK : each === 'private' ? PRIVATE : networks(each),
    )
  }

  static of(config: BrokerConfig): Targets {
    // If all listeners are on loopback, every user is on this machine and can reach these anyway.
    const isLocal = servedListeners(config).ofClients.every(({ host }) => isLoopback(host))
    return new Targets([...config.get(KEY), ...(isLocal ? ['loopback', 'private'] : [])])
  }

  /** Returns why an IP address must not be dialled, in words that follow the name of its host. */
  readonly refuseAddress = (address: string): string | undefined => {
    const bits = reachedBy(address)
    if (bits === undefined) return 'has no usable address'
    const isIn = (list: readonly IpNetwork[]) => list.some((network) => contains(network, bits))
    if (isIn(METADATA)) return 'is a link-local or metadata address, where webhooks never go'
    const kind = isIn(LOOPBACK) ? 'loopback' : isIn(PRIVATE) ? 'private' : undefined
    if (isIn(NO_HOST) || (kind === undefined && !isIn(PUBLIC)))
      return 'is not the address of a host'
    if (kind === undefined || isIn(this.#allowed)) return undefined
    return `is a ${kind} address, which ${KEY} does not allow`
  }

  /** Refuses a URL with a forbidden IP address or localhost. Other names are checked later. */
  refuseUrl(url: string): string | undefined {
    const host = new URL(url).hostname.replace(/^\[|\]$/g, '')
    if (isLocalhost(host)) {
      const refusal = this.refuseAddress('::1') && this.refuseAddress('127.0.0.1')
      return refusal && `${host} ${refusal}`
    }
    const refusal = addressBits(host) === undefined ? undefined : this.refuseAddress(host)
    return refusal && `${host} ${refusal}`
  }
}

/** Returns the IPv4 address for those forms of IPv6 that lead to one. */
function reachedBy(address: string): bigint | undefined {
  const bits = addressBits(address)
  if (bits === undefined) return undefined
  if (NAT64.some((network) => contains(network, bits))) return lowestIpv4(bits)
  return SIX_TO_FOUR.some((network) => contains(network, bits)) ? lowestIpv4(bits >> 80n) : bits
}
