import type { Timer } from '../../../env/env.ts'
import type { ClientAccess } from '../access/login.ts'
import { isFailure, Reason, reasonName } from '../model/reasons.ts'
import type { Session, Subscription } from '../model/sessions.ts'
import { encodeAcknowledgement, encodeSuback, PINGRESP } from '../packets/encode.ts'
import type {
  Acknowledgement,
  ClientPacket,
  Connect,
  Disconnect,
  Publish,
  Recipient,
  Subscribe,
  Unsubscribe,
} from '../packets/packets.ts'
import { ClientAliases } from './aliases.ts'
import type { ConnectionContext } from './context.ts'
import { inPieces } from './in-pieces.ts'
import { type ConnectionReader, Hold } from './reader.ts'
import { OpenExchanges } from './receive-maximum.ts'

/** Limits on the packets of one client that are read and not yet stored. */
const MAX_WAITING_PACKETS = 1_024
const MAX_WAITING_BYTES = 8 * 1024 * 1024
/** Estimates of the memory for a waiting packet, and for each of its filters and properties. */
const PACKET_OVERHEAD_BYTES = 512
const ENTRY_OVERHEAD_BYTES = 128

export interface Responder {
  readonly reader: ConnectionReader
  readonly isOver: boolean
  answer(packet: Buffer): void
  disconnect(reason: number, text: string): void
}

/** Hands the packets of an admitted client to its session, and answers them. */
export class Requests {
  /** Called when the last waiting packet has been answered. */
  onIdle: (() => void) | undefined
  readonly #context: ConnectionContext
  readonly #connection: Responder
  readonly #client: Recipient
  readonly #access: ClientAccess
  readonly #session: Session
  #aliases: ClientAliases | undefined
  #exchanges: OpenExchanges | undefined
  #quotaTimer: Timer | undefined
  #waitingCount = 0
  #waitingBytes = 0
  #isClosed = false

  constructor(
    context: ConnectionContext,
    connection: Responder,
    client: Recipient,
    access: ClientAccess,
    session: Session,
  ) {
    this.#context = context
    this.#connection = connection
    this.#client = client
    this.#access = access
    this.#session = session
    // The quota applies at once, so that a client cannot evade it by connecting again.
    this.#obeyQuota()
  }

  get isIdle(): boolean {
    return this.#waitingCount === 0
  }

  handle(packet: Exclude<ClientPacket, Connect | Disconnect>, sizeBytes: number): void {
    const bytes = sizeBytes + PACKET_OVERHEAD_BYTES
    if (packet.type === 'publish') this.#publish(packet, bytes)
    else if (packet.type === 'puback') this.#session.acknowledged(packet.packetId)
    else if (packet.type === 'pingreq') this.#connection.answer(PINGRESP)
    else if (packet.type === 'pubrec') this.#session.received(packet.packetId, packet.reason)
    else if (packet.type === 'pubcomp') this.#session.completed(packet.packetId)
    else if (packet.type === 'subscribe') this.#subscribe(packet, bytes)
    else if (packet.type === 'unsubscribe') this.#unsubscribe(packet, bytes)
    else this.#release(packet, bytes)
    if (this.#mustWait()) this.#connection.reader.hold(Hold.log)
  }

  close(): void {
    this.#isClosed = true
    this.#context.memory.waitingBytes -= this.#waitingBytes
    this.#quotaTimer?.cancel()
  }

  #publish(packet: Publish, packetBytes: number): void {
    const { packetId, topicAlias } = packet
    let { message } = packet
    if (topicAlias !== undefined) {
      this.#aliases ??= new ClientAliases()
      message = this.#aliases.resolve(topicAlias, packet)
    }
    const { qos, topic, userProperties } = message
    const bytes = packetBytes + topic.length + ENTRY_OVERHEAD_BYTES * (userProperties?.length ?? 0)
    if (qos === 2 && this.#client.version === 5) {
      this.#exchanges ??= new OpenExchanges()
      this.#exchanges.begin(packetId)
    }
    this.#begin(bytes)
    this.#session.publish(message, packetId, (reason, text) => {
      if (!this.#finish(bytes)) return
      if (isFailure(reason) && (qos === 0 || this.#client.version < 5)) {
        // With QoS 0, and before MQTT 5, only a disconnection can tell the client of a failure.
        this.#connection.disconnect(reason, text ?? `${reasonName(reason)}: PUBLISH to ${topic}`)
      } else if (qos > 0) {
        const type = qos === 1 ? 'puback' : 'pubrec'
        this.#connection.answer(encodeAcknowledgement(this.#client, type, packetId, reason, text))
        if (qos === 2 && isFailure(reason)) this.#exchanges?.end(packetId)
      }
    })
    this.#obeyQuota()
  }

