import type { Clock, Socket, Timer } from '../../../env/env.ts'
import { AmqpError } from './amqp-error.ts'
import type { Container } from './contract.ts'
import { Decoder } from './decoder.ts'
import { arrayOf } from './encoder.ts'
import { MAX_LINKS, Session, type SessionHost } from './session.ts'
import { errorField, MAX_FRAME_BYTES, Transport, type TransportListener } from './transport.ts'
import { compositeOf, countOf, textOf, ubyte, uint, ushort, type Value } from './values.ts'

const AMQP_HEADER = Buffer.from('AMQP\x00\x01\x00\x00')
const SASL_HEADER = Buffer.from('AMQP\x03\x01\x00\x00')
const EMPTY_FRAME = Buffer.of(0, 0, 0, 8, 2, 0, 0, 0)
/** After ANONYMOUS or MSSBCBS (.NET's name for it), the client logs in with a token. */
const MECHANISMS = ['PLAIN', 'ANONYMOUS', 'MSSBCBS']
const SASL_CODES = { ok: 0, refused: 1, tryLater: 4 } as const
const MIN_FRAME_BYTES = 512

/** This is Azure's idle timeout. As AMQP advises, a connection is closed after twice as long. */
const IDLE_TIMEOUT_MS = 120_000
const LOGIN_TIMEOUT_MS = 30_000
/** How long a client gets to read why its connection ends. */
const LINGER_MS = 5_000
const CHECK_INTERVAL_MS = 1_000
const MIN_HEARTBEAT_MS = 50
/** Reading pauses while messages with this many bytes in all wait for their outcome. */
const MAX_UNSETTLED_BYTES = 8 * 1024 * 1024
const MAX_UNSETTLED_BYTES_BEFORE_LOGIN = 64 * 1024

/** Each state but the last three is named after what the client sends next. */
type State = 'header' | 'sasl-init' | 'amqp-header' | 'open' | 'logging in' | 'opened' | 'closed'

/** One connection: its handshake, its sessions and its time limits. */
export class Connection implements TransportListener, SessionHost {
  readonly transport: Transport
  readonly container: Container
  readonly blocked = new Set<Session>()
  maxFrameBytes = MIN_FRAME_BYTES
  linkCount = 0
  readonly #clock: Clock
  readonly #gone: () => void
  readonly #sessions = new Map<number, Session>()
  #state: State = 'header'
  #unsettledBytes = 0
  #heartbeatMs = Number.POSITIVE_INFINITY
  #loggedInMs: number
  #timer: Timer | undefined

  /** `gone` is called when the socket has closed. */
  constructor(socket: Socket, clock: Clock, container: Container, gone: () => void) {
    this.transport = new Transport(socket, clock, this)
    this.container = container
    this.#clock = clock
    this.#gone = gone
    this.#loggedInMs = clock.monotonicMs()
    this.#checkLater()
    this.transport.start()
  }

  expects(): 'header' | 'frame' | undefined {
    const state = this.#state
    if (state === 'header' || state === 'amqp-header') return 'header'
    if (state === 'logging in' || state === 'closed') return undefined
    const limit = this.container.isLoggedIn ? MAX_UNSETTLED_BYTES : MAX_UNSETTLED_BYTES_BEFORE_LOGIN
    return this.#unsettledBytes < limit ? 'frame' : undefined
  }

  header(bytes: Buffer): void {
    const isPlain = this.#state === 'amqp-header' || bytes.equals(AMQP_HEADER)
    const own = isPlain ? AMQP_HEADER : SASL_HEADER
    this.transport.sendRaw(own)
    if (!bytes.equals(own)) this.close()
    else if (isPlain) this.#state = 'open'
    else {
      this.#state = 'sasl-init'
      this.transport.send(0, 'sasl-mechanisms', [arrayOf('symbol', MECHANISMS)])
    }
  }

