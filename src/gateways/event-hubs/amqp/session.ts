import { AmqpError } from './amqp-error.ts'
import type { Container } from './contract.ts'
import type { Link, LinkHost } from './link.ts'
import { ReceivingLink } from './receiving-link.ts'
import { SendingLink } from './sending-link.ts'
import type { Performative, Transport } from './transport.ts'
import { countOf, type DescriptorName, uint, ushort, type Value } from './values.ts'

/** The limit for the links of a connection, and for its sessions: SDKs begin one for each link. */
export const MAX_LINKS = 5_000
const MAX_LINKS_BEFORE_LOGIN = 64
/** The credit of links limits what a client sends, so the windows of a session are wide open. */
const WINDOW = uint(2 ** 30)
/** Room in a frame for its header and the performative `transfer`. */
const TRANSFER_BYTES = 64
const FORMAT = uint(0)

export interface SessionHost {
  readonly transport: Transport
  readonly container: Container
  /** The largest frame that the client takes. */
  readonly maxFrameBytes: number
  /** The sessions to wake when the output has room again. */
  readonly blocked: Set<Session>
  linkCount: number
  unsettled(bytes: number): void
}

/** An outgoing message whose remaining frames wait for room in the client's window. */
interface Unfinished {
  readonly handle: number
  readonly fields: Value[]
  rest: Buffer
  reservedBytes: number
}

/** An AMQP session: the links on one channel. We reuse the client's channel and handle numbers. */
export class Session implements LinkHost {
  readonly channel: number
  readonly container: Container
  readonly #host: SessionHost
  readonly #links = new Map<number, Link>()
  #nextIncomingId: number
  #nextOutgoingId = 0
  #nextDeliveryId = 0
  /** How many more transfers the client takes. */
  #window: number
  #unfinished: Unfinished | undefined

  constructor(host: SessionHost, channel: number, [, nextOutgoingId, window]: readonly Value[]) {
    this.channel = channel
    this.container = host.container
    this.#host = host
    this.#nextIncomingId = countOf(nextOutgoingId)
    this.#window = countOf(window)
    this.send('begin', [ushort(channel), uint(0), WINDOW, WINDOW, uint(2 ** 18 - 1)])
  }

  frame(name: DescriptorName | undefined, fields: readonly Value[], payload: Buffer): void {
    if (name === 'transfer') {
      this.#nextIncomingId = (this.#nextIncomingId + 1) >>> 0
      this.#linkOf(fields[0]).transfer(fields, payload)
    } else if (name === 'flow') this.#flow(fields)
    else if (name === 'disposition') this.#disposition(fields)
    else if (name === 'attach') this.#attach(fields)
    else if (name === 'detach') this.#detach(fields)
    else throw new AmqpError('amqp:illegal-state', 'A frame does not belong in a session.')
  }

  send(name: Performative, fields: readonly Value[]): void {
    this.#host.transport.send(this.channel, name, fields)
  }

