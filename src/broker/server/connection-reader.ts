import { ApiKey } from '#protocol'
import type { Clock, Socket } from '../../env/env.ts'
import type { FrameDecoder } from '../../wire/frame-decoder.ts'
import type { FrameMemory } from '../../wire/frame-memory.ts'
import { ArrivalTime } from './arrival-time.ts'
import type { ConnectedClient } from './connected-client.ts'
import { type ConnectionState, type Reading, readingOf } from './read-rules.ts'
import { ReceiveDeadline } from './receive-deadline.ts'
import type { RequestDispatcher } from './request-dispatcher.ts'
import type { ResponseQueue } from './response-queue.ts'
import type { ServerLimits } from './server-limits.ts'
import type { UnsentResponses } from './unsent-responses.ts'

/**
 * The share of the frame timeout that applies once request memory stays exhausted. The timeout is
 * shorter then, because a stalled client stops all others.
 */
const SHARE_WITHOUT_MEMORY = 0.1
/**
 * The lowest effective limit on a connection's unsent responses. Below this size, the socket does
 * not reliably report when everything has been sent.
 */
const MIN_RESPONSE_BYTES = 64 * 1024
/** What a connection can take without waiting in line: the bytes it reads ahead, and one read. */
const LITTLE_BYTES = 128 * 1024

/** The line of connections that wait for request memory. */
export interface MemoryLine {
  /** The connection whose incomplete frame is read although memory is exhausted. */
  readonly firstInLine: ConnectionReader | undefined
  changed(reader: ConnectionReader, reading: Reading): void
  frameCompleted(reader: ConnectionReader): void
}

interface ReaderHost {
  readonly clock: Clock
  readonly nowMs: number
  readonly limits: ServerLimits
  readonly memory: FrameMemory
  readonly readThrottle: MemoryLine
}

interface ConnectionParts {
  readonly socket: Socket
  readonly client: ConnectedClient
  readonly decoder: FrameDecoder
  readonly dispatcher: RequestDispatcher
  readonly responses: ResponseQueue
  readonly unsent: UnsentResponses
}

/** Pauses and resumes the socket of one connection as `readingOf` says, and times its frames. */
export class ConnectionReader implements ConnectionState {
  phase: ConnectionState['phase'] = 'open'
  isFrameWaiting = false
  /** True while the next request waits: for `admit`, or for a raw SASL token to be checked. */
  isHeld = false
  /** Such a producer is told of no loss, and sends nothing again. */
  hasUsedAcksZero = false
  readonly arrival: ArrivalTime
  readonly #host: ReaderHost
  readonly #parts: ConnectionParts
  /** Deadline of the incomplete frame at the end of the stream. */
  readonly #deadline = new ReceiveDeadline()
  #reading: Reading = 'reads'

  constructor(host: ReaderHost, parts: ConnectionParts) {
    this.#host = host
    this.#parts = parts
    this.arrival = new ArrivalTime(host.clock, parts.socket)
  }

  get isReading(): boolean {
    return this.#reading === 'reads'
  }

  /** Called when the received bytes have been split into frames. */
  decoded(hasStartedRequests: boolean): void {
    const { nowMs, readThrottle } = this.#host
    if (!this.isReceivingFrame) this.#deadline.end()
    else if (hasStartedRequests || this.#deadline.sinceMs === undefined) this.#deadline.begin(nowMs)
    if (hasStartedRequests || this.isFrameWaiting) readThrottle.frameCompleted(this)
    this.update()
  }

  /** Must be called after each change that may let the connection be read, or stop it. */
  update(): void {
    const reading = readingOf(this, this.#host.memory)
    if (reading !== this.#reading) this.#change(reading)
    if (!this.isReading && this.#parts.client.appendQueue?.isBusy) this.arrival.fallBehind()
    this.arrival.update(this.isReading && !this.isFrameWaiting && !this.isReceivingFrame)
  }

  #change(reading: Reading): void {
    const { nowMs, readThrottle } = this.#host
    const wasReading = this.isReading
    this.#reading = reading
    readThrottle.changed(this, reading)
    if (this.isReading) {
      this.#deadline.resume(nowMs)
      this.#parts.socket.resume()
    } else if (wasReading) {
      this.#deadline.pause(nowMs)
      this.#parts.socket.pause()
    }
  }

  /**
   * Reports whether the incomplete frame has missed its deadline. Waiting behind another incomplete
   * frame counts: such frames may hold all memory together, and without reading the broker cannot
   * tell which of their clients are gone. A producer with acks=0 would lose its records, and waits on.
   */
  checkIsTooSlow(lacksMemory: boolean, isLineMoving: boolean): boolean {
    const { nowMs, limits } = this.#host
    const deadline = this.#deadline
    if (!this.isReading && (this.#reading === 'waits' || !isLineMoving || this.hasUsedAcksZero)) {
      deadline.resume(nowMs)
      deadline.pause(nowMs)
      return false
    }
    const { partialBytes } = this.#parts.decoder
    const behindMs = deadline.behindMs(nowMs, partialBytes, limits.frameMinBytesPerSecond)
    return behindMs > limits.frameMs * (lacksMemory && this.isReading ? SHARE_WITHOUT_MEMORY : 1)
  }

  /** True if the stream ends in an incomplete frame. */
  get isReceivingFrame(): boolean {
    return this.#parts.decoder.partialBytes > 0
  }

  /** True if records with acks=0 may have been sent that no request has taken yet. */
  get mayHoldRecords(): boolean {
    return this.hasUsedAcksZero && (!this.isReading || this.isReceivingFrame || this.isFrameWaiting)
  }

  /** When the incomplete frame began, or `Number.MAX_VALUE` without one. */
  get partialSinceMs(): number {
    return this.#deadline.sinceMs ?? Number.MAX_VALUE
  }

  /** The memory of the frames that have not started, and of a request such as a waiting Fetch. */
  get heldBytes(): number {
    return this.#parts.decoder.heldBytes + this.#parts.responses.waitingRequestBytes
  }

  get holdsMuch(): boolean {
    return this.heldBytes > LITTLE_BYTES
  }

  /** A quota does not delay a frame whose memory others wait for. The next pause is longer then. */
  get isThrottled(): boolean {
    return this.#parts.dispatcher.isThrottled && !(this.#host.memory.isExhausted && this.holdsMuch)
  }

  get responsesPileUp(): boolean {
    const { sizeBytes } = this.#parts.unsent
    if (sizeBytes < MIN_RESPONSE_BYTES) return false
    return sizeBytes >= this.#host.limits.connectionResponseBytes
  }

  get waitsBriefly(): boolean {
    if (this.#parts.client.appendQueue?.isBusy) return true
    return !this.hasRequestInProgress && !this.isHeld
  }

  get waitingBytes(): number {
    return this.#parts.decoder.waitingBytes
  }

  get hasRequestInProgress(): boolean {
    return this.#parts.responses.length > 0
  }

  get frameBytes(): number {
    return this.#parts.decoder.frameBytes
  }

  get hasRoom(): boolean {
    return this.#parts.decoder.hasRoom
  }

  get isFirstInLine(): boolean {
    return this.#host.readThrottle.firstInLine === this
  }

  get isProducing(): boolean {
    const { decoder, dispatcher } = this.#parts
    const { head } = decoder
    return (head.length < 2 ? dispatcher.apiKey : head.readInt16BE(0)) === ApiKey.Produce
  }

  get isOfNode(): boolean {
    return this.#parts.dispatcher.servesNode(this.#parts.decoder.head)
  }
}
