import type { Clock, HttpRequest } from '../../../env/env.ts'
import { Shares } from '../../../http/shares.ts'
import { StatusError } from '../status.ts'

const MAX_BYTES = 256 * 1024 * 1024
/** Each waiting request holds a full HTTP/2 window of its stream in memory. */
const MAX_WAITING = 700
/**
 * The wait for memory is limited, since stalled streams keep theirs and calls may lack a deadline.
 */
const MAX_WAIT_MS = 30_000
const CANCELLED = new StatusError('CANCELLED', 'The call is over.')

interface Waiter {
  readonly client: string
  readonly bytes: number
  admit(): void
}

/**
 * Limits the memory of large requests. One client may have half of it, and half of the places in
 * the queue. Requests wait, since a refused client sends all again after growing pauses.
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

  /** Waits until there is room. The caller must not hold memory meanwhile. */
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