  sendFlow(...ofLink: readonly Value[]): void {
    const own = [uint(this.#nextIncomingId), WINDOW, uint(this.#nextOutgoingId), WINDOW]
    this.send('flow', [...own, ...ofLink])
  }

  unsettled(bytes: number): void {
    this.#host.unsettled(bytes)
  }

  hasRoom(): boolean {
    if (this.#window <= 0) return false
    if (!this.#host.transport.isFull) return true
    this.#host.blocked.add(this)
    return false
  }

  deliver(handle: number, message: Buffer, isSettled: boolean): void {
    const id = this.#nextDeliveryId
    this.#nextDeliveryId = (id + 1) >>> 0
    const tag = Buffer.allocUnsafe(4)
    tag.writeUInt32BE(id)
    const fields = [uint(handle), uint(id), tag, FORMAT, isSettled, false]
    const delivery = { handle, fields, rest: message, reservedBytes: 0 }
    if (this.#transfer(delivery)) return
    if (!this.container.reserve(message.length)) {
      throw new AmqpError('com.microsoft:server-busy', 'Too many events wait to be read.')
    }
    delivery.reservedBytes = message.length
    this.#unfinished = delivery
  }

  abandon(handle: number): void {
    if (this.#unfinished?.handle !== handle) return
    this.container.release(this.#unfinished.reservedBytes)
    this.#unfinished = undefined
  }

  wake(): void {
    const [first] = this.#links.values()
    for (const link of this.#links.values()) link.wake()
    // The first link may use up the window, so the links take turns at being first.
    if (first && this.#links.delete(first.handle)) this.#links.set(first.handle, first)
  }

  check(): void {
    for (const link of this.#links.values()) link.check()
  }

  end(): void {
    for (const link of this.#links.values()) link.end()
    this.#host.linkCount -= this.#links.size
    this.#host.blocked.delete(this)
  }

  /** Sends as many frames as the window allows. Returns true if the message is complete. */
  #transfer(delivery: Unfinished): boolean {
    const { transport, maxFrameBytes } = this.#host
    const room = maxFrameBytes - TRANSFER_BYTES
    while (this.#window > 0) {
      const { fields, rest } = delivery
      const hasMore = rest.length > room
      fields[5] = hasMore
      transport.send(this.channel, 'transfer', fields, hasMore ? rest.subarray(0, room) : rest)
      this.#window--
      this.#nextOutgoingId = (this.#nextOutgoingId + 1) >>> 0
      if (!hasMore) return true
      delivery.rest = rest.subarray(room)
    }
    return false
  }

  #flow(fields: readonly Value[]): void {
    const [nextIncomingId, window, , , handle = null, deliveryCount, credit, , drain, echo] = fields
    const wasShut = this.#window <= 0
    const onTheWay = (this.#nextOutgoingId - countOf(nextIncomingId, 0)) | 0
    this.#window = countOf(window) - onTheWay
    const unfinished = this.#unfinished
    if (unfinished !== undefined && this.#transfer(unfinished)) this.abandon(unfinished.handle)
    if (handle !== null) {
      const asked = { deliveryCount, credit, drain: drain === true, echo: echo === true }
      this.#linkOf(handle).flow(asked)
    } else if (echo === true) this.sendFlow()
    if (wasShut) this.wake()
  }

  /** Settles deliveries if the client waits for that. Its outcome does not affect the log. */
  #disposition([isReceiver, first = null, last = null, settled, state = null]: readonly Value[]) {
    if (isReceiver !== true || settled === true || state === null) return
    this.send('disposition', [false, first, last, true, state])
  }

  #attach(fields: readonly Value[]): void {
    const handle = countOf(fields[1])
    if (this.#links.has(handle)) {
      throw new AmqpError('amqp:illegal-state', `The handle ${handle} is in use.`)
    }
    const limit = this.container.isLoggedIn ? MAX_LINKS : MAX_LINKS_BEFORE_LOGIN
    if (this.#host.linkCount >= limit) {
      const reason = `A connection has at most ${MAX_LINKS} links, and ${MAX_LINKS_BEFORE_LOGIN} without a valid token.`
      throw new AmqpError('amqp:resource-limit-exceeded', reason)
    }
    const clientReceives = fields[2] === true
    const link = new (clientReceives ? SendingLink : ReceivingLink)(this, handle, fields)
    this.#links.set(handle, link)
    this.#host.linkCount++
    void link.attach()
  }

  #detach([handle, closed]: readonly Value[]): void {
    const link = this.#linkOf(handle)
    link.detach(undefined, closed === true)
    this.#links.delete(link.handle)
    this.#host.linkCount--
  }

  #linkOf(handle: Value | undefined): Link {
    const link = this.#links.get(countOf(handle))
    if (link !== undefined) return link
    throw new AmqpError('amqp:illegal-state', `No link has the handle ${countOf(handle)}.`)
  }
}
