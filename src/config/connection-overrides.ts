import { canonicalAddress } from '../base/ip-address.ts'
import { splitList } from './value.ts'

/** Returns the connection limit by address. `refuseConnectionOverrides` must accept the text. */
export function connectionOverrides(text: string): ReadonlyMap<string, number> {
  const overrides = new Map<string, number>()
  for (const { address, count } of pairsOf(text)) {
    if (address !== undefined) overrides.set(address, count)
  }
  return overrides
}

/**
 * Returns why the text is invalid, or undefined. Kafka also accepts host names, which it resolves
 * once at the start; addresses avoid that.
 */
export function refuseConnectionOverrides(text: string): string | undefined {
  const isGood = pairsOf(text).every(
    ({ address, count }) => address !== undefined && Number.isInteger(count) && count >= 0,
  )
  return isGood ? undefined : 'is not of the form ADDRESS:COUNT,ADDRESS:COUNT'
}

function pairsOf(text: string): { address: string | undefined; count: number }[] {
  return splitList(text).map((pair) => {
    const colon = pair.lastIndexOf(':')
    const host = pair.slice(0, colon).replace(/^\[(.*)\]$/, '$1')
    const address = canonicalAddress(host === 'localhost' ? '127.0.0.1' : host)
    return { address, count: Number(pair.slice(colon + 1) || NaN) }
  })
}
