const CHUNK_BYTES = 64 * 1024
const FIRST_CHUNK_BYTES = 1024

/** The memory that many byte arrays share. */
export interface SharedMemory {
  /** Reserves memory, or throws if too little is left. A negative size gives memory back. */
  take(sizeBytes: number): void
}

/**
 * A byte array that grows without copying existing content. It consists of chunks of 64 KiB. Only
 * the last one may be smaller, and grows by doubling, so that thousands of nearly empty files take
 * little memory. Bytes never written read as zeros.
 */
export class ChunkedBytes {
  readonly #chunks: Buffer[] = []
  /** The memory that this array is charged to. Undefined without a limit, and after `release`. */
  #memory: SharedMemory | undefined
  #takenBytes = 0
  #length = 0

  constructor(memory?: SharedMemory) {
    this.#memory = memory
  }

  get length(): number {
    return this.#length
  }

  read(target: Buffer, position: number): number {
    const end = Math.min(position + target.length, this.#length)
    let at = position
    while (at < end) {
      const chunk = this.#chunks[Math.floor(at / CHUNK_BYTES)]
      const start = at % CHUNK_BYTES
      const count = Math.min(CHUNK_BYTES - start, end - at)
      chunk?.copy(target, at - position, start, start + count)
      at += count
    }
    return Math.max(0, end - position)
  }

  /** Writes everything, or nothing if the memory does not suffice. */
  write(source: Buffer, position: number): void {
    this.#reach(position + source.length)
    let written = 0
    while (written < source.length) {
      const at = position + written
      const start = at % CHUNK_BYTES
      const chunk = this.#chunks[Math.floor(at / CHUNK_BYTES)]
      const count = Math.min(CHUNK_BYTES - start, source.length - written)
      if (chunk !== undefined) source.copy(chunk, start, written, written + count)
      written += count
    }
    this.#length = Math.max(this.#length, position + source.length)
  }

  truncate(length: number): void {
    this.#reach(length)
    const count = Math.ceil(length / CHUNK_BYTES)
    this.#chunks.length = count
    const last = this.#chunks[count - 1]
    // Truncated bytes must read as zeros if the file grows again.
    last?.fill(0, length - (count - 1) * CHUNK_BYTES)
    this.#take(Math.max(0, count - 1) * CHUNK_BYTES + (last?.length ?? 0))
    this.#length = length
  }

  /** Gives the array's bytes back to the shared limit, even if a read is still using them. */
  release(): void {
    this.#memory?.take(-this.#takenBytes)
    this.#memory = undefined
  }

  #reach(length: number): void {
    if (length <= this.#takenBytes) return
    const count = Math.ceil(length / CHUNK_BYTES)
    const wholeBytes = (count - 1) * CHUNK_BYTES
    const lastBytes = chunkSizeFor(length - wholeBytes)
    this.#take(wholeBytes + lastBytes)
    for (let index = Math.max(0, this.#chunks.length - 1); index < count; index++) {
      const size = index === count - 1 ? lastBytes : CHUNK_BYTES
      const chunk = this.#chunks[index]
      if (chunk?.length === size) continue
      // This avoids `allocUnsafe`, since bytes that were never written must read as zeros.
      const larger = Buffer.alloc(size)
      chunk?.copy(larger)
      this.#chunks[index] = larger
    }
  }

  #take(sizeBytes: number): void {
    this.#memory?.take(sizeBytes - this.#takenBytes)
    this.#takenBytes = sizeBytes
  }
}

function chunkSizeFor(sizeBytes: number): number {
  let size = FIRST_CHUNK_BYTES
  while (size < sizeBytes) size *= 2
  return size
}
