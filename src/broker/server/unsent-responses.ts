import { type Chunk, FILE_PART_BYTES } from '#protocol'
import { bigBuffers, POOLED_FROM_BYTES } from '../../base/big-buffers.ts'
import type { Socket } from '../../env/env.ts'

export interface UnsentResponsesHost {
  readonly nowMs: number
  /** Called with the change of the memory that unsent responses hold. */
  unsentChanged(bytes: number): void
}

/**
 * The responses of one connection that the kernel has not accepted yet: first those of this turn,
 * then what the socket queues.
 */
export class UnsentResponses {
  queuedBytes = 0
  /** The part of `queuedBytes` that is in memory, not in files. */
  queuedMemoryBytes = 0
  readonly #host: UnsentResponsesHost
  readonly #socket: Socket
  /** The responses of this turn of the event loop, which are written to the socket at its end. */
  #chunks: Chunk[] = []
  #chunkBytes = 0
  /** The memory that the host counts, which includes the responses of this turn. */
  #countedBytes = 0
  /** The memory of the file parts since the socket last had none. */
  #partBytes = 0
  #progress = 0
  #progressAtMs = 0

  constructor(host: UnsentResponsesHost, socket: Socket) {
    this.#host = host
    this.#socket = socket
  }

  /** The bytes that the next `write` passes to the socket. */
  get collectedBytes(): number {
    return this.#chunkBytes
  }

  get sizeBytes(): number {
    return this.#chunkBytes + this.queuedBytes
  }

  /** Time for which the client has accepted none of what the socket queues. */
  get stalledForMs(): number {
    return this.queuedBytes === 0 ? 0 : this.#host.nowMs - this.#progressAtMs
  }

  add(chunks: Chunk[]): void {
    const isFirst = this.#chunkBytes === 0
    if (isFirst) this.#chunks = chunks
    let memoryBytes = 0
    for (const chunk of chunks) {
      if (!isFirst) this.#chunks.push(chunk)
      this.#chunkBytes += chunk.length
      if (!Buffer.isBuffer(chunk)) this.#partBytes += FILE_PART_BYTES
      memoryBytes += Buffer.isBuffer(chunk) ? chunk.length : FILE_PART_BYTES
    }
    // Hundreds of fetches may be answered in one turn, so large responses count at once.
    if (memoryBytes >= POOLED_FROM_BYTES) this.#count(this.#countedBytes + memoryBytes)
  }

  /** Writes the collected responses to the socket in one call. Returns false if there are none. */
  write(): boolean {
    if (this.#chunkBytes === 0) return false
    const chunks = this.#chunks
    const isPooled = this.#chunkBytes >= POOLED_FROM_BYTES
    this.#chunks = []
    this.#chunkBytes = 0
    this.#socket.write(chunks, isPooled ? () => bigBuffers.releaseAll(chunks) : undefined)
    if (
      this.#countedBytes > 0 ||
      this.#partBytes > 0 ||
      this.queuedBytes > 0 ||
      this.#socket.queuedBytes > 0
    )
      this.update()
    return true
  }

  /** Asks the socket how much it still queues. */
  update(): void {
    const { queuedBytes, queuedFileBytes, writeProgress } = this.#socket
    if (this.queuedBytes === 0 || writeProgress !== this.#progress) {
      this.#progress = writeProgress
      this.#progressAtMs = this.#host.nowMs
    }
    this.queuedBytes = queuedBytes
    // The parts that remain are at most as many as their bytes allow.
    this.#partBytes = Math.min(this.#partBytes, Math.ceil(queuedFileBytes / 4))
    this.queuedMemoryBytes = queuedBytes - queuedFileBytes + this.#partBytes
    this.#count(this.queuedMemoryBytes)
  }

  /** Called when the connection has closed. */
  drop(): void {
    this.#chunks = []
    this.#chunkBytes = 0
    this.queuedBytes = 0
    this.queuedMemoryBytes = 0
    this.#count(0)
  }

  #count(bytes: number): void {
    if (bytes === this.#countedBytes) return
    const change = bytes - this.#countedBytes
    this.#countedBytes = bytes
    this.#host.unsentChanged(change)
  }
}
