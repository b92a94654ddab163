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

/** The part of the room that one body has. Its methods throw or reject with `HttpError`. */
export interface Claim {
  /** Counts the bytes that have arrived. Returns a promise if the body must wait for room. */
  grow(bytes: number): Promise<void> | undefined
  /**
   * The same for a whole body, which will free its room without its client's help. A second call
   * does not wait.
   */
  use(bytes: number): Promise<void> | undefined
  release(): void
}

interface Body {
  readonly address: string
  heldBytes: number
  state: 'arriving' | 'in use' | 'released'
}

const rooms = new WeakMap<NodeMemory, BodyRoom>()

/**
 * The memory for the large bodies of all gateways of a node. Only bytes that have arrived count. It
 * limits nothing in ample memory.
 */
export class BodyRoom {
  readonly #memory: NodeMemory
  readonly #clock: Pick<Clock, 'after'>
  readonly #ofAddresses = new Map<string, number>()
  /** One attempt for each waiting body, the oldest first. The limits on connections bound them. */
  readonly #waiting = new Set<() => void>()
  readonly #holders = new Set<Body>()
  /**
   * Parts of bodies may fill the room, and wait for each other. One of them may then exceed it,
   * which costs little, since the others are not copied yet.
   */
  #exceeding: Body | undefined
  #usedBytes = 0

  /** `clock` is the machine's, which tests do not move. */
  static of(memory: NodeMemory, clock: Pick<Clock, 'after'>): BodyRoom {
    return rooms.getOrInsertComputed(memory, () => new BodyRoom(memory, clock))
  }

  private constructor(memory: NodeMemory, clock: Pick<Clock, 'after'>) {
    this.#memory = memory
    this.#clock = clock
  }

  /** Throws `HttpError` if a body of this size would not fit even alone. */
  mustEverFit(bytes: number): void {
    if (!(bytes > MIN_BYTES && bytes > this.#maxBytes)) return
    const reason = `a body has at most ${this.#maxBytes} bytes within ${this.#boundText}`
    throw new HttpError(413, `${reason}; send smaller ones, or give the node more memory`)
  }

  claimFor(address: string): Claim {
    const body: Body = { address, heldBytes: 0, state: 'arriving' }
    const claim = (bytes: number, state: Body['state']) => {
      this.mustEverFit(bytes)
      const take = () => this.#take(body, bytes, state)
      if (take()) return undefined
      if (body.state === 'in use') throw this.#noRoom()
      return this.#wait(take)
    }
    return {
      grow: (bytes) => claim(bytes, 'arriving'),
      use: (bytes) => claim(bytes, 'in use'),
      release: () => {
        body.state = 'released'
        if (!this.#holders.delete(body)) return
        if (this.#exceeding === body) this.#exceeding = undefined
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

  #noRoom(): HttpError {
    const reason = `too many large requests are in progress for ${this.#boundText}`
    return new HttpError(503, `${reason}; try again later`, { 'retry-after': '1' })
  }

  #take(body: Body, bytes: number, state: Body['state']): boolean {
    // Nothing would release the room of a request that has closed, and its reading fails anyway.
    if (body.state === 'released') return true
    if (bytes > Math.max(SMALL_BODY_BYTES, body.heldBytes) && !this.#enlarge(body, bytes))
      return false
    body.state = state
    return true
  }

  #enlarge(body: Body, bytes: number): boolean {
    const rivals = this.#exceeding === body ? undefined : this.#rivalsOf(body, bytes)
    if (rivals !== undefined) {
      const willFree = (each: Body) => each !== body && each.state === 'in use'
      if (this.#exceeding !== undefined || rivals.some(willFree)) return false
      this.#exceeding = body
    }
    this.#holders.add(body)
    this.#count(body, bytes)
    return true
  }

  /**
   * Returns the bodies that leave no room for this size, or undefined if it fits. An address with
   * several bodies may have half of the room, or the least room if that is more.
   */
  #rivalsOf({ address, heldBytes }: Body, bytes: number): IteratorObject<Body> | undefined {
    const maxBytes = this.#maxBytes
    if (this.#usedBytes - heldBytes + bytes > maxBytes) return this.#holders.values()
    const ownBytes = (this.#ofAddresses.get(address) ?? 0) - heldBytes
    if (ownBytes === 0 || ownBytes + bytes <= Math.max(maxBytes / 2, MIN_BYTES)) return undefined
    return this.#holders.values().filter((each) => each.address === address)
  }

  #count(body: Body, bytes: number): void {
    const ownBytes = (this.#ofAddresses.get(body.address) ?? 0) + bytes - body.heldBytes
    this.#usedBytes += bytes - body.heldBytes
    body.heldBytes = bytes
    if (ownBytes === 0) this.#ofAddresses.delete(body.address)
    else this.#ofAddresses.set(body.address, ownBytes)
  }

  #wait(take: () => boolean): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const attempt = () => {
      if (!take()) return
      this.#waiting.delete(attempt)
      timer.cancel()
      resolve()
    }
    const timer = this.#clock.after(WAIT_MS, () => {
      // The room also grows as the broker's account empties.
      attempt()
      if (this.#waiting.delete(attempt)) reject(this.#noRoom())
    })
    this.#waiting.add(attempt)
    return promise
  }
}
