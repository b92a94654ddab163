import type { Socket, Timer } from '../../../env/env.ts'
import { isSentApart } from '../packets/encode-publish.ts'
import type { ConnectionContext } from './context.ts'

/** With so many bytes unsent, a client gets no further messages. They stay in the log. */
const FULL_BYTES = 64 * 1024
/** With so many bytes of answers unsent, the client is not read either. */
const MAX_ANSWER_BYTES = 64 * 1024

export interface WriterListener {
  /** Called when the writer was full and has room again. */
  drained(): void
  /** Called when the client has read nothing for the whole send timeout. */
  stalled(): void
}

/** Sends the packets of one turn of the event loop with one write. */
export class ConnectionWriter {
  readonly #socket: Socket
  readonly #context: ConnectionContext
  readonly #listener: WriterListener
  #chunks: Buffer[] | undefined
  #bytes = 0
  #answerBytes = 0
  #wasFull = false
  #stallTimer: Timer | undefined
  #isClosed = false

  constructor(socket: Socket, context: ConnectionContext, listener: WriterListener) {
    this.#socket = socket
    this.#context = context
    this.#listener = listener
  }

  get canTakeMore(): boolean {
    return !this.#isClosed && this.#bytes + this.#socket.queuedBytes < FULL_BYTES
  }

  send(chunk: Buffer): void {
    if (this.#isClosed) return
    this.#bytes += chunk.length
    if (this.#chunks !== undefined) this.#chunks.push(chunk)
    else {
      this.#chunks = [chunk]
      this.#context.writes.add(() => this.#flush())
    }
  }

  /**
   * Sends an answer, and returns false if the client must not be read until `drained`. Messages
   * never pause reading, or a client that reads only after it has written would wait for ever.
   */
  answer(packet: Buffer): boolean {
    this.send(packet)
    if (this.canTakeMore || this.#isClosed) return true
    this.#answerBytes += packet.length
    return this.#answerBytes < MAX_ANSWER_BYTES
  }

  /** Writes the waiting packets, and ignores all later ones. */
  close(): void {
    this.#flush()
    this.#isClosed = true
    this.#stallTimer?.cancel()
  }

  #flush(): void {
    const chunks = this.#chunks
    if (chunks === undefined) return
    this.#wasFull ||= !this.canTakeMore
    this.#context.counters.sentBytes += this.#bytes
    this.#chunks = undefined
    this.#bytes = 0
    this.#socket.write(joined(chunks), this.#wasFull ? () => this.#taken() : undefined)
    if (this.#stallTimer === undefined && this.#socket.queuedBytes > 0) this.#watch()
  }

  #taken(): void {
    if (!this.#wasFull || !this.canTakeMore) return
    this.#wasFull = false
    this.#answerBytes = 0
    this.#listener.drained()
  }

  #watch(): void {
    const { clock, settings } = this.#context
    const progress = this.#socket.writeProgress
    this.#stallTimer = clock.after(settings.sendTimeoutMs, () => {
      this.#stallTimer = undefined
      if (this.#socket.queuedBytes === 0) return
      if (this.#socket.writeProgress === progress) this.#listener.stalled()
      else this.#watch()
    })
  }
}

/** Concatenates each run of small chunks, and leaves the large chunks as they are. */
function joined(chunks: readonly Buffer[]): readonly Buffer[] {
  if (chunks.length === 1) return chunks
  const result: Buffer[] = []
  let from = 0
  for (let at = 0; at <= chunks.length; at++) {
    const chunk = chunks[at]
    if (chunk !== undefined && !isSentApart(chunk)) continue
    if (at > from) result.push(Buffer.concat(chunks.slice(from, at)))
    if (chunk !== undefined) result.push(chunk)
    from = at + 1
  }
  return result
}
