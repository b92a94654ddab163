import net from 'node:net'
import timers from 'node:timers'

/** Only a firewall that drops packets makes a connection within the machine take this long. */
const TIMEOUT_MS = 250
const { clearTimeout, setImmediate, setTimeout } = timers
const LOOPBACK_OF: ReadonlyMap<string, string> = new Map([
  ['', '127.0.0.1'],
  ['0.0.0.0', '127.0.0.1'],
  ['localhost', '127.0.0.1'],
  ['::', '::1'],
])

/**
 * Returns the address at which a program answers on a port that is about to be opened. macOS and
 * Windows let one program bind 127.0.0.1:9092 while another has 0.0.0.0:9092, and the reverse.
 */
export async function addressOfOther(host: string, port: number): Promise<string | undefined> {
  const address = LOOPBACK_OF.get(host.toLowerCase()) ?? (await resolved(host))
  if (address === undefined) return undefined
  return new Promise((resolve) => {
    // With `localAddress`, an address of another machine fails before anything is sent.
    const socket = net.connect({ host: address, port, localAddress: address })
    let isAnswered = false
    // After a blocked event loop, the answer is seen later than the timer, but before an immediate.
    const limit = setTimeout(() => setImmediate(() => socket.destroy()), TIMEOUT_MS)
    socket.on('connect', () => {
      // A socket that happens to get this very port connects to itself.
      isAnswered = socket.localPort !== port
      socket.destroy()
    })
    socket.on('error', () => undefined)
    socket.on('close', () => {
      clearTimeout(limit)
      resolve(isAnswered ? address : undefined)
    })
  })
}

/** Returns undefined for a name that does not resolve, which opening the port then reports. */
async function resolved(host: string): Promise<string | undefined> {
  if (net.isIP(host) !== 0) return host
  const { lookup } = process.getBuiltinModule('node:dns')
  return new Promise((resolve) => lookup(host, (_error, address) => resolve(address)))
}
