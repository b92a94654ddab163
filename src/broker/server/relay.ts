import type { RelayedClient, Socket, SocketReceiver } from '../../env/env.ts'

/** Connects to the service that speaks the client's protocol. */
export type RelayTarget = (client: RelayedClient) => Promise<Socket>

/** While so much waits to be sent to one end, the other is not read. */
const MAX_QUEUED_BYTES = 256 * 1024
const LETTERS = { first: 0x41, last: 0x5a } as const

/** All relays read into it, and copy what has arrived. */
let arriving: Buffer | undefined

export interface RelayHost {
  /** Called when the client turns out not to speak Kafka's protocol. */
  readonly connect: RelayTarget
  /** Called when the service has ended the connection. The client may never read the rest. */
  ending(): void
}

/**
 * Reads a connection of the listener for Event Hubs. A request of Kafka begins with its size, and
 * so with a zero. AMQP and HTTP begin with a letter, and their bytes go to a service and back.
 */
export class Relay implements SocketReceiver {
  readonly #client: Socket
  readonly #kafka: SocketReceiver
  readonly #host: RelayHost
  #state: 'new' | 'kafka' | 'relayed' | 'closed' = 'new'
  #target: Buffer | undefined
  #service: Socket | undefined

  /** `kafka` hears of the end of the connection in either case. */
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
    // The service may not read the rest before its own output is taken.
    this.#service?.resume()
    this.#service?.end()
    this.#kafka.closed(error)
  }

  async #connect(head: Buffer): Promise<void> {
    const client = this.#client
    this.#state = 'relayed'
    client.pause()
    // No method of HTTP that a client would send begins with the A of AMQP.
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
