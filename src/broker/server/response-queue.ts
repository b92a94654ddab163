import { bigBuffers } from '../../base/big-buffers.ts'
import type { FrameMemory } from '../../wire/frame-memory.ts'
import { NO_RESPONSE } from '../api/request-context.ts'
import type { Usage } from '../quota/usage.ts'
import type { ApiEntry } from './api-entries.ts'
import type { RequestDispatcher } from './request-dispatcher.ts'
import type { GivenResponse, Outcome } from './response-encoding.ts'

/** A request whose handler returned a promise. */
interface PendingRequest {
  readonly entry: ApiEntry
  readonly version: number
  readonly correlationId: number
  /** Request memory held until the request is answered. */
  readonly chargedBytes: number
  /** Pooled frame memory to release when the handler is done. */
  readonly frame: Buffer | undefined
  readonly usage: Usage | undefined
  outcome: Outcome | undefined
}

/** The connection as its `ResponseQueue` sees it. */
export interface ResponseReceiver {
  /** Called in the order of the requests. */
  deliver(outcome: Outcome): void
  /** Called when a handler has finished and every response that was ready has been delivered. */
  settled(): void
  failed(entry: ApiEntry, version: number, error: unknown): void
}

/** Puts the responses of one connection into the order of its requests. */
export class ResponseQueue {
  readonly #memory: FrameMemory
  readonly #dispatcher: RequestDispatcher
  readonly #receiver: ResponseReceiver
  readonly #pending: PendingRequest[] = []
  #isClosed = false

  constructor(memory: FrameMemory, dispatcher: RequestDispatcher, receiver: ResponseReceiver) {
    this.#memory = memory
    this.#dispatcher = dispatcher
    this.#receiver = receiver
  }

  /** Number of requests whose responses are not delivered yet. */
  get length(): number {
    return this.#pending.length
  }

  /** The API of the latest request whose response is not delivered yet. */
  get last(): ApiEntry | undefined {
    return this.#pending.at(-1)?.entry
  }

  get waitingRequestBytes(): number {
    const [first] = this.#pending
    return first === undefined || first.entry.pipelined ? 0 : first.chargedBytes
  }

  responded(
    entry: ApiEntry,
    version: number,
    correlationId: number,
    response: GivenResponse,
    usage: Usage | undefined,
  ): void {
    const outcome = this.#dispatcher.encode(entry, version, correlationId, response, usage)
    if (this.#pending.length === 0) this.#receiver.deliver(outcome)
    else if (outcome !== NO_RESPONSE) {
      const frame = undefined
      const chargedBytes = 0
      this.#pending.push({ entry, version, correlationId, chargedBytes, frame, usage, outcome })
    }
  }

  await(pending: PendingRequest, response: Promise<GivenResponse>): void {
    this.#memory.charge(pending.chargedBytes)
    this.#pending.push(pending)
    response.then(
      (value) => this.#settled(pending, value),
      (error) => {
        this.#memory.release(pending.chargedBytes)
        this.#receiver.failed(pending.entry, pending.version, error)
      },
    )
  }

  #settled(settled: PendingRequest, response: GivenResponse): void {
    this.#memory.release(settled.chargedBytes)
    if (settled.frame !== undefined) bigBuffers.release(settled.frame)
    if (this.#isClosed) return
    try {
      const { entry, version, correlationId, usage } = settled
      settled.outcome = this.#dispatcher.encode(entry, version, correlationId, response, usage)
    } catch (error) {
      this.#receiver.failed(settled.entry, settled.version, error)
      return
    }
    const pending = this.#pending
    while (pending.length > 0 && pending[0]!.outcome !== undefined) {
      this.#receiver.deliver(pending.shift()!.outcome!)
    }
    // The receiver is told even if nothing was delivered, as for a Produce with acks=0.
    this.#receiver.settled()
  }

  /** Forgets the requests in progress, which then get no response. */
  clear(): void {
    this.#pending.length = 0
  }

  /** Closes the queue. Handlers that finish later only release their memory. */
  close(): void {
    this.#isClosed = true
  }
}
