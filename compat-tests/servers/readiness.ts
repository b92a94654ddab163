import { randomInt } from 'node:crypto'
import { connect, createServer, type Server, type Socket } from 'node:net'

/**
 * Below the kernel's range of ephemeral ports, so that a broker's port is still free when it
 * restarts.
 */
const [FIRST_PORT, PORTS_END] = [20_000, 29_000]

/** Returns a free port. This process reserves it by listening on the next one until it exits. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = 2 * randomInt(FIRST_PORT / 2, PORTS_END / 2)
    const claim = await listen(port + 1)
    claim?.unref()
    const trial = claim && (await listen(port))
    if (trial === undefined) continue
    await new Promise((resolve) => trial.close(resolve))
    return port
  }
}

/** Resolves to undefined if the port is in use. */
function listen(port: number): Promise<Server | undefined> {
  return new Promise((resolve, reject) => {
    const server = createServer()
    server.once('error', (error) => {
      if ('code' in error && error.code === 'EADDRINUSE') resolve(undefined)
      else reject(error)
    })
    server.listen(port, '127.0.0.1', () => resolve(server))
  })
}

/**
 * A Metadata request in version 1 without topics: the smallest request that only a working broker
 * answers.
 */
function metadataRequest(): Buffer {
  const clientId = Buffer.from('readiness')
  const request = Buffer.alloc(4 + 2 + 2 + 4 + 2 + clientId.length + 4)
  request.writeInt32BE(request.length - 4, 0)
  request.writeInt16BE(3, 4)
  request.writeInt16BE(1, 6)
  request.writeInt32BE(1, 8)
  request.writeInt16BE(clientId.length, 12)
  clientId.copy(request, 14)
  request.writeInt32BE(0, 14 + clientId.length)
  return request
}

/**
 * Reports whether the broker lists itself in its Metadata response. An open port alone does not
 * mean that it is ready.
 */
export function responses(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const received: Buffer[] = []
    const socket: Socket = connect({ host, port })
    const finish = (ready: boolean) => {
      socket.destroy()
      resolve(ready)
    }
    socket.setTimeout(5_000, () => finish(false))
    socket.on('error', () => finish(false))
    socket.on('close', () => finish(false))
    socket.on('connect', () => socket.write(metadataRequest()))
    socket.on('data', (chunk: Buffer) => {
      received.push(chunk)
      const response = Buffer.concat(received)
      if (response.length >= 12) finish(response.readInt32BE(8) > 0)
    })
  })
}
