import { randomBytes, timingSafeEqual } from 'node:crypto'
import net from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { NetworkError, type Socket } from '../env.ts'
import { LOCAL_ADDRESSES } from '../memory/socket-pair.ts'
import { detachHandle, NodeSocket } from './network-socket.ts'

const SECRET_BYTES = 32
/** Other programs of the machine can connect too. They get this long, and this many connections. */
const SECRET_TIMEOUT_MS = 15_000
const MAX_WAITING = 1_024

export interface PrivateAddress {
  readonly path: string
  readonly secret: Buffer
}

export interface PrivatePort {
  readonly address: PrivateAddress
  /** Open sockets are not closed. */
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
    // The oldest goes, so that connections which send nothing cannot keep out one that does.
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
    // 'close' follows each error.
    socket.on('readable', look).on('close', leave).on('error', leave)
  })
  const close = () => {
    server.close()
    for (const socket of waiting) socket.destroy()
  }
  return new Promise((resolve, reject) => {
    // Later errors are those of single connections, which their client repeats.
    server.on('error', (error) => reject(networkError('listen on', error)))
    server.listen(address.path, () => resolve({ address, close }))
  })
}

/** Rejects with `NetworkError`. */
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

/** On Linux and Windows it is no file, so it needs no folder that can be written to. */
function newPath(): string {
  const name = `ottla-${randomBytes(8).toString('hex')}`
  if (process.platform === 'linux') return `\0${name}`
  return process.platform === 'win32' ? `\\\\.\\pipe\\${name}` : join(tmpdir(), name)
}

function networkError(action: string, cause: NodeJS.ErrnoException): NetworkError {
  const { code = 'UNKNOWN' } = cause
  return new NetworkError(code, `cannot ${action} the broker's local socket: ${code}`, { cause })
}
