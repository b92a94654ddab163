import { connect, createServer, type Server, type Socket } from 'node:net'

/** A request and its response as sent on the wire, without the length prefix. */
export interface Exchange {
  readonly apiKey: number
  readonly apiVersion: number
  readonly request: Buffer
  readonly response: Buffer
}

/**
 * Forwards connections to a broker that advertises the address of this proxy, without changing any
 * bytes. Responses are matched to requests by connection and correlation id. A request without a
 * response (Produce with acks=0) is dropped when its connection closes.
 */
export class CaptureProxy {
  readonly #server: Server
  readonly #sockets = new Set<Socket>()
  readonly #onExchange: (exchange: Exchange) => void
  #brokerPort = 0

  constructor(onExchange: (exchange: Exchange) => void) {
    this.#onExchange = onExchange
    this.#server = createServer((client) => this.#serve(client))
  }

  /** Listens on a free loopback port and returns it. */
  listen(): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject)
      this.#server.listen(0, '127.0.0.1', () => {
        const address = this.#server.address()
        if (address === null || typeof address === 'string') reject(new Error('no port given'))
        else resolve(address.port)
      })
    })
  }

  forwardTo(brokerPort: number): void {
    this.#brokerPort = brokerPort
  }

  close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy()
    return new Promise((resolve) => this.#server.close(() => resolve()))
  }

  #serve(client: Socket): void {
    const broker = connect({ host: '127.0.0.1', port: this.#brokerPort })
    const waiting = new Map<number, Buffer>()
    const requests = new FrameSplitter((frame) => waiting.set(frame.readInt32BE(4), frame))
    const responses = new FrameSplitter((frame) => {
      const request = waiting.get(frame.readInt32BE(0))
      if (request === undefined) return
      waiting.delete(frame.readInt32BE(0))
      this.#onExchange({
        apiKey: request.readInt16BE(0),
        apiVersion: request.readInt16BE(2),
        request,
        response: frame,
      })
    })
    this.#pass(client, broker, requests)
    this.#pass(broker, client, responses)
  }

  #pass(from: Socket, to: Socket, splitter: FrameSplitter): void {
    this.#sockets.add(from)
    from.setNoDelay(true)
    from.on('data', (chunk) => {
      splitter.push(chunk)
      to.write(chunk)
    })
    // A reset on one side closes the other.
    from.on('error', () => to.destroy())
    from.on('close', () => {
      this.#sockets.delete(from)
      to.destroy()
    })
  }
}

/** Splits a byte stream into frames at Kafka's four-byte length prefixes. */
export class FrameSplitter {
  readonly #onFrame: (frame: Buffer) => void
  #pending: Buffer = Buffer.alloc(0)

  constructor(onFrame: (frame: Buffer) => void) {
    this.#onFrame = onFrame
  }

  push(chunk: Buffer): void {
    this.#pending = Buffer.concat([this.#pending, chunk])
    let at = 0
    while (this.#pending.length - at >= 4) {
      const end = at + 4 + this.#pending.readInt32BE(at)
      if (end > this.#pending.length) break
      this.#onFrame(this.#pending.subarray(at + 4, end))
      at = end
    }
    this.#pending = this.#pending.subarray(at)
  }
}
