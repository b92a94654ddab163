const FIRST_CHUNK_BYTES = 1024
const MAX_CHUNK_BYTES = 1024 * 1024
const LINE_FEED = 0x0a

/** Buffers a file's records as lines or bytes outside the heap, and counts their memory. */
export class Lines {
  count = 0
  sizeBytes = 0
  #full: Buffer[] = []
  #chunk = Buffer.alloc(0)
  #used = 0

  add(line: string): void {
    // A character takes at most three bytes, so most lines fit without being measured.
    const room = this.#chunk.length - this.#used
    if (room <= line.length * 3) {
      const length = Buffer.byteLength(line) + 1
      if (room < length) this.#grow(length)
    }
    this.#used += this.#chunk.write(line, this.#used)
    this.#chunk[this.#used++] = LINE_FEED
    this.count++
  }

  addBytes(bytes: Buffer): void {
    if (this.#chunk.length - this.#used < bytes.length) this.#grow(bytes.length)
    this.#used += bytes.copy(this.#chunk, this.#used)
  }

  /** Returns all chunks and forgets them. No line is split between two chunks. */
  take(): Buffer[] {
    this.#seal()
    const chunks = this.#full
    this.#full = []
    return chunks
  }

  #grow(leastBytes: number): void {
    const usual = Math.min(Math.max(FIRST_CHUNK_BYTES, this.sizeBytes >> 1), MAX_CHUNK_BYTES)
    this.#seal()
    this.#chunk = Buffer.allocUnsafeSlow(Math.max(usual, leastBytes))
    this.sizeBytes += this.#chunk.length
  }

  #seal(): void {
    if (this.#used > 0) this.#full.push(this.#chunk.subarray(0, this.#used))
    this.#chunk = Buffer.alloc(0)
    this.#used = 0
  }
}
