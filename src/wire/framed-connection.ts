import { ProtocolError } from '#protocol'
import type { Socket, SocketReceiver } from '../env/env.ts'
import { FrameDecoder, ReadScratch } from './frame-decoder.ts'
import { FrameMemory } from './frame-memory.ts'

export interface FramedConnectionOwner {
  /** Called with a complete frame, without its length field. The owner may keep it. */
  arrived(frame: Buffer): void
  /** Called when bytes have arrived that complete no frame. */
  arriving?(sizeBytes: number): void
  /** Called at most once when the connection ends, but not after `destroy`. */
  ended(reason: string): void
}

/** The shared read buffer. The first connection creates it: a single node never needs it. */
let scratch: ReadScratch | undefined

/**
 * Sends and receives frames. There is no limit on received memory: only responses to own requests
 * arrive.
 */
export class FramedConnection implements SocketReceiver {
  readonly #socket: Socket
  readonly #owner: FramedConnectionOwner
  readonly #decoder: FrameDecoder
  #open = true
  /** The bytes that have arrived since the last read that has completed a frame. */
  partialBytes = 0

  constructor(socket: Socket, maxFrameBytes: number, owner: FramedConnectionOwner) {
    this.#socket = socket
    this.#owner = owner
    scratch ??= new ReadScratch()
    const memory = new FrameMemory(
      Number.MAX_VALUE,
      () => undefined,
      () => undefined,
    )
    this.#decoder = new FrameDecoder(scratch, maxFrameBytes, memory)
    socket.start(this)
  }

  send(chunks: readonly Buffer[]): void {
    if (this.#open) this.#socket.write(chunks)
  }

  /** While bytes wait to be sent, a number that changes whenever some have left; otherwise -1. */
  get sendProgress(): number {
    return this.#socket.queuedBytes > 0 ? this.#socket.writeProgress : -1
  }

  destroy(): void {
    if (!this.#open) return
    this.#open = false
    this.#decoder.close()
    this.#socket.destroy()
  }

  readTarget(): Buffer {
    return this.#decoder.readTarget()
  }

  received(length: number): void {
    if (!this.#open) return
    const decoder = this.#decoder
    try {
      decoder.received(length)
      this.partialBytes += length
      while (this.#open && decoder.next()) {
        const { bytes, start, end, borrowed } = decoder
        const frame = bytes.subarray(start, end)
        decoder.take()
        this.partialBytes = 0
        this.#owner.arrived(borrowed ? Buffer.from(frame) : frame)
      }
      if (this.#open) decoder.keepRest()
      if (this.partialBytes > 0) this.#owner.arriving?.(length)
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      this.#end(error.message)
    }
  }

  drained(): void {
    // Requests are few and small, so nothing waits for the socket to drain.
  }

  closed(error: Error | undefined): void {
    this.#end(error?.message ?? 'the connection was closed')
  }

  #end(reason: string): void {
    if (!this.#open) return
    this.destroy()
    this.#owner.ended(reason)
  }
}
