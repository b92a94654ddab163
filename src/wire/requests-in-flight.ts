import type { Clock, NetworkError, Timer } from '../env/env.ts'
import type { FramedConnection } from './framed-connection.ts'

/** Called for each part of a large response to this request or one before it, except the last. */
export type OnBytes = (sizeBytes: number) => void

export interface RequestsOwner {
  /** The connection of the requests, unless it is still opening. */
  connection(): FramedConnection | undefined
  /** Must close the connection, and call `reject`. */
  fail(code: 'ETIMEDOUT' | 'EPROTO', reason: string): void
}

interface InFlight {
  readonly correlationId: number
  readonly sentMs: number
  readonly onBytes: OnBytes | undefined
  readonly resolve: (frame: Buffer) => void
  readonly reject: (error: NetworkError) => void
  deadline: Timer | undefined
}

/** A response counts as large from this size on. A refusal is smaller, however it is split. */
const LARGE_BYTES = 1024

/**
 * The requests of one connection that wait for their responses, which come in order. A timeout
 * counts from the last byte that has arrived, and does not end while a large request is leaving.
 */
export class RequestsInFlight {
  readonly #clock: Clock
  readonly #owner: RequestsOwner
  readonly #requests: InFlight[] = []
  #heardMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, owner: RequestsOwner) {
    this.#clock = clock
    this.#owner = owner
  }

  get count(): number {
    return this.#requests.length
  }

  /** How long the first request has been waiting without a byte; 0 without one. */
  get silentMs(): number {
    const [first] = this.#requests
    return first === undefined ? 0 : this.#silentMsOf(first)
  }

  /** Resolves to the response. Must be called once the request is sent or queued. */
  responseTo(correlationId: number, timeoutMs: number, onBytes?: OnBytes): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const sentMs = this.#clock.monotonicMs()
      const request = { correlationId, sentMs, onBytes, resolve, reject, deadline: undefined }
      this.#requests.push(request)
      this.#watch(request, timeoutMs, timeoutMs)
    })
  }

  /** Takes bytes that are no whole response to one of these requests. */
  arriving(sizeBytes: number): void {
    this.#heardMs = this.#clock.monotonicMs()
    if ((this.#owner.connection()?.partialBytes ?? 0) < LARGE_BYTES) return
    for (const { onBytes } of this.#requests) onBytes?.(sizeBytes)
  }

  arrived(frame: Buffer): void {
    this.#heardMs = this.#clock.monotonicMs()
    const [next] = this.#requests
    if (next === undefined || frame.length < 4 || frame.readInt32BE(0) !== next.correlationId) {
      this.#owner.fail('EPROTO', 'unexpected response')
      return
    }
    this.#requests.shift()
    next.deadline?.cancel()
    next.resolve(frame)
  }

  reject(error: NetworkError): void {
    for (const { deadline, reject } of this.#requests.splice(0)) {
      deadline?.cancel()
      reject(error)
    }
  }

  #watch(request: InFlight, timeoutMs: number, delayMs: number): void {
    const progress = () => this.#owner.connection()?.sendProgress ?? -1
    const before = progress()
    request.deadline = this.#clock.after(delayMs, () => {
      const isLeaving = progress() !== -1 && progress() !== before
      const leftMs = isLeaving ? timeoutMs : timeoutMs - this.#silentMsOf(request)
      if (leftMs >= 1) this.#watch(request, timeoutMs, Math.ceil(leftMs))
      else this.#owner.fail('ETIMEDOUT', `no answer within ${timeoutMs} ms`)
    })
  }

  #silentMsOf({ sentMs }: InFlight): number {
    return this.#clock.monotonicMs() - Math.max(sentMs, this.#heardMs)
  }
}
