import { once } from 'node:events'
import { connect, createServer, type Server, type Socket } from 'node:net'

const HOST = '127.0.0.1'
const PRODUCE = 0

/** A proxy before each node, which can drop the answer to a Produce request with its connection. */
export class Proxies {
  /** For clients. Metadata leads them to the proxies too. */
  address = ''
  /** Asked for each answer. */
  drops: (clientId: string) => boolean = () => false
  readonly #servers: Server[] = []
  readonly #sockets = new Set<Socket>()
  readonly #renamed: (readonly [node: Buffer, proxy: Buffer])[] = []

  async listen(nodePorts: readonly number[]): Promise<void> {
    const addresses: string[] = []
    for (const port of nodePorts) {
      const server = createServer((client) => this.#join(client, connect({ host: HOST, port })))
      this.#servers.push(server)
      await once(server.listen(0, HOST), 'listening')
      const address = server.address()
      if (address === null || typeof address === 'string') throw new Error('no port given')
      this.#renamed.push([onWire(port), onWire(address.port)])
      addresses.push(`${HOST}:${address.port}`)
    }
    this.address = addresses.join()
  }

  close(): void {
    for (const server of this.#servers) server.close()
    for (const socket of this.#sockets) socket.destroy()
  }

  #join(client: Socket, node: Socket): void {
    const end = () => {
      client.destroy()
      node.destroy()
    }
    for (const socket of [client, node]) {
      this.#sockets.add(socket.setNoDelay())
      socket.on('error', end).on('close', () => {
        this.#sockets.delete(socket)
        end()
      })
    }
    /** The client ids of Produce requests, by correlation id. */
    const produces = new Map<number, string>()
    eachFrame(client, (frame) => {
      if (frame.readInt16BE(4) === PRODUCE) {
        produces.set(frame.readInt32BE(8), frame.toString('utf8', 14, 14 + frame.readInt16BE(12)))
      }
      node.write(frame)
    })
    eachFrame(node, (frame) => {
      const clientId = produces.get(frame.readInt32BE(4))
      produces.delete(frame.readInt32BE(4))
      if (clientId !== undefined && this.drops(clientId)) return end()
      for (const [from, to] of this.#renamed) {
        for (let at = frame.indexOf(from); at >= 0; at = frame.indexOf(from, at)) to.copy(frame, at)
      }
      client.write(frame)
    })
  }
}

/** All responses have the port of a node right after its host. */
function onWire(port: number): Buffer {
  const bytes = Buffer.alloc(HOST.length + 4)
  bytes.writeInt32BE(port, bytes.write(HOST))
  return bytes
}

/** Frames include their length. */
function eachFrame(socket: Socket, take: (frame: Buffer) => void): void {
  let held = Buffer.alloc(0)
  socket.on('data', (bytes) => {
    held = Buffer.concat([held, bytes])
    while (!socket.destroyed && held.length >= 4 && held.length >= 4 + held.readInt32BE(0)) {
      const frame = held.subarray(0, 4 + held.readInt32BE(0))
      held = held.subarray(frame.length)
      take(frame)
    }
  })
}