  frame(channel: number, body: Buffer): void {
    const decoder = new Decoder(body)
    const [name, fields] = compositeOf(decoder.value())
    const session = this.#sessions.get(channel)
    if (this.#state !== 'opened') {
      if (name !== this.#state) throw illegal(`The next frame must be ${this.#state}.`)
      if (name === 'open') this.#open(fields)
      else void this.#logIn(fields)
    } else if (name === 'close') this.close()
    else if (session === undefined) {
      if (name !== 'begin') throw illegal(`The channel ${channel} has no session.`)
      if (channel >= MAX_LINKS) throw illegal(`The last channel is ${MAX_LINKS - 1}.`)
      this.#sessions.set(channel, new Session(this, channel, fields))
    } else if (name === 'end') {
      session.end()
      this.#sessions.delete(channel)
      this.transport.send(channel, 'end', [])
    } else session.frame(name, fields, body.subarray(decoder.at))
  }

  unsettled(bytes: number): void {
    this.#unsettledBytes += bytes
    if (bytes < 0) this.transport.goOn()
  }

  drained(): void {
    if (this.transport.isFull) return
    const sessions = [...this.blocked]
    this.blocked.clear()
    // The first session may fill the output again, so the sessions take turns at being first.
    for (const session of [...sessions.slice(1), ...sessions.slice(0, 1)]) session.wake()
  }

  failed(error: unknown): void {
    this.close(this.container.refusalOf(error))
  }

  close(error?: AmqpError): void {
    if (this.#state === 'closed') return
    if (this.#state === 'open') this.#open([])
    if (this.#state === 'opened') this.transport.send(0, 'close', [errorField(error)])
    this.#end()
    this.#timer = this.#clock.after(LINGER_MS, () => this.transport.destroy())
    this.transport.end()
  }

  closed(): void {
    this.#end()
    this.#gone()
  }

  #end(): void {
    this.#state = 'closed'
    this.#timer?.cancel()
    for (const session of this.#sessions.values()) session.end()
    this.#sessions.clear()
  }

  async #logIn([mechanism, response]: readonly Value[]): Promise<void> {
    this.#state = 'logging in'
    const code = await this.#outcomeOf(textOf(mechanism) ?? '', textOf(response) ?? '')
    if (this.#state !== 'logging in') return
    this.#state = 'amqp-header'
    this.transport.send(0, 'sasl-outcome', [ubyte(code)])
    if (code === SASL_CODES.ok) this.transport.goOn()
    else this.close()
  }

  async #outcomeOf(mechanism: string, response: string): Promise<number> {
    const [, username = '', password = ''] = response.split('\0', 3)
    try {
      const isAccepted =
        mechanism === 'PLAIN'
          ? await this.container.logIn(username, password)
          : MECHANISMS.includes(mechanism)
      return isAccepted ? SASL_CODES.ok : SASL_CODES.refused
    } catch (error) {
      return this.container.refusalOf(error).status < 500 ? SASL_CODES.refused : SASL_CODES.tryLater
    }
  }

  #open([, , maxFrameSize, , idleTimeOut]: readonly Value[]): void {
    const wanted = countOf(maxFrameSize, MAX_FRAME_BYTES)
    this.maxFrameBytes = Math.max(MIN_FRAME_BYTES, Math.min(wanted, MAX_FRAME_BYTES))
    const idleMs = countOf(idleTimeOut, 0)
    if (idleMs > 0) this.#heartbeatMs = Math.max(MIN_HEARTBEAT_MS, idleMs / 4)
    this.#state = 'opened'
    const limits = [uint(MAX_FRAME_BYTES), ushort(MAX_LINKS - 1), uint(IDLE_TIMEOUT_MS)]
    this.transport.send(0, 'open', ['ottla', null, ...limits])
    this.#checkLater()
  }

  #checkLater(): void {
    this.#timer?.cancel()
    this.#timer = this.#clock.after(Math.min(CHECK_INTERVAL_MS, this.#heartbeatMs), () => {
      this.#checkLater()
      try {
        this.#check(this.#clock.monotonicMs())
      } catch (error) {
        this.failed(error)
      }
    })
  }

  #check(nowMs: number): void {
    const { transport, container } = this
    container.check()
    if (container.isLoggedIn) this.#loggedInMs = nowMs
    else if (nowMs - this.#loggedInMs > LOGIN_TIMEOUT_MS) {
      const reason = `The connection has had no valid token for ${LOGIN_TIMEOUT_MS} ms.`
      throw new AmqpError('amqp:connection:forced', reason)
    }
    if (nowMs - transport.lastReadMs > 2 * IDLE_TIMEOUT_MS) {
      const reason = `The connection was idle for ${2 * IDLE_TIMEOUT_MS} ms.`
      throw new AmqpError('amqp:connection:forced', reason)
    }
    for (const session of this.#sessions.values()) session.check()
    if (nowMs - transport.lastWriteMs >= this.#heartbeatMs) transport.sendRaw(EMPTY_FRAME)
  }
}

function illegal(reason: string): AmqpError {
  return new AmqpError('amqp:illegal-state', reason)
}
