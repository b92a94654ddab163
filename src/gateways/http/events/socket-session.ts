import { isUtf8 } from 'node:buffer'
import type { HttpWebSocket, WebSocketListener } from '../../../env/env.ts'
import { HttpError } from '../../../http/http-error.ts'
import { errorBody } from '../errors.ts'
import { refuse } from '../parameters.ts'
import type { Caller } from './caller.ts'
import { ConnectionWriter } from './connection-writer.ts'
import type { Hub } from './hub.ts'
import { type Message, parseMessage } from './messages.ts'
import type { Task } from './scheduler.ts'
import { SocketCommands } from './socket-commands.ts'

/** While this much has arrived and is not answered, the socket is not read. */
const MAX_PENDING_MESSAGES = 2_000
const MAX_PENDING_BYTES = 2 * 1024 * 1024
const MESSAGES_PER_TURN = 64
/** A turn is also limited by bytes, because one message can settle a thousand leases. */
const BYTES_PER_TURN = 16 * 1024
const MAX_REF_LENGTH = 256

interface Answer {
  /** The size of the message that is answered. */
  readonly bytes: number
  /** The answer's JSON. It is undefined until it is known, and empty if nothing is to be sent. */
  text: string | undefined
}

/** Serves one WebSocket. Its messages are executed and answered in the order of their arrival. */
export class SocketSession implements WebSocketListener, Task {
  readonly queue = 'live'
  readonly #hub: Hub
  readonly #socket: HttpWebSocket
  readonly #writer: ConnectionWriter
  readonly #commands: SocketCommands
  readonly #stopTicks: () => void
  #inbox: Buffer[] = []
  readonly #answers: Answer[] = []
  #pendingBytes = 0
  #inboxBytes = 0
  #incompleteBytes = 0
  #isDropped = false
  #isPaused = false
  /** True during a `subscribe`. Later messages wait, since they may rely on the subscription. */
  #isSubscribing = false
  #isClosed = false

  constructor(hub: Hub, caller: Caller, socket: HttpWebSocket) {
    this.#hub = hub
    this.#socket = socket
    this.#writer = new ConnectionWriter(hub)
    this.#writer.open(socket)
    this.#commands = new SocketCommands(hub, caller, this.#writer)
    this.#stopTicks = hub.onTick(() => {
      this.#commands.tick()
      socket.ping()
    })
  }

  received(message: Buffer): void {
    if (this.#isDropped) return
    this.#inbox.push(message)
    this.#inboxBytes += message.length
    this.#pendingBytes += message.length
    this.#regulate()
    this.#hub.scheduler.add(this)
  }

  receiving(bytes: number): void {
    this.#incompleteBytes = bytes
    this.#countReceived()
  }

  drop(): void {
    this.#isDropped = true
    this.#inbox = []
    this.#socket.abort()
  }

  /** Sends the error to the client, and closes the socket without executing further messages. */
  end(error: HttpError): void {
    this.#isDropped = true
    this.#inbox = []
    this.#socket.write([Buffer.from(JSON.stringify({ type: 'error', ...errorBody(error) }))])
    this.#socket.end()
  }

  #countReceived(): void {
    const bytes = this.#inboxBytes + (this.#isClosed ? 0 : this.#incompleteBytes)
    this.#hub.receiveLimit.set(this, this.#isDropped ? 0 : bytes)
  }

  drained(): void {
    this.#writer.drained()
  }

  /**
   * Messages that have arrived are still executed, since a client may publish and close at once.
   */
  closed(): void {
    this.#isClosed = true
    this.#stopTicks()
    this.#writer.closed()
    this.#commands.unsubscribeAll()
    this.#hub.scheduler.add(this)
  }

  run(): void {
    this.#sendAnswers()
    let count = 0
    let size = 0
    for (const bytes of this.#inbox) {
      if (this.#isSubscribing || count === MESSAGES_PER_TURN || !this.#carryOut(bytes)) break
      count++
      size += bytes.length
      if (size >= BYTES_PER_TURN) break
    }
    this.#inbox = this.#inbox.slice(count)
    this.#inboxBytes -= size
    this.#countReceived()
    if (count > 0) this.#hub.scheduler.add(this)
    this.#regulate()
  }

  /** Starts to execute a message. Returns false if it has to wait. */
  #carryOut(bytes: Buffer): boolean {
    const answer: Answer = { bytes: bytes.length, text: undefined }
    let ref: unknown
    const answered = (fields: object | undefined) => {
      answer.text = fields === undefined ? '' : JSON.stringify({ ...fields, ref })
      this.#hub.scheduler.add(this)
    }
    const refused = (error: unknown) =>
      answered({ type: 'error', ...errorBody(this.#hub.refusalOf(error)) })
    try {
      if (!isUtf8(bytes)) throw new HttpError(400, 'a message is JSON in UTF-8')
      const text = bytes.toString()
      const message = parseMessage(text, 'the message')
      ref = refIn(message)
      if (message['type'] !== 'subscribe') this.#commands.run(message, text).then(answered, refused)
      else if (this.#isClosed) answered(undefined)
      // A subscribe is answered by its first event, which must follow all earlier answers.
      else if (this.#answers.length > 0) return false
      else this.#subscribe(message, ref).then(() => answered(undefined), refused)
    } catch (error) {
      refused(error)
    }
    this.#answers.push(answer)
    return true
  }

  async #subscribe(message: Message, ref: unknown): Promise<void> {
    this.#isSubscribing = true
    try {
      await this.#commands.subscribe(message, ref)
    } finally {
      this.#isSubscribing = false
    }
  }

  #sendAnswers(): void {
    if (this.#answers[0]?.text === undefined) return
    if (!this.#isClosed && !this.#writer.isFreeFor(this)) return
    const open = this.#answers.findIndex(({ text }) => text === undefined)
    const known = this.#answers.splice(0, open < 0 ? this.#answers.length : open)
    for (const { bytes } of known) this.#pendingBytes -= bytes
    const messages = known.flatMap(({ text }) => (text ? Buffer.from(text) : []))
    if (messages.length > 0) this.#writer.write(messages)
  }

  #regulate(): void {
    const count = this.#inbox.length + this.#answers.length
    const isFull = count >= MAX_PENDING_MESSAGES || this.#pendingBytes >= MAX_PENDING_BYTES
    if (isFull === this.#isPaused) return
    this.#isPaused = isFull
    if (isFull) this.#socket.pause()
    else this.#socket.resume()
  }
}

function refIn({ ref }: Message): unknown {
  const isShort = typeof ref === 'string' && ref.length <= MAX_REF_LENGTH
  if (ref === undefined || isShort || Number.isSafeInteger(ref)) return ref
  return refuse('ref', `is a whole number or a string of at most ${MAX_REF_LENGTH} characters`)
}
