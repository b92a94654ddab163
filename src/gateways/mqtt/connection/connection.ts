import type { Socket, Timer } from '../../../env/env.ts'
import type { LoginEnd } from '../../../http/listener-security.ts'
import { protocolError, Reason, Violation } from '../model/reasons.ts'
import { type Delivery, type Link, Refusal, type Session } from '../model/sessions.ts'
import {
  encodeAcknowledgement,
  encodeConnack,
  encodeDisconnect,
  encodeRefusal,
} from '../packets/encode.ts'
import { encodePublish, isSentApart } from '../packets/encode-publish.ts'
import {
  type ClientPacket,
  type Connect,
  type Disconnect,
  recipientOf,
} from '../packets/packets.ts'
import { admit, clientIdOf } from './admission.ts'
import { ServerAliases } from './aliases.ts'
import type { ConnectionContext } from './context.ts'
import { ConnectionReader, Hold, type ReaderListener } from './reader.ts'
import { Requests, type Responder } from './requests.ts'
import { ConnectionWriter, type WriterListener } from './writer.ts'

/** How long a client has to read the last packets before its socket is destroyed. */
const CLOSE_TIMEOUT_MS = 2_000
/**
 * A client that is disconnected for these reasons is still writing, so it would get a TCP reset and
 * miss the DISCONNECT. Its bytes are discarded until it pauses, for at most so many rounds.
 */
const LINGER_ROUNDS = new Map<number, number>([
  [Reason.packetTooLarge, 2],
  // Such a client first answers thousands of PUBRECs.
  [Reason.receiveMaximumExceeded, 120],
])
const LINGER_ROUND_MS = 500
const REASONS_OF_LOGIN_ENDS: Readonly<Record<LoginEnd, number>> = {
  'the user is deleted': Reason.notAuthorized,
  'the login has expired': Reason.maximumConnectTime,
}
const UNKNOWN_CLIENT = recipientOf(4)

type Ending = Parameters<Session['end']>[0]

export interface ConnectionOwner {
  /** Throws `Refusal` if there is no room for the client. */
  checkRoom(connection: Connection): void
  /** The socket has closed, and the session has ended. */
  gone(connection: Connection): void
}

/** The connection of one client, from its first byte until its socket has closed. */
export class Connection implements Link, ReaderListener, WriterListener, Responder {
  readonly reader: ConnectionReader
  readonly socket: Socket
  isOver = false
  readonly #context: ConnectionContext
  readonly #owner: ConnectionOwner
  readonly #writer: ConnectionWriter
  #client = UNKNOWN_CLIENT
  #clientId: string | undefined
  #mayOutlast = false
  #hasWill = false
  /** The client has sent its last packet, and waits for the answers. */
  #isLeaving = false
  #session: Session | undefined
  #requests: Requests | undefined
  #aliases: ServerAliases | undefined
  /** This timer limits first the wait for CONNECT, then the keep-alive, and last the closing. */
  #timer: Timer
  #loginTimer: Timer | undefined
  #loginWatch: Timer | undefined
  #admission: Promise<void> | undefined
  #isSocketClosed = false