  #release({ packetId }: Acknowledgement, bytes: number): void {
    this.#exchanges?.end(packetId)
    this.#begin(bytes)
    this.#session.release(packetId, (reason, text) => {
      if (!this.#finish(bytes)) return
      if (reason === Reason.success || reason === Reason.packetIdentifierNotFound) {
        this.#connection.answer(encodeAcknowledgement(this.#client, 'pubcomp', packetId, reason))
      } else this.#connection.disconnect(reason, text ?? `${reasonName(reason)}: PUBREL`)
    })
  }

  #subscribe({ packetId, subscriptions }: Subscribe, packetBytes: number): void {
    const bytes = packetBytes + ENTRY_OVERHEAD_BYTES * subscriptions.length
    const handle = (piece: readonly Subscription[], done: (reasons: number[]) => void) => {
      const refusals = piece.map(({ filter }) => this.#access.refusalToSubscribe(filter))
      const allowed = piece.filter((_, index) => refusals[index] === 0)
      this.#session.subscribe(allowed, (granted) => {
        let next = 0
        done(refusals.map((refusal) => refusal || granted[next++]!))
      })
    }
    this.#begin(bytes)
    inPieces(this.#context, this.#connection, subscriptions, handle, (reasons) => {
      if (!this.#finish(bytes)) return
      this.#connection.answer(encodeSuback(this.#client, 'suback', packetId, reasons))
    })
  }

  #unsubscribe({ packetId, filters }: Unsubscribe, packetBytes: number): void {
    const bytes = packetBytes + ENTRY_OVERHEAD_BYTES * filters.length
    const handle = this.#session.unsubscribe.bind(this.#session)
    this.#begin(bytes)
    inPieces(this.#context, this.#connection, filters, handle, (reasons) => {
      if (!this.#finish(bytes)) return
      this.#connection.answer(encodeSuback(this.#client, 'unsuback', packetId, reasons))
    })
  }

  #obeyQuota(): void {
    const pauseMs = this.#access.pauseMs()
    if (pauseMs <= 0 || this.#isClosed) return
    const { reader } = this.#connection
    reader.hold(Hold.quota)
    this.#quotaTimer = this.#context.clock.after(pauseMs, () => reader.release(Hold.quota))
  }

  #begin(bytes: number): void {
    this.#waitingCount++
    this.#waitingBytes += bytes
    this.#context.memory.waitingBytes += bytes
  }

  /** Returns false if the connection has closed meanwhile. */
  #finish(bytes: number): boolean {
    if (this.#isClosed) return false
    this.#waitingCount--
    this.#waitingBytes -= bytes
    this.#context.memory.waitingBytes -= bytes
    if (!this.#mustWait()) this.#connection.reader.release(Hold.log)
    if (this.onIdle !== undefined && this.isIdle) this.#context.reads.add(this.onIdle)
    return true
  }

  /** True if reading must pause. Even with full memory, a client may have one packet waiting. */
  #mustWait(): boolean {
    if (this.#waitingCount === 0) return false
    return (
      this.#waitingCount >= MAX_WAITING_PACKETS ||
      this.#waitingBytes >= MAX_WAITING_BYTES ||
      this.#context.memory.isFull
    )
  }
}
