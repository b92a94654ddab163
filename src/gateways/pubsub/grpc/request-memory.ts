import type { Clock, HttpRequest } from '../../../env/env.ts'
import { Shares } from '../../../http/shares.ts'
import { StatusError } from '../status.ts'

const MAX_BYTES = 256 * 1024 * 1024
/** Each waiting request holds a full HTTP/2 window of its stream in memory. */
const MAX_WAITING = 700
/** Streams that stop within a message keep their memory for long, and a call may have no deadline. */
const MAX_WAIT_MS = 30_000
const CANCELLED = new StatusError('CANCELLED', 'The call is over.')

interface Waiter {
  readonly client: string
  readonly bytes: number
  admit(): void
}

/**
 * The memory of a port's large requests. One client may have half of it, and of the places to wait
 * for it. A refusal would cost more: the client sends all again, after pauses that grow fourfold.
 */
export class RequestMemory {
  readonly #bytes = new Shares(MAX_BYTES)
  readonly #places = new Shares(MAX_WAITING)
  readonly #waiting = new Set<Waiter>()
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Throws `StatusError` if there is no room. */
  take(client: string, bytes: number): void {
    if (!this.#bytes.take(client, bytes)) throw noRoom()
  }

  /** Waits for room. The caller must hold none meanwhile. Rejects with `StatusError`. */
  async takeInTurn(
    client: string,
    bytes: number,
    request: Pick<HttpRequest, 'onClose'>,
  ): Promise<void> {
    if (this.#bytes.take(client, bytes)) return
    if (!this.#places.take(client, 1)) throw noRoom()
    await new Promise<void>((resolve, reject) => {
      const end = (error?: StatusError) => {
        this.#waiting.delete(waiter)
        timer.cancel()
        if (error === undefined) resolve()
        else reject(error)
      }
      const waiter = { client, bytes, admit: end }
      const timer = this.#clock.after(MAX_WAIT_MS, () => end(noRoom()))
      this.#waiting.add(waiter)
      request.onClose(() => end(CANCELLED))
    }).finally(() => this.#places.release(client, 1))
  }

  release(client: string, bytes: number): void {
    this.#bytes.release(client, bytes)
    for (const waiter of this.#waiting) {
      if (this.#bytes.take(waiter.client, waiter.bytes)) waiter.admit()
    }
  }
}

function noRoom(): StatusError {
  return new StatusError('UNAVAILABLE', 'Too many large requests are in progress.')
}
