import { ApiKey, type ApiName, serverCodecs, type Writer } from '#protocol'
import type { Clock, Network, Socket, SocketReceiver, Timer } from '../../src/env/env.ts'
import { framedRequest } from '../../src/wire/request-frame.ts'

const READ_BYTES = 64 * 1024

/** The outcome of a request is unknown because its response did not arrive. */
export class ResponseLost extends Error {
  override readonly name = 'AnswerLost'
}

interface Pending {
  readonly resolve: (frame: Buffer) => void
  readonly reject: (error: ResponseLost) => void
  readonly timer: Timer
}

/** A client connection. Answers are matched to requests by correlation id. */
export class Connection implements SocketReceiver {
  readonly #socket: Socket
  readonly #clock: Clock
  readonly #clientId: string
  readonly #pending = new Map<number, Pending>()
  readonly #target = Buffer.allocUnsafe(READ_BYTES)
  #rest: Buffer = Buffer.alloc(0)
  #lastId = 0
  #isClosed = false

  private constructor(socket: Socket, clock: Clock, clientId: string) {
    this.#socket = socket
    this.#clock = clock
    this.#clientId = clientId
  }

  static async open(
    network: Network,
    clock: Clock,
    address: { host: string; port: number },
    clientId: string,
  ): Promise<Connection> {
    const socket = await network.connect(address.host, address.port)
    const connection = new Connection(socket, clock, clientId)
    socket.start(connection)
    return connection
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Resolves to the body of the response, without its header. Rejects with `AnswerLost`. */
  request(
    name: ApiName,
    version: number,
    writeBody: (writer: Writer) => void,
    timeoutMs: number,
  ): Promise<Buffer> {
    const isFlexible = version >= serverCodecs.get(ApiKey[name])!.flexibleSince
    const correlationId = ++this.#lastId
    const header = { requestApiKey: ApiKey[name], requestApiVersion: version, correlationId }
    const chunks = framedRequest({ ...header, clientId: this.#clientId }, isFlexible, writeBody)
    return new Promise((resolve, reject) => {
      if (this.#isClosed) return reject(new ResponseLost('the connection is closed'))
      const timer = this.#clock.after(timeoutMs, () => this.close('timeout'))
      // Flexible response headers have an additional byte for tagged fields. ApiVersions, the
      // exception, is not used here.
      const bodyAt = isFlexible ? 5 : 4
      const resolveBody = (response: Buffer) => resolve(response.subarray(bodyAt))
      this.#pending.set(correlationId, { resolve: resolveBody, reject, timer })
      this.#socket.write([Buffer.concat(chunks)])
    })
  }

  close(why: string): void {
    if (this.#isClosed) return
    this.#socket.destroy()
    this.#end(why)
  }

  readTarget(): Buffer {
    return this.#target
  }

  received(length: number): void {
    this.#rest = Buffer.concat([this.#rest, this.#target.subarray(0, length)])
    while (this.#rest.length >= 4) {
      const end = 4 + this.#rest.readInt32BE(0)
      if (this.#rest.length < end) return
      const frame = this.#rest.subarray(4, end)
      this.#rest = this.#rest.subarray(end)
      const id = frame.readInt32BE(0)
      const pending = this.#pending.get(id)
      if (pending === undefined) throw new Error(`an answer nobody waits for: ${id}`)
      this.#pending.delete(id)
      pending.timer.cancel()
      pending.resolve(frame)
    }
  }

  drained(): void {
    // Requests are small, so there is no backpressure.
  }

  closed(): void {
    this.#end('closed by the other side')
  }

  #end(why: string): void {
    this.#isClosed = true
    const pending = [...this.#pending.values()]
    this.#pending.clear()
    for (const { reject, timer } of pending) {
      timer.cancel()
      reject(new ResponseLost(why))
    }
  }
}
