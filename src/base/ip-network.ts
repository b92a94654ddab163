import { canonicalAddress } from './ip-address.ts'

/** A range of IP addresses, as IPv6 numbers. IPv4 addresses are mapped into ::ffff:0:0/96. */
export interface IpNetwork {
  readonly first: bigint
  readonly last: bigint
}

const IPV4_MAPPED = 0xffffn << 32n

/** Returns the 128 bits of an address, or undefined if the text is not one. */
export function addressBits(text: string): bigint | undefined {
  const address = canonicalAddress(text)
  if (address === undefined) return undefined
  if (!address.includes(':')) {
    return IPV4_MAPPED | address.split('.').reduce((bits, part) => (bits << 8n) | BigInt(part), 0n)
  }
  const [head = [], tail = []] = address.split('::').map((part) => part.match(/\w+/g) ?? [])
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill('0'), ...tail]
  return groups.reduce((bits, group) => (bits << 16n) | BigInt(`0x${group}`), 0n)
}

/** Returns the IPv4 address in the lowest 32 bits. */
export function lowestIpv4(bits: bigint): bigint {
  return IPV4_MAPPED | (bits & 0xffff_ffffn)
}

/** Parses `10.0.0.0/8`, `fc00::/7` or a single address. Returns undefined for other texts. */
export function parseNetwork(text: string): IpNetwork | undefined {
  const [, address = '', prefix] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? []
  const bits = addressBits(address)
  const width = address.includes(':') ? 128 : 32
  const free = width - Number(prefix ?? width)
  if (bits === undefined || free < 0) return undefined
  const mask = (1n << BigInt(free)) - 1n
  return { first: bits & ~mask, last: bits | mask }
}

export function contains({ first, last }: IpNetwork, bits: bigint): boolean {
  return first <= bits && bits <= last
}
