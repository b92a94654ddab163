import net from 'node:net'
import { HostNames } from './host-names.ts'

const names = new HostNames()

/**
 * Returns a socket for a database's driver, which calls `connect(port, host)` itself. It dials only
 * addresses of `host` that are not refused. Rejects with `NetworkError` if there are none.
 */
export async function driverSocket(
  host: string,
  refuseAddress: (address: string) => string | undefined,
): Promise<net.Socket> {
  const lookup = await names.allowedLookup(host, refuseAddress)
  const socket = new net.Socket()
  const connect = socket.connect.bind(socket)
  return Object.assign(socket, { connect: (port: number) => connect({ host, port, lookup }) })
}
