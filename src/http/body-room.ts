import { MIB } from '../config/keys/row.ts'
import { MEMORY_KEY } from '../config/memory-budgets.ts'
import { mebibytes, type NodeMemory } from '../config/node-memory.ts'
import type { Clock } from '../env/env.ts'
import { HttpError } from './http-error.ts'

/** A body of this size takes no more memory than the buffers of its connection. */
export const SMALL_BODY_BYTES = 64 * 1024
/** What the process of the services takes without any body. */
const IDLE_BYTES = 40 * MIB
/** A body is copied as it is gathered, parsed, decoded and sent on. */
const BYTES_PER_BODY_BYTE = 8
/** A full node still takes two records of the default size limit, in Base64. */
const MIN_BYTES = 3 * MIB
/** A body that has waited this long still has 3 s of the shortest time limit for its upload. */
const WAIT_MS = 5_000

/** The part of the room that one body has. */
export interface Claim {
  /**
   * Claims the size that a request announces, before any of it is read. A size beyond the
   * `maxBytes` of the gateway is left to it, unless the room is the lower bound.
   */
  announce(bytes: number, maxBytes: number): Promise<void> | undefined
  /** Returns a promise if the body must wait for room. Throws or rejects with `HttpError`. */
  grow(bytes: number): Promise<void> | undefined
  release(): void
}

interface Body {
  readonly address: string
  heldBytes: number
  isReleased: boolean
}

const rooms = new WeakMap<NodeMemory, BodyRoom>()

/** The memory for the large bodies of all gateways of a node. It limits nothing in ample memory. */
export class BodyRoom {
  readonly #memory: NodeMemory
  readonly #clock: Pick<Clock, 'after'>
  readonly #ofAddresses = new Map<string, number>()
  /** One attempt for each waiting body, the oldest first. The limits on connections bound them. */
  readonly #waiting = new Set<() => void>()
  #usedBytes = 0

  /** `clock` is the machine's, which tests do not move. */
  static of(memory: NodeMemory, clock: Pick<Clock, 'after'>): BodyRoom {
    return rooms.getOrInsertComputed(memory, () => new BodyRoom(memory, clock))
  }

  private constructor(memory: NodeMemory, clock: Pick<Clock, 'after'>) {
    this.#memory = memory
    this.#clock = clock
  }

  claimFor(address: string): Claim {
    const body: Body = { address, heldBytes: 0, isReleased: false }
    const grow = (bytes: number) => {
      if (!(bytes > Math.max(SMALL_BODY_BYTES, body.heldBytes))) return undefined
      this.#mustEverFit(bytes)
      return this.#take(body, bytes) ? undefined : this.#wait(body, bytes)
    }
    return {
      grow,
      announce: (bytes, maxBytes) =>
        bytes > maxBytes ? void this.#mustEverFit(maxBytes) : grow(bytes),
      release: () => {
        body.isReleased = true
        if (body.heldBytes === 0) return
        this.#count(body, 0)
        for (const attempt of this.#waiting) attempt()
      },
    }
  }

  get #maxBytes(): number {
    const { bound, roomForServices } = this.#memory
    if (bound === undefined) return Infinity
    return Math.max(MIN_BYTES, Math.floor((roomForServices - IDLE_BYTES) / BYTES_PER_BODY_BYTE))
  }

  get #boundText(): string {
    return `${MEMORY_KEY} of ${mebibytes(this.#memory.bound?.bytes ?? Infinity)}`
  }

  #mustEverFit(bytes: number): void {
    const maxBytes = this.#maxBytes
    if (bytes <= maxBytes) return
    const reason = `a body has at most ${maxBytes} bytes within ${this.#boundText}`
    throw new HttpError(413, `${reason}; send smaller ones, or give the node more memory`)
  }

  /** An address with several bodies may have half of the room, or the least room if that is more. */
  #take(body: Body, bytes: number): boolean {
    // Nothing would release the room of a request that has closed, and its reading fails anyway.
    if (body.isReleased) return true
    const maxBytes = this.#maxBytes
    const ownBytes = (this.#ofAddresses.get(body.address) ?? 0) - body.heldBytes
    const hasShare = ownBytes === 0 || ownBytes + bytes <= Math.max(maxBytes / 2, MIN_BYTES)
    if (!hasShare || this.#usedBytes - body.heldBytes + bytes > maxBytes) return false
    this.#count(body, bytes)
    return true
  }

  #count(body: Body, bytes: number): void {
    const ownBytes = (this.#ofAddresses.get(body.address) ?? 0) + bytes - body.heldBytes
    this.#usedBytes += bytes - body.heldBytes
    body.heldBytes = bytes
    if (ownBytes === 0) this.#ofAddresses.delete(body.address)
    else this.#ofAddresses.set(body.address, ownBytes)
  }

  #wait(body: Body, bytes: number): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const attempt = () => {
      if (!this.#take(body, bytes)) return
      this.#waiting.delete(attempt)
      timer.cancel()
      resolve()
    }
    const timer = this.#clock.after(WAIT_MS, () => {
      // The room also grows as the broker's account empties.
      attempt()
      if (!this.#waiting.delete(attempt)) return
      const reason = `too many large requests are in progress for ${this.#boundText}`
      reject(new HttpError(503, `${reason}; try again later`, { 'retry-after': '1' }))
    })
    this.#waiting.add(attempt)
    return promise
  }
}
