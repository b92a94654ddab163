import type { Server } from 'node:http'
import { Duplex } from 'node:stream'
import timers from 'node:timers'
import type { HttpListenOptions, Socket } from '../../env.ts'

/** The read buffer that all connections share. Each copies what has arrived. */
const arriving = Buffer.allocUnsafeSlow(64 * 1024)

/** Implements `HttpPortSharing.relayed` for a server that does not listen. */
export function serveRelayed(server: Pick<Server, 'emit'>, { relayed }: HttpListenOptions): void {
  // Node's server starts to watch the time limits of requests on this event.
  server.emit('listening')
  relayed?.((socket, address) => server.emit('connection', new SocketStream(socket, address)))
}

/** A socket as a stream, with what Node's HTTP server and ours use of `net.Socket`. */
class SocketStream extends Duplex {
  readonly remoteAddress: string
  readonly #socket: Socket
  #timer: NodeJS.Timeout | undefined

  constructor(socket: Socket, remoteAddress: string) {
    super()
    this.remoteAddress = remoteAddress
    this.#socket = socket
    socket.start({
      readTarget: () => arriving,
      received: (length) => {
        this.#timer?.refresh()
        if (!this.push(Buffer.from(arriving.subarray(0, length)))) socket.pause()
      },
      drained: () => this.#timer?.refresh(),
      closed: () => this.destroy(),
    })
  }

  setTimeout(ms: number): this {
    timers.clearTimeout(this.#timer)
    this.#timer = ms > 0 ? timers.setTimeout(() => this.emit('timeout'), ms).unref() : undefined
    return this
  }

  destroySoon(): void {
    this.end(() => this.destroy())
  }

  override _read(): void {
    this.#socket.resume()
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    if (chunk.length === 0) done()
    else this.#socket.write([chunk], done)
  }

  override _final(done: () => void): void {
    this.#socket.end()
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.setTimeout(0)
    this.#socket.destroy()
    done(error)
  }
}
