import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { SerialQueue } from '../../src/base/serial-queue.ts'
import { freePort } from '../servers/readiness.ts'

const HOST = '127.0.0.1'
const SLICE_BYTES = 1_024

interface Link {
  readonly sockets: readonly Socket[]
  isSilent: boolean
}

/** Stands between a client and a server on loopback, and fails as a network or a machine does. */
export class Relay {
  readonly port: number
  target: number
  /** The rate of each connection, in each direction. */
  bytesPerSecond = Infinity
  /** Called before the next bytes of a client are passed on. */
  onRequest: (() => void) | undefined
  /** Each new connection is silent for this long, as with a server that has to wake up. */
  delayMs = 0
  #isSilent = false
  readonly #links = new Set<Link>()
  readonly #server = createServer((client) => this.#join(client))

  private constructor(port: number, target: number) {
    this.port = port
    this.target = target
  }

  static async to(target: number): Promise<Relay> {
    const relay = new Relay(await freePort(), target)
    await relay.heal()
    return relay
  }

  /** New connections work again. Silent ones stay so. */
  async heal(): Promise<void> {
    this.#isSilent = false
    this.bytesPerSecond = Infinity
    if (!this.#server.listening) await once(this.#server.listen(this.port, HOST), 'listening')
  }

  refuse(): void {
    this.drain()
    this.reset()
  }

  /** The open connections go on, and new ones are refused. */
  drain(): void {
    this.#server.close()
  }

  /** The open connections go on, and new ones get no answer. */
  queue(): void {
    this.#isSilent = true
  }

  reset(): void {
    for (const { sockets } of this.#links) {
      sockets[0]!.resetAndDestroy()
      sockets[1]!.destroy()
    }
    this.#links.clear()
  }

  /** The open connections carry nothing more, and are never closed. */
  silenceOpen(): void {
    for (const link of this.#links) link.isSilent = true
  }

  /** New connections are silent too, as with a machine that has lost power. */
  silence(): void {
    this.queue()
    this.silenceOpen()
  }

  #join(client: Socket): void {
    const server = connect(this.target, HOST)
    const link = { sockets: [client, server], isSilent: this.#isSilent }
    this.#links.add(link)
    for (const socket of link.sockets) socket.setNoDelay().on('error', () => undefined)
    client.on('data', () => {
      const { onRequest } = this
      this.onRequest = undefined
      onRequest?.()
    })
    // What a client has given up on a slow link never arrives.
    client.on('close', () => this.bytesPerSecond < Infinity && server.destroy())
    this.#pass(link, client, server)
    this.#pass(link, server, client)
  }

  #pass(link: Link, from: Socket, to: Socket): void {
    const queue = new SerialQueue()
    if (this.delayMs > 0) void queue.run(() => sleep(this.delayMs))
    from.on('close', () => queue.run(async () => link.isSilent || to.end()))
    from.on('data', (chunk: Buffer) =>
      queue.run(async () => {
        for (let at = 0; at < chunk.length && !link.isSilent && !to.destroyed;) {
          const isSlow = this.bytesPerSecond < Infinity
          const slice = chunk.subarray(at, isSlow ? at + SLICE_BYTES : undefined)
          at += slice.length
          if (isSlow) await sleep((1_000 * slice.length) / this.bytesPerSecond)
          to.write(slice)
        }
      }),
    )
  }
}
