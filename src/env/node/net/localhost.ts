// `localhost` has two addresses, and clients try either. So a port on one of them gets a second
// server on the other.
import type { AddressInfo, Server, Socket } from 'node:net'
import { hostPort } from '../../../base/host-port.ts'
import type { Logger } from '../../env.ts'
import { warn } from '../terminal/warning.ts'
import { addressOfOther } from './port-probe.ts'

const IPV4 = '127.0.0.1'
const IPV6 = '::1'
/** The errors of a machine that lacks an address, or IPv6 as a whole. */
const NO_SUCH_ADDRESS = /^(EADDRNOTAVAIL|EAFNOSUPPORT|EPROTONOSUPPORT)$/
/** How many free ports are tried to find one that is free on both addresses. */
const ATTEMPTS = 8
/** Stands for the error code where the system lets two programs have one port. */
const OVERLAP = 'OVERLAP'

interface OwnServer {
  readonly server: Server
  readonly isSecond: boolean
}

/** The servers of this process on the addresses of `localhost`, by address and port. */
const ownServers = new Map<string | undefined, Map<number | undefined, OwnServer>>([
  [IPV4, new Map()],
  [IPV6, new Map()],
])

export interface Place {
  /** The address or name to listen on, or an empty string for all interfaces. */
  readonly host: string
  readonly port: number
  readonly backlog?: number | undefined
}

/** An address whose clients may miss a port, and the system's error code. */
export interface MissedAddress {
  readonly address: string
  readonly code: string
}

export function hasSecondAddress(host: string): boolean {
  return host === IPV4 || host === '0.0.0.0' || host.toLowerCase() === 'localhost'
}

/**
 * Makes `first` listen, and `second` on the other address of `localhost` if the host has one.
 * Rejects with the system's error for `first`. The result is a failure of `second`, or the address
 * at which another program has the same port.
 */
export async function listenOnBoth(
  first: Server,
  second: Server | undefined,
  place: Place,
): Promise<MissedAddress | undefined> {
  // A listener that names an address takes it over from one that has it only as its second.
  const holder = ownServers.get(place.host)?.get(place.port)
  if (holder?.isSecond) holder.server.close()
  // Linux refuses to bind a port that another program has on an overlapping address.
  const mayOverlap = process.platform !== 'linux' && place.port !== 0
  const other = mayOverlap ? await addressOfOther(place.host, place.port) : undefined
  const missed = await bindBoth(first, second, place)
  return other === undefined ? missed : { address: hostPort(other, place.port), code: OVERLAP }
}

async function bindBoth(
  first: Server,
  second: Server | undefined,
  place: Place,
): Promise<MissedAddress | undefined> {
  for (let attempt = 1; ; attempt++) {
    const { address, port } = await listen(first, place, false)
    if (second === undefined || !hasSecondAddress(place.host)) return undefined
    const host = address === IPV6 ? IPV4 : IPV6
    if (ownServers.get(host)?.get(port)?.server.listening) return undefined
    const code = await listen(second, { ...place, host, port }, true).then(
      () => undefined,
      (error: NodeJS.ErrnoException) => error.code ?? error.message,
    )
    if (code === undefined || NO_SUCH_ADDRESS.test(code)) return undefined
    if (place.port !== 0 || attempt === ATTEMPTS) return { address: hostPort(host, port), code }
    first.close()
  }
}

function listen(server: Server, { host, port, backlog }: Place, isSecond: boolean) {
  return new Promise<AddressInfo>((resolve, reject) => {
    server.once('error', reject)
    server.listen({ host: host || undefined, port, backlog }, () => {
      server.off('error', reject)
      // The address of a server on a TCP port always has this type.
      const bound = server.address() as AddressInfo
      const byPort = ownServers.get(bound.address)?.set(bound.port, { server, isSecond })
      server.once('close', () => {
        const isStillIts = server.listening && bound.port === (server.address() as AddressInfo).port
        if (!isStillIts && byPort?.get(bound.port)?.server === server) byPort.delete(bound.port)
      })
      resolve(bound)
    })
  })
}

/**
 * Warns that clients of `localhost` may miss this port. They may reach another broker unnoticed, so
 * a log that hides warnings is replaced by a warning of the process.
 */
export function warnOfMissed({ address, code }: MissedAddress, logger: Logger | undefined): void {
  const message = warningOf(address, code)
  if (logger?.isLevelEnabled('warn')) logger.warn({ address }, message)
  else warn(message)
}

function warningOf(address: string, code: string): string {
  switch (code) {
    case 'EADDRINUSE':
      return `another program listens on ${address}: clients of localhost may reach it instead`
    case OVERLAP:
      return `another program listens on ${address} too, perhaps in Docker: the port is in use twice, and clients may reach the wrong one`
    default:
      return `cannot listen on ${address} (${code}): clients of localhost may be refused`
  }
}

/**
 * Returns the address of a socket's peer as ACLs, quotas and limits know it. A client of a second
 * server counts as a client of the first, so a rule for its address holds on both.
 */
export function remoteAddressOf(socket: Socket): string {
  const { remoteAddress } = socket
  if (remoteAddress !== socket.localAddress || !isOfSecond(socket)) return printed(remoteAddress)
  return remoteAddress === IPV6 ? IPV4 : IPV6
}

/** Returns the address that a client has reached, and 127.0.0.1 for a client of a second server. */
export function localAddressOf(socket: Socket): string {
  return isOfSecond(socket) ? IPV4 : printed(socket.localAddress)
}

function isOfSecond({ localAddress, localPort }: Socket): boolean {
  return ownServers.get(localAddress)?.get(localPort)?.isSecond === true
}

/**
 * Removes the prefix ::ffff: of IPv4 addresses, which listeners on `::` report. Users and ACLs have
 * them without it.
 */
function printed(address = ''): string {
  return address.startsWith('::ffff:') && address.includes('.') ? address.slice(7) : address
}
