import type { PeerLocation, SocketAddresses } from '../../env/env.ts'
import type { ListenerOptions } from './server-options.ts'

export interface Address {
  readonly host: string
  readonly port: number
}

/**
 * Returns the address under which a client can reach this broker.
 *
 * `advertised.listeners` takes precedence, then the host name the listener is bound to. Otherwise
 * the client gets the address that it has just connected to. A client that comes from the default
 * gateway is an exception: inside a container that is the host, which came through a published port
 * and reaches the broker as localhost. If the port is published under a different number,
 * `published` says so, and applies to all clients outside the container's networks.
 */
export function advertisedAddress(
  listener: ListenerOptions,
  listenerPort: number,
  ends: Omit<SocketAddresses, 'remotePort'>,
  remoteIs: PeerLocation | undefined,
): Address {
  const { advertised, published } = listener
  if (advertised !== undefined) {
    return { host: advertised.host, port: advertised.port || listenerPort }
  }
  if (isName(listener.host)) return { host: listener.host, port: listenerPort }
  const isInside = remoteIs === 'neighbour' || ends.remoteAddress === ends.localAddress
  if (published !== undefined && !isInside) return published
  if (remoteIs === 'gateway') return { host: 'localhost', port: listenerPort }
  // A connection in memory, from a service of this node, has no local port.
  return { host: ends.localAddress, port: ends.localPort || listenerPort }
}

/**
 * Reports whether the host is a name: not an IP address, a wildcard, or `localhost`, which a client
 * may resolve to ::1 although the listener is on 127.0.0.1.
 */
function isName(host: string): boolean {
  return host !== '' && host !== 'localhost' && !host.includes(':') && !/^[\d.]+$/.test(host)
}
