import { loggable } from '../../../base/loggable.ts'
import type { Timer } from '../../../env/env.ts'
import { isFailure } from '../model/reasons.ts'
import type { QoS } from '../model/sessions.ts'
import type { RecordMessage } from '../routing/records.ts'
import type { ConnectedSession } from './context.ts'
import type { OutboundRecord, StoredInFlight, Taken } from './session-record.ts'
import type { SharedMessage } from './shared-dispatcher.ts'

/** How a message is sent to one client. */
export interface DeliveryOptions {
  readonly qos: QoS
  readonly retain: boolean
  readonly subscriptionIds: readonly number[]
}

interface InFlight extends StoredInFlight {
  isReleased: boolean
  /** True if the message may have been sent on an earlier connection. */
  readonly dup: boolean
  isSent: boolean
  /** True once all state is stored that must be stored before the message is sent. */
  isReady: boolean
  /** The message is dropped from memory once sent, or while the client does not read. */
  message: RecordMessage | undefined
  /** Set while the message is stored in the record of a shared subscription, not of the session. */
  share: SharedMessage | undefined
}

const MAX_PACKET_ID = 65_535
/** The outbox takes no further message while so many bytes or messages wait to be sent. */
const MAX_UNSENT_BYTES = 1024 * 1024
const MAX_UNSENT = 1_000

/** The messages on their way to a client. */
export class Outbox {
  /** The outbox takes no new message while this is set. */
  isHeld = false
  readonly #session: ConnectedSession
  readonly #window: number
  readonly #onRoom: () => void
  /** The messages in flight by packet id, in the order in which they were added. */
  readonly #flights = new Map<number, InFlight>()
  #unsent: InFlight[] = []
  #unsentBytes = 0
  #sentCount = 0
  #lastPacketId: number
  #nextNumber = 0
  #taken: readonly Taken[]
  /** Shared messages of QoS 2 that are assigned to the session, but not yet in its record. */
  #unsaved: Set<SharedMessage> | undefined
  #isStarted = false
  #throttle: Timer | undefined

  constructor(
    session: ConnectedSession,
    window: number,
    stored: OutboundRecord | undefined,
    onRoom: () => void,
  ) {
    this.#session = session
    this.#window = window
    this.#onRoom = onRoom
    this.#lastPacketId = stored?.lastPacketId ?? 0
    this.#taken = stored?.taken ?? []
    for (const each of stored?.flights ?? []) {
      this.#nextNumber = each.number ?? this.#nextNumber
      const state = {
        number: this.#nextNumber++,
        dup: true,
        isSent: false,
        isReady: true,
        message: undefined,
        share: undefined,
      }
      const flight = { ...each, ...state }
      this.#flights.set(each.packetId, flight)
      if (!each.isReleased) this.#unsent.push(flight)
    }
  }

  start(): void {
    this.#isStarted = true
    for (const flight of this.#flights.values()) {
      if (!flight.isReleased) continue
      this.#markSent(flight)
      this.#session.link.release(flight.packetId)
    }
    this.flush()
  }

