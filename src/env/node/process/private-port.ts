import { randomBytes, timingSafeEqual } from 'node:crypto'
import net from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { NetworkError, type Socket } from '../../env.ts'
import { LOCAL_ADDRESSES } from '../../memory/socket-pair.ts'
import { isTooLong } from '../disk/directory-lock.ts'
import { detachHandle, NodeSocket } from '../net/network-socket.ts'

const SECRET_BYTES = 32
/** Any local program can connect, so these limit the connections that have not sent the secret. */
const SECRET_TIMEOUT_MS = 15_000
const MAX_WAITING = 1_024

export interface PrivateAddress {
  readonly path: string
  readonly secret: Buffer
}

export interface PrivatePort {
  readonly address: PrivateAddress
  /** Stops listening. Sockets that were accepted stay open. */
  close(): void
}

/**
 * Listens on a socket of this machine, for processes that are given its address. A connection must
 * begin with the secret, and a label of `labelBytes`. To `accept`, it looks like one over loopback.
 */
export function openPrivatePort(
  accept: (socket: Socket, label: Buffer) => void,
  labelBytes = 0,
): Promise<PrivatePort> {
  const address = { path: newPath(), secret: randomBytes(SECRET_BYTES) }
  const waiting = new Set<net.Socket>()
  const server = net.createServer((socket) => {
    // The oldest waiting connection is closed, so that silent ones cannot keep out a real client.
    if (waiting.size >= MAX_WAITING) waiting.values().next().value?.destroy()
    waiting.add(socket)
    const timer = setTimeout(() => socket.destroy(), SECRET_TIMEOUT_MS).unref()
    const leave = () => {
      waiting.delete(socket)
      clearTimeout(timer)
    }
    const look = () => {
      const given: Buffer | null = socket.read(SECRET_BYTES + labelBytes)
      if (given === null) return
      socket.off('readable', look)
      leave()
      const [secret, label] = [given.subarray(0, SECRET_BYTES), given.subarray(SECRET_BYTES)]
      if (given.length === SECRET_BYTES + labelBytes && timingSafeEqual(secret, address.secret)) {
        accept(
          new NodeSocket({ addresses: LOCAL_ADDRESSES, socket, reading: 'user buffer' }),
          label,
        )
      } else socket.destroy()
    }
    // An error needs no handling beyond a listener, since 'close' follows it.
    socket.on('readable', look).on('close', leave).on('error', leave)
  })
  const close = () => {
    server.close()
    for (const socket of waiting) socket.destroy()
  }
  return new Promise((resolve, reject) => {
    // Later errors concern single connections, and their clients try again.
    server.on('error', (error) => reject(networkError('listen on', error)))
    server.listen(address.path, () => resolve({ address, close }))
  })
}

/** Connects to a private port, and sends its secret and the label. Rejects with `NetworkError`. */
export function connectPrivately({ path, secret }: PrivateAddress, label = ''): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = net.connect(path).pause()
    socket.on('error', (error) => reject(networkError('connect to', error)))
    socket.write(Buffer.concat([secret, Buffer.from(label)]), (error) => {
      if (error) return
      const handle = detachHandle(socket)
      const source = handle === undefined ? ({ socket, reading: 'data' } as const) : { handle }
      resolve(new NodeSocket({ addresses: LOCAL_ADDRESSES, ...source }))
    })
  })
}

/** Returns a socket path. On Linux and Windows it is no file, so it needs no writable folder. */
function newPath(): string {
  const name = `ottla-${randomBytes(8).toString('hex')}`
  if (process.platform === 'linux') return `\0${name}`
  if (process.platform === 'win32') return `\\\\.\\pipe\\${name}`
  const path = join(tmpdir(), name)
  return isTooLong(path) ? join('/tmp', name) : path
}

function networkError(action: string, cause: NodeJS.ErrnoException): NetworkError {
  const message = `cannot ${action} the broker's local socket: ${cause.code ?? cause.message}`
  return new NetworkError(cause.code ?? 'UNKNOWN', message, { cause })
}
