import { pino } from 'pino'
import type { Socket } from '../../src/env/env.ts'
import { NodeNetwork } from '../../src/env/node/net/network.ts'

export interface RawHandler {
  /**
   * Receives the bytes of a frame as they arrive, without a copy; `last` is true for the final
   * piece.
   */
  piece?(bytes: Buffer, last: boolean): void
  frame?(): void
}

export interface RawSocket {
  write(bytes: Buffer): void
}

/**
 * Starts a listener that only splits the stream at 4-byte length prefixes, and reads sockets as the
 * broker does.
 */
export async function listenRaw(handle: (socket: RawSocket) => RawHandler): Promise<number> {
  const network = new NodeNetwork({ logger: pino({ level: 'silent' }) })
  const listener = await network.listen('127.0.0.1', 0, (socket) => cut(socket, handle))
  return listener.port
}

const scratch = Buffer.allocUnsafe(256 * 1024)

function cut(socket: Socket, handle: (socket: RawSocket) => RawHandler): void {
  const pending: Buffer[] = []
  const handler = handle({ write: (bytes) => void pending.push(bytes) })
  let left = 0
  let head = 0
  let headBytes = 0
  const take = (bytes: Buffer): void => {
    let position = 0
    while (position < bytes.length) {
      if (left === 0) {
        head = head * 256 + bytes[position++]!
        if (++headBytes < 4) continue
        left = head
        head = 0
        headBytes = 0
        continue
      }
      const size = Math.min(left, bytes.length - position)
      left -= size
      handler.piece?.(bytes.subarray(position, position + size), left === 0)
      if (left === 0) handler.frame?.()
      position += size
    }
  }
  socket.start({
    readTarget: () => scratch,
    received: (length) => {
      take(scratch.subarray(0, length))
      if (pending.length > 0) socket.write(pending.splice(0))
    },
    drained: () => undefined,
    closed: () => undefined,
  })
}

/** Sends the baseline's port to the parent process. */
export function sendPort(port: number): void {
  if (process.send === undefined) throw new Error('run by bench/run.ts')
  process.send({ port })
}