  /** Returns false if there is no room for the message. `onRoom` is called when there may be. */
  add(
    message: RecordMessage,
    source: InFlight['source'],
    options: DeliveryOptions,
    share?: SharedMessage,
  ): boolean {
    const { qos, retain, subscriptionIds } = options
    if (!this.#hasRoom(qos) || this.#isThrottled(message)) return false
    if (qos === 0 && this.#unsent.length === 0) {
      this.#publish(message, options, 0, false)
      share?.settled()
      return true
    }
    const flight: InFlight = {
      number: this.#nextNumber++,
      packetId: qos === 0 ? 0 : this.#nextPacketId(),
      qos,
      source,
      retain,
      subscriptionIds,
      isReleased: false,
      dup: false,
      isSent: false,
      isReady: qos < 2,
      message,
      share,
    }
    if (qos > 0) {
      this.#flights.set(flight.packetId, flight)
      if (share === undefined) this.#session.touch()
    }
    if (flight.isReady && this.#unsent.length === 0) this.#send(flight, message)
    else {
      this.#unsent.push(flight)
      this.#unsentBytes += message.payload.length
      if (qos === 2) this.#prepare(flight)
    }
    return true
  }

  /** Sends the waiting messages, as far as the client has room for them. */
  readonly flush = (): void => {
    const session = this.#session
    if (!this.#isStarted || !session.isOpen) return
    let count = 0
    for (const flight of this.#unsent) {
      const isCancelled = flight.qos > 0 && this.#flights.get(flight.packetId) !== flight
      if (!isCancelled && !flight.isSent) {
        if (!flight.isReady || !session.link.canTakeMore) break
        if (flight.qos > 0 && this.#sentCount >= this.#window) break
        const message = flight.message ?? this.#find(flight)
        if (message === undefined) break
        this.#send(flight, message)
      }
      count++
    }
    if (count > 0) this.#unsent = this.#unsent.slice(count)
    this.#unsentBytes = 0
    for (const flight of this.#unsent) {
      if (!session.link.canTakeMore) flight.message = undefined
      this.#unsentBytes += flight.message?.payload.length ?? 0
    }
    this.#onRoom()
  }

  acknowledged(packetId: number): void {
    const flight = this.#flights.get(packetId)
    if (flight?.qos === 1 && (flight.isSent || flight.dup)) this.#finish(flight)
  }

  received(packetId: number, reason: number): void {
    const flight = this.#flights.get(packetId)
    // Without PUBREL the client would keep the id, and take a later message for a repeat.
    if (flight === undefined && !isFailure(reason)) this.#session.link.release(packetId)
    if (flight?.qos !== 2 || !(flight.isSent || flight.dup)) return
    if (!isFailure(reason)) this.#release(flight)
    else if (!flight.isReleased) this.#finish(flight)
  }

  completed(packetId: number): void {
    const flight = this.#flights.get(packetId)
    if (flight?.isReleased) this.#finish(flight)
  }

  record(): Pick<OutboundRecord, 'flights' | 'lastPacketId' | 'taken'> {
    const flights: StoredInFlight[] = []
    for (const each of this.#flights.values()) {
      const { number, packetId, qos, source, retain, subscriptionIds, isReleased, share } = each
      if (share !== undefined) continue
      flights.push({ number, packetId, qos, source, retain, subscriptionIds, isReleased })
    }
    this.#taken = this.#taken.filter((taken) => this.#session.context.groups.isAssigned(taken))
    return { flights, lastPacketId: this.#lastPacketId, taken: this.#taken }
  }

  /** Gives shared messages back. It may return a function to call once the session is stored. */
  close(): (() => void) | undefined {
    this.#throttle?.cancel()
    for (const { share } of this.#flights.values()) share?.returned()
    for (const { share, qos } of this.#unsent.splice(0)) if (qos === 0) share?.returned()
    if (!this.#unsaved?.size) return undefined
    return () => {
      for (const share of this.#unsaved ?? []) share.abandoned()
    }
  }

  #hasRoom(qos: QoS): boolean {
    const session = this.#session
    if (!this.#isStarted || this.isHeld || !session.isOpen || !session.link.canTakeMore)
      return false
    if (this.#unsentBytes >= MAX_UNSENT_BYTES || this.#unsent.length >= MAX_UNSENT) return false
    return this.#throttle === undefined && (qos === 0 || this.#flights.size < this.#window)
  }

  #isThrottled({ payload, topic }: RecordMessage): boolean {
    const delayMs = this.#session.access.delayOfDelivery(payload.length + topic.length)
    if (delayMs <= 0) return false
    this.#throttle = this.#session.context.machineClock.after(delayMs, () => {
      this.#throttle = undefined
      this.#onRoom()
    })
    return true
  }

  #nextPacketId(): number {
    do this.#lastPacketId = (this.#lastPacketId % MAX_PACKET_ID) + 1
    while (this.#flights.has(this.#lastPacketId))
    return this.#lastPacketId
  }

  /** Prepares QoS 2: stores who gets a shared message, and then the packet id, before sending. */
  #prepare(flight: InFlight): void {
    const session = this.#session
    const { share } = flight
    const ready = () => {
      flight.isReady = true
      if (this.#unsent[0] === flight && this.#unsent.length === 1) this.flush()
      else session.context.feed.turns.add(this.flush)
    }
    if (share === undefined) {
      session.save(ready)
      return
    }
    share.assignTo(session, (isAssigned) => {
      if (!session.isOpen) return
      if (!isAssigned) this.#finish(flight)
      else if (!session.isPersistent) ready()
      else {
        flight.share = undefined
        this.#taken = [...this.#taken, share.taken]
        this.#unsaved ??= new Set()
        this.#unsaved.add(share)
        session.save(() => {
          if (!session.isOpen) return
          this.#unsaved?.delete(share)
          share.settled()
          ready()
        })
      }
    })
  }

  #find({ source }: InFlight): RecordMessage | null | undefined {
    const { feed, retained } = this.#session.context
    if ('topic' in source) return retained.get(source) ?? null
    const message = feed.messageAt(source, this.flush)
    if (message === null) this.#session.lose('removed', 1, feed.partitions.describe(source))
    return message
  }

  #send(flight: InFlight, message: RecordMessage | null): void {
    const { access, context } = this.#session
    const { dup, qos, packetId } = flight
    flight.message = undefined
    // A repeated message needs the user's current rights. Only one not yet sent can expire.
    const isWanted =
      message !== null &&
      (dup
        ? access.mayReceive(message.topic, message.record.kafkaTopic)
        : !message.isExpired(context.clock))
    const isSent = isWanted && this.#publish(message, flight, packetId, dup)
    if (isSent && qos > 0) this.#markSent(flight)
    // The client may know the packet id from an earlier connection, so it gets a PUBREL.
    else if (dup && qos === 2) this.#release(flight)
    else this.#forget(flight)
    // No other member may get a message of QoS 2 once its delivery has begun (MQTT-4.8.2-5).
    if (qos === 2) {
      flight.share?.settled()
      flight.share = undefined
    }
  }

  #publish(
    message: RecordMessage,
    options: DeliveryOptions,
    packetId: number,
    dup: boolean,
  ): boolean {
    const { link, context } = this.#session
    const { qos, retain, subscriptionIds } = options
    const expirySeconds =
      message.expirySeconds === undefined ? undefined : message.secondsLeft(context.clock.now())
    const delivery = { message, qos, retain, dup, packetId, subscriptionIds, expirySeconds }
    const isSent = link.publish(delivery)
    if (isSent) context.counts.deliveries++
    else this.#session.lose('too_large', 1, { name: loggable(message.topic) })
    return isSent
  }

  #markSent(flight: InFlight): void {
    if (!flight.isSent) this.#sentCount++
    flight.isSent = true
  }

  #release(flight: InFlight): void {
    const session = this.#session
    this.#markSent(flight)
    flight.isReleased = true
    session.save(() => {
      if (session.isOpen) session.link.release(flight.packetId)
    })
  }

  #forget(flight: InFlight): void {
    if (flight.qos > 0) this.#flights.delete(flight.packetId)
    if (flight.isSent) this.#sentCount--
    if (flight.share === undefined) this.#session.touch()
    flight.share?.settled()
    flight.share = undefined
  }

  #finish(flight: InFlight): void {
    this.#forget(flight)
    if (this.#unsent.length > 0) this.#session.context.feed.turns.add(this.flush)
    else this.#onRoom()
  }
}
