import { addressBits, contains, parseNetwork } from './ip-network.ts'

const LOOPBACK = ['127.0.0.0/8', '::1/128'].flatMap((each) => parseNetwork(each) ?? [])

export function isLocalhost(host: string): boolean {
  return /(^|\.)localhost\.?$/i.test(host)
}

/** Reports whether an address or a name is a loopback one, without a DNS lookup. */
export function isLoopback(host: string): boolean {
  const bits = addressBits(host)
  return bits === undefined ? isLocalhost(host) : LOOPBACK.some((each) => contains(each, bits))
}
