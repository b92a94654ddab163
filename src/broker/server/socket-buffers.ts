import type { BrokerConfig } from '../../config/broker-config.ts'
import { INT_MAX, KIB } from '../../config/keys/row.ts'
import type { MemoryAccount } from '../../config/memory-account.ts'
import { AMPLE_BYTES } from '../../config/memory-budgets.ts'
import type { Socket } from '../../env/env.ts'

/** The share of a small node's bound for each direction of all its sockets. */
const SHARE_OF_BOUND = 0.05
/** Kafka's sample configuration has this value, so it counts as unset. */
const SAMPLE_BYTES = 100 * KIB
/** A socket is busy once it has moved this much between two sweeps. Others need no limit. */
const BUSY_BYTES = 64 * KIB
/** The kernel may raise a receive buffer by this much between two reads, so a smaller share is set at once. */
const MIN_TUNED_BYTES = 512 * KIB

const DIRECTIONS = {
  // Unlike SO_SNDBUF, this limit does not count bytes in flight, so it does not slow a long link down.
  send: {
    key: 'socket.send.buffer.bytes',
    call: 'limitUnsent',
    minBytes: 32 * KIB,
    maxShare: 1 / 32,
  },
  // The least buffer is the one with which Linux begins.
  receive: {
    key: 'socket.receive.buffer.bytes',
    call: 'setReceiveBuffer',
    minBytes: 128 * KIB,
    maxShare: 1,
  },
} as const
type Direction = keyof typeof DIRECTIONS

/**
 * Limits what the kernel holds for the connections in one direction, since that counts for a
 * container. Setting a receive buffer ends the kernel's own tuning for good, and the system may
 * grant far less than that would. So it is set as late as possible.
 */
export class SocketBuffers {
  readonly #direction: Direction
  readonly #account: MemoryAccount
  /** The budget while the node is empty. */
  readonly #fullBytes: number
  /** The highest limit of a socket, or Infinity if the kernel decides. */
  readonly #maxBytes: number
  /** The most that each socket may hold that has been busy, and the sum of that. */
  readonly #sizes = new Map<Socket, number>()
  #sumBytes = 0
  readonly #limited = new WeakSet<Socket>()
  readonly #movedBytes = new Map<Socket, number>()

  constructor(config: BrokerConfig, direction: Direction) {
    const boundBytes = config.memory.bound?.bytes ?? Infinity
    const keyBytes = config.get(DIRECTIONS[direction].key)
    const followsBound = keyBytes === SAMPLE_BYTES && boundBytes < AMPLE_BYTES
    const isChosen = keyBytes !== SAMPLE_BYTES && keyBytes >= 0
    this.#direction = direction
    this.#account = config.memory.account
    this.#fullBytes = followsBound ? SHARE_OF_BOUND * boundBytes : Infinity
    // Linux doubles the value that Kafka sets.
    this.#maxBytes = isChosen
      ? Math.min(2 * keyBytes, INT_MAX)
      : DIRECTIONS[direction].maxShare * this.#fullBytes
  }

  get #budgetBytes(): number {
    return this.#fullBytes * this.#account.shareOfBuffers
  }

  /** Counts bytes that were read, or are about to be written. */
  count(socket: Socket, bytes: number): void {
    if (this.#maxBytes === Infinity) return
    const movedBytes = (this.#movedBytes.get(socket) ?? 0) + bytes
    this.#movedBytes.set(socket, movedBytes < BUSY_BYTES ? movedBytes : 0)
    if (movedBytes < BUSY_BYTES) return
    if (!this.#sizes.has(socket)) this.#sizes.set(socket, 0)
    // What the kernel has accepted cannot be taken back, so a socket gets only what others leave.
    const leftBytes = this.#budgetBytes - this.#sumBytes + this.#sizes.get(socket)!
    if (!this.#leaveToKernel(socket, leftBytes)) this.#limit(socket, this.#shareWithin(leftBytes))
  }

  closed(socket: Socket): void {
    this.#sumBytes -= this.#sizes.get(socket) ?? 0
    this.#sizes.delete(socket)
  }

  /** Shrinks the sockets that became large before others were busy. */
  sweep(): void {
    this.#movedBytes.clear()
    const shareBytes = this.#shareWithin(Infinity)
    for (const [socket, bytes] of this.#sizes) {
      if (this.#sumBytes <= this.#budgetBytes) return
      if (bytes > shareBytes) this.#limit(socket, shareBytes)
    }
  }

  /** Returns true if the kernel may go on tuning a receive buffer, and notes the size of that. */
  #leaveToKernel(socket: Socket, leftBytes: number): boolean {
    if (this.#direction === 'send' || this.#limited.has(socket)) return false
    const buffer = socket.receiveBuffer?.()
    if (buffer === undefined) return true
    // Who asks for more than the system grants wants a large buffer.
    if (this.#budgetBytes === Infinity) return this.#maxBytes > buffer.maxSetBytes
    const shareBytes = this.#shareWithin(Infinity)
    if (shareBytes < MIN_TUNED_BYTES || buffer.bytes > Math.max(leftBytes, shareBytes)) return false
    this.#note(socket, buffer.bytes)
    return true
  }

  #shareWithin(leftBytes: number): number {
    const bytes = Math.min(this.#maxBytes, this.#budgetBytes / this.#sizes.size, leftBytes)
    return Math.max(DIRECTIONS[this.#direction].minBytes, Math.floor(bytes))
  }

  #limit(socket: Socket, bytes: number): void {
    if (this.#limited.has(socket) && bytes === this.#sizes.get(socket)) return
    this.#limited.add(socket)
    this.#note(socket, bytes)
    socket[DIRECTIONS[this.#direction].call]?.(bytes)
  }

  #note(socket: Socket, bytes: number): void {
    this.#sumBytes += bytes - this.#sizes.get(socket)!
    this.#sizes.set(socket, bytes)
  }
}
