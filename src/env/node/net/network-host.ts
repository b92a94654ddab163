import { readFileSync } from 'node:fs'
import { hostname } from 'node:os'
import type { PeerLocation } from '../../env.ts'

/** The name by which other machines are most likely to reach this one. */
export { hostname }

/**
 * Locates another machine by the routing table of Linux. `gateway` is the default gateway, which
 * inside a container is the host, and thus also the address of clients that come through a
 * published port. Undefined on other systems.
 */
export function peerLocationOf(address: string): PeerLocation | undefined {
  const table = readIfPresent('/proc/net/route')
  return table === undefined ? undefined : peerLocationIn(table, address)
}

/**
 * Returns the limit on open files and sockets of this process, or undefined if the system does not
 * provide it.
 */
export function openFileLimit(): number | undefined {
  const limits = readIfPresent('/proc/self/limits')
  return limits === undefined ? undefined : openFileLimitOf(limits)
}

/**
 * Locates an address in the text of /proc/net/route. Its lines have interface, destination,
 * gateway, …, mask. Numbers are hexadecimal, in the byte order of the machine.
 */
export function peerLocationIn(routeTable: string, address: string): PeerLocation {
  let result: PeerLocation = 'beyond'
  for (const line of routeTable.split('\n').slice(1)) {
    const [, destination = '', gateway = '', , , , , mask = ''] = line.split('\t')
    if (destination === '00000000' && ipv4Of(gateway).join('.') === address) return 'gateway'
    if (gateway === '00000000' && isWithin(address, ipv4Of(destination), ipv4Of(mask))) {
      result = 'neighbour'
    }
  }
  return result
}

function ipv4Of(hexadecimal: string): readonly number[] {
  const bytes = [...Buffer.from(hexadecimal, 'hex')]
  return littleEndian ? bytes.reverse() : bytes
}

function isWithin(address: string, network: readonly number[], mask: readonly number[]): boolean {
  const bytes = address.split('.').map(Number)
  return bytes.length === 4 && bytes.every((byte, at) => (byte & (mask[at] ?? 0)) === network[at])
}

export function openFileLimitOf(limits: string): number | undefined {
  const soft = /^Max open files\s+(\d+)/m.exec(limits)?.[1]
  return soft === undefined ? undefined : Number(soft)
}

const littleEndian = new Uint8Array(new Uint16Array([1]).buffer)[0] === 1

export function readIfPresent(path: string): string | undefined {
  try {
    return readFileSync(path, 'latin1')
  } catch (error) {
    // The system is not Linux, or /proc is not accessible.
    if (error instanceof Error && 'code' in error) return undefined
    throw error
  }
}