  constructor(socket: Socket, context: ConnectionContext, owner: ConnectionOwner) {
    this.socket = socket
    this.#context = context
    this.#owner = owner
    this.reader = new ConnectionReader(socket, context, this)
    this.#writer = new ConnectionWriter(socket, context, this)
    this.#timer = this.#afterReads(context.settings.connectTimeoutMs, () => {
      if (this.#clientId === undefined) this.disconnect(Reason.protocolError, 'no CONNECT in time')
    })
  }

  packet(packet: ClientPacket, sizeBytes: number): void {
    if (packet.type === 'connect') this.#connect(packet)
    else if (packet.type === 'disconnect') this.#leave(packet)
    else this.#requests?.handle(packet, sizeBytes)
  }

  failed(error: unknown): void {
    if (error instanceof Violation || error instanceof Refusal) {
      this.disconnect(error.reason, error.message)
      return
    }
    this.#context.counters.failed(error)
    this.disconnect(Reason.unspecifiedError, 'the MQTT gateway failed; its log says why')
  }

  socketClosed(): void {
    this.#isSocketClosed = true
    this.#writer.close()
    if (this.isOver) this.#forget()
  }

  ended(): void {
    if (this.isOver) this.socket.end()
    else if (!this.#isLeaving) this.#answerAndEnd({ withWill: true })
  }

  drained(): void {
    this.reader.release(Hold.answers)
    this.#session?.drained()
  }

  stalled(): void {
    this.disconnect(Reason.quotaExceeded, 'the client does not read what it is sent')
    this.socket.destroy()
  }

  get canTakeMore(): boolean {
    return !this.#isLeaving && this.#writer.canTakeMore
  }

  publish(delivery: Delivery): boolean {
    const { topic, payload } = delivery.message
    const packet =
      this.#aliases === undefined
        ? encodePublish(this.#client, delivery, topic, 0)
        : this.#aliases.encode(this.#client, delivery)
    if (packet === undefined) return false
    this.#writer.send(packet)
    if (isSentApart(payload)) this.#writer.send(payload)
    return true
  }

  release(packetId: number): void {
    this.answer(encodeAcknowledgement(this.#client, 'pubrel', packetId, Reason.success))
  }

  answer(packet: Buffer): void {
    if (packet.length > this.#client.maxPacketBytes) {
      this.disconnect(Reason.packetTooLarge, "an answer exceeds the client's Maximum Packet Size")
    } else if (!this.#writer.answer(packet)) this.reader.hold(Hold.answers)
  }

  /** Tells the client why, as far as its version can: with CONNACK, or later with DISCONNECT. */
  disconnect(reason: number, text: string): void {
    if (this.isOver) return
    const { remoteAddress } = this.socket.addresses
    this.#context.counters.disconnected({ clientId: this.#clientId, remoteAddress, reason, text })
    const to =
      this.#client === UNKNOWN_CLIENT ? recipientOf(this.reader.version ?? 4) : this.#client
    const packet = (this.#session ? encodeDisconnect : encodeRefusal)(to, reason, text)
    const isTold = packet !== undefined && packet.length <= to.maxPacketBytes
    if (isTold) this.#writer.send(packet)
    this.#end({ withWill: true }, isTold ? LINGER_ROUNDS.get(reason) : 0)
  }

  #connect(connect: Connect): void {
    const { version, maxPacketBytes, topicAliasMaximum, wantsProblemInformation } = connect
    this.#client = { version, maxPacketBytes, topicAliasMaximum, wantsProblemInformation }
    this.#timer.cancel()
    this.#clientId = clientIdOf(connect, this.#context)
    this.#owner.checkRoom(this)
    this.#mayOutlast = connect.expirySeconds > 0
    this.#hasWill = connect.will !== undefined
    if (topicAliasMaximum > 0) this.#aliases = new ServerAliases()
    this.reader.hold(Hold.login)
    this.#admission = this.#admit(connect, this.#clientId).catch((error) => this.failed(error))
  }

  async #admit(connect: Connect, clientId: string): Promise<void> {
    const admitted = await admit(this.#context, this.socket, connect, clientId, this)
    if (admitted === undefined) return
    const { session, access, connack, lifetimeMs } = admitted
    this.answer(encodeConnack(this.#client, connack))
    if (this.isOver) return session.end({ withWill: false })
    this.#session = session
    this.#requests = new Requests(this.#context, this, this.#client, access, session)
    this.reader.release(Hold.login)
    const keepAliveSeconds = connack.keepAliveSeconds ?? connect.keepAliveSeconds
    if (keepAliveSeconds > 0) this.#keepAlive(keepAliveSeconds * 1_500)
    const logOut = (why: LoginEnd) => this.disconnect(REASONS_OF_LOGIN_ENDS[why], why)
    this.#loginWatch = access.watch(logOut)
    if (lifetimeMs) {
      const { brokerClock } = this.#context
      this.#loginTimer = brokerClock.after(lifetimeMs, () => logOut('the login has expired'))
    }
    session.start()
  }

  #keepAlive(limitMs: number): void {
    const leftMs = limitMs - this.reader.silentMs
    if (leftMs > 0) this.#timer = this.#afterReads(leftMs, () => this.#keepAlive(limitMs))
    else this.disconnect(Reason.keepAliveTimeout, `the client was silent for ${limitMs} ms`)
  }

  /** Sets a timer that runs after pending reads, so that a stalled node times no client out. */
  #afterReads(delayMs: number, run: () => void): Timer {
    const { clock, reads } = this.#context
    return clock.after(Math.ceil(delayMs), () =>
      reads.add(() => {
        if (!this.isOver) run()
      }),
    )
  }

  #leave({ reason, expirySeconds }: Disconnect): void {
    if (!this.#mayOutlast && expirySeconds !== undefined && expirySeconds > 0) {
      throw protocolError('DISCONNECT has a Session Expiry Interval, but that of CONNECT was 0')
    }
    const how = { withWill: reason !== Reason.success, expirySeconds }
    // The connection ends without waiting for its answers, because a takeover meanwhile would
    // publish the withdrawn will and ignore the new expiry interval.
    if (expirySeconds !== undefined || (this.#hasWill && !how.withWill)) this.#end(how)
    else this.#answerAndEnd(how)
  }

  /** Ends the connection once all requests are answered. A half-closed client may still read. */
  #answerAndEnd(how: Ending): void {
    const requests = this.#requests
    if (requests === undefined || requests.isIdle) {
      this.#end(how)
      return
    }
    const { clock, settings } = this.#context
    this.#isLeaving = true
    this.reader.stop()
    this.#timer.cancel()
    this.#timer = clock.after(settings.sendTimeoutMs, () => this.#end(how))
    requests.onIdle = () => this.#end(how)
  }

  #end(how: Ending, lingerRounds = 0): void {
    if (this.isOver) return
    this.isOver = true
    this.#timer.cancel()
    this.#loginTimer?.cancel()
    this.#loginWatch?.cancel()
    this.reader.stop()
    this.#writer.close()
    this.#requests?.close()
    const session = this.#session
    // The session is ended later, because it may itself be the caller.
    this.#admission = this.#admission
      ?.then(() => session?.end(how))
      .catch((error) => this.#context.counters.failed(error))
    if (this.#isSocketClosed) this.#forget()
    else this.#closeSocket(lingerRounds)
  }

  #closeSocket(lingerRounds: number): void {
    const { clock } = this.#context
    if (lingerRounds > 0) {
      const { discardedBytes } = this.reader
      this.#timer = clock.after(LINGER_ROUND_MS, () =>
        this.#closeSocket(this.reader.discardedBytes > discardedBytes ? lingerRounds - 1 : 0),
      )
      return
    }
    this.#timer = clock.after(CLOSE_TIMEOUT_MS, () => this.socket.destroy())
    this.socket.end()
  }

  #forget(): void {
    this.#timer.cancel()
    void Promise.resolve(this.#admission).then(() => this.#owner.gone(this))
  }
}
