import type { Clock } from '../../../env/env.ts'
import { pause, within } from '../../../env/pause.ts'
import type { Handlers } from '../methods.ts'

/** A stream that has had messages within this time is busy, and its messages are not delayed. */
const QUIET_MS = 250
const MAX_WAIT_MS = 20
/** Messages are delayed by this much, for the answer to Publish to be written and read. */
const LEAD_MS = 3
/** A stream's first messages are delayed for longer, since a new client is slow. */
const FIRST_LEAD_MS = 40

/**
 * Keeps a message from overtaking the answer to its Publish on a quiet stream. Pub/Sub does not
 * promise that, but is so slow that tests, also Google's own, look for the id in their listener.
 */
export class ResponseOrder {
  readonly #clock: Clock
  readonly #running = new Set<Promise<unknown>>()
  #answeredMs = Number.NEGATIVE_INFINITY

  /** `clock` must follow the machine's time. */
  constructor(clock: Clock) {
    this.#clock = clock
  }

  publish(handle: Handlers['Publish']): Handlers['Publish'] {
    return async (request, call) => {
      const answer = handle(request, call)
      this.#running.add(answer)
      try {
        return await answer
      } finally {
        this.#running.delete(answer)
        this.#answeredMs = this.#clock.monotonicMs()
      }
    }
  }

  /** Wraps StreamingPull to delay messages. The handler must wait for each `send` of messages. */
  streamingPull(handle: Handlers['StreamingPull']): Handlers['StreamingPull'] {
    return (requests, send, call) => {
      let sentMs = Number.NEGATIVE_INFINITY
      const sendLater: typeof send = async (response) => {
        if (response.receivedMessages?.length) {
          const nowMs = this.#clock.monotonicMs()
          const leadMs = Number.isFinite(sentMs) ? LEAD_MS : FIRST_LEAD_MS
          const mayOvertake = this.#running.size > 0 || nowMs - this.#answeredMs < leadMs
          if (mayOvertake && nowMs - sentMs > QUIET_MS) await this.#answered(leadMs)
          sentMs = nowMs
        }
        return send(response)
      }
      return handle(requests, sendLater, call)
    }
  }

  async #answered(leadMs: number): Promise<void> {
    await within(this.#clock, MAX_WAIT_MS, Promise.allSettled(this.#running), () => undefined)
    await pause(this.#clock, leadMs)
  }
}
