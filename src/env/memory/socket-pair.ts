import { type Chunk, inMemory } from '#protocol'
import type { Clock, Socket, SocketAddresses, SocketReceiver } from '../env.ts'

/** The addresses that a connection without a network reports, as if it ran over loopback. */
export const LOCAL_ADDRESSES: SocketAddresses = {
  localAddress: '127.0.0.1',
  localPort: 0,
  remoteAddress: '127.0.0.1',
  remotePort: 0,
}

/** The most bytes delivered in one turn of the event loop, so that other connections get a turn. */
const MAX_TURN_BYTES = 1024 * 1024

/** Returns the two ends of a connection in memory. */
export function socketPair(clock: Clock): readonly [Socket, Socket] {
  const server = new MemorySocket(clock)
  return [server, new MemorySocket(clock, server)]
}

interface Queued {
  bytes: Buffer
  /** The callback of the write. Only the last chunk of a write has it. */
  readonly taken: (() => void) | undefined
}

/** One end of a connection in memory. Bytes stay queued until the peer's receiver has them. */
class MemorySocket implements Socket {
  readonly addresses = LOCAL_ADDRESSES
  readonly peerCertificate = undefined
  readonly sendsFiles = false
  readonly queuedFileBytes = 0
  queuedBytes = 0
  writeProgress = 0
  readonly #clock: Clock
  #other: MemorySocket = this
  #receiver: SocketReceiver | undefined
  #queue: Queued[] = []
  #state: 'open' | 'ending' | 'closed' = 'open'
  #isPaused = false
  #isDeliveryDue = false

  constructor(clock: Clock, other?: MemorySocket) {
    this.#clock = clock
    if (other === undefined) return
    this.#other = other
    other.#other = this
  }

  start(receiver: SocketReceiver): void {
    this.#receiver = receiver
    if (this.#state === 'closed') this.#reportClose()
    else this.#other.#deliverLater()
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#other.#deliverLater()
  }

  write(chunks: readonly Chunk[], taken?: () => void): void {
    if (this.#state !== 'open') return
    for (const [index, chunk] of chunks.entries()) {
      const isLast = index === chunks.length - 1
      this.#queue.push({ bytes: inMemory(chunk), taken: isLast ? taken : undefined })
      this.queuedBytes += chunk.length
    }
    this.#deliverLater()
  }

  end(): void {
    if (this.#state !== 'open') return
    this.#state = 'ending'
    this.#deliverLater()
  }

  destroy(): void {
    if (this.#state === 'closed') return
    this.#state = 'closed'
    this.#queue = []
    this.queuedBytes = 0
    this.#reportClose()
    this.#other.destroy()
  }

  #reportClose(): void {
    const receiver = this.#receiver
    if (receiver !== undefined) this.#clock.endOfTick(() => receiver.closed(undefined))
  }

  /**
   * Schedules delivery. It is never immediate, because receivers share their read buffer, and the
   * writer may still be handling a read.
   */
  #deliverLater(): void {
    if (this.#isDeliveryDue || (this.#queue.length === 0 && this.#state !== 'ending')) return
    this.#isDeliveryDue = true
    this.#clock.endOfTick(() => {
      this.#isDeliveryDue = false
      this.#deliver()
    })
  }

  #deliver(): void {
    const other = this.#other
    const untilProgress = this.writeProgress + MAX_TURN_BYTES
    while (this.#queue.length > 0) {
      if (other.#receiver === undefined || other.#isPaused) return
      if (this.writeProgress >= untilProgress) {
        this.#deliverLater()
        return
      }
      const length = this.#moveInto(other.#receiver.readTarget())
      if (length > 0) other.#receiver.received(length)
    }
    if (this.#state === 'ending') this.destroy()
    else if (this.#state === 'open') this.#receiver?.drained()
  }

  /** Moves queued bytes into `target`, and returns their number. */
  #moveInto(target: Buffer): number {
    let filled = 0
    let moved = 0
    for (const queued of this.#queue) {
      const length = queued.bytes.copy(target, filled)
      filled += length
      if (length < queued.bytes.length) {
        queued.bytes = queued.bytes.subarray(length)
        break
      }
      moved++
    }
    this.queuedBytes -= filled
    this.writeProgress += filled
    for (const { taken } of this.#queue.splice(0, moved)) taken?.()
    return filled
  }
}
