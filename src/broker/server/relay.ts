import type { RelayedClient, Socket, SocketReceiver } from '../../env/env.ts'

/** Connects to the service that speaks the client's protocol. */
export type RelayTarget = (client: RelayedClient) => Promise<Socket>

/** While more than this many bytes wait to be sent to one socket, the other is not read. */
const MAX_QUEUED_BYTES = 256 * 1024
const LETTERS = { first: 0x41, last: 0x5a } as const

/** The read buffer that all relays share. Each copies what it has read out of this buffer. */
let arriving: Buffer | undefined

export interface RelayHost {
  /** Called when the client turns out not to speak Kafka's protocol. */
  readonly connect: RelayTarget
  /** Called when the service has ended the connection. The client may never read the rest. */
  ending(): void
}

/**
 * Routes a connection of the Event Hubs listener by its first byte. A Kafka request begins with its
 * size, and so with a zero. AMQP and HTTP begin with a letter, and are relayed to a service.
 */
export class Relay implements SocketReceiver {
  readonly #client: Socket
  readonly #kafka: SocketReceiver
  readonly #host: RelayHost
  #state: 'new' | 'kafka' | 'relayed' | 'closed' = 'new'
  #target: Buffer | undefined
  #service: Socket | undefined

  /** The receiver `kafka` is told when the connection closes, even if it was relayed. */
  constructor(client: Socket, kafka: SocketReceiver, host: RelayHost) {
    this.#client = client
    this.#kafka = kafka
    this.#host = host
  }

  readTarget(): Buffer {
    const isKafka = this.#state === 'new' || this.#state === 'kafka'
    this.#target = isKafka ? this.#kafka.readTarget() : sharedTarget()
    return this.#target
  }

  received(length: number): void {
    const target = this.#target ?? sharedTarget()
    if (this.#service !== undefined) pass(this.#client, this.#service, length)
    else if (this.#state === 'new' && target[0]! >= LETTERS.first && target[0]! <= LETTERS.last) {
      void this.#connect(Buffer.from(target.subarray(0, length)))
    } else {
      this.#state = 'kafka'
      this.#kafka.received(length)
    }
  }

  drained(): void {
    if (this.#state === 'kafka') this.#kafka.drained()
    else this.#service?.resume()
  }

  closed(error: Error | undefined): void {
    this.#state = 'closed'
    // Reading resumes, because the service may not read the rest until its own output is taken.
    this.#service?.resume()
    this.#service?.end()
    this.#kafka.closed(error)
  }

  async #connect(head: Buffer): Promise<void> {
    const client = this.#client
    this.#state = 'relayed'
    client.pause()
    // AMQP begins with an A, and no HTTP method that a client would send does.
    const protocol = head[0] === LETTERS.first ? 'amqp' : 'http'
    const { remoteAddress } = client.addresses
    const service = await this.#host
      .connect({ protocol, remoteAddress })
      .catch(() => client.destroy())
    if (!service) return
    if (this.#state !== 'relayed') return service.destroy()
    this.#service = service
    service.start({
      readTarget: sharedTarget,
      received: (length) => {
        if (this.#state === 'relayed') pass(service, client, length)
      },
      drained: () => client.resume(),
      closed: () => {
        client.end()
        this.#host.ending()
      },
    })
    service.write([head])
    client.resume()
  }
}

function sharedTarget(): Buffer {
  arriving ??= Buffer.allocUnsafeSlow(MAX_QUEUED_BYTES)
  return arriving
}

function pass(from: Socket, to: Socket, length: number): void {
  to.write([Buffer.from(sharedTarget().subarray(0, length))])
  if (to.queuedBytes > MAX_QUEUED_BYTES) from.pause()
}
