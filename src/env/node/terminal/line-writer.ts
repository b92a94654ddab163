import { write, writeSync } from 'node:fs'

/**
 * Limit on queued text; further lines are dropped, so that a log collector that hangs does not use
 * up the broker's memory.
 */
const MAX_QUEUED_CHARACTERS = 4 * 1024 * 1024
const RETRY_MS = 20
const IN_FLIGHT_MS = 100
/** Time for a slow reader to take the last lines. */
const LAST_LINES_MS = 1_000

/**
 * Writes lines to a file descriptor, in order and without blocking the event loop. One asynchronous
 * write is in flight at a time; lines that arrive in the meantime join the next one. Replaces
 * pino's own stream, which at the end of the process writes the last lines before those still in
 * flight.
 */
export class LineWriter {
  readonly #descriptor: number
  #queued = ''
  #dropped = 0
  #isWriting = false
  #isOpen = true
  #drained: (() => void)[] = []

  constructor(descriptor: number) {
    this.#descriptor = descriptor
  }

  write(text: string): void {
    if (!this.#isOpen) return
    if (this.#queued.length + text.length > MAX_QUEUED_CHARACTERS) {
      this.#dropped++
      return
    }
    this.#queued += text
    if (!this.#isWriting) this.#writeNext()
  }

  /** Resolves when everything is written or the reader is gone, at the latest after `timeoutMs`. */
  drain(timeoutMs = LAST_LINES_MS): Promise<void> {
    if (!this.#isWriting) return Promise.resolve()
    return new Promise((resolve) => {
      this.#drained.push(resolve)
      setTimeout(resolve, timeoutMs)
    })
  }

  /** Writes the queued lines synchronously. For a process that is about to exit. */
  flush(): void {
    if (!this.#isOpen || this.#queued === '') return
    // Gives the write in flight, which runs on another thread, time to finish first.
    if (this.#isWriting) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, IN_FLIGHT_MS)
    const bytes = Buffer.from(this.#take())
    for (let written = 0; written < bytes.length;) {
      try {
        written += writeSync(this.#descriptor, bytes, written)
      } catch (error) {
        // The pipe is full. The last lines are not worth waiting for a reader that may never
        // continue.
        if (error instanceof Error && 'code' in error) return
        throw error
      }
    }
  }

  #writeNext(): void {
    this.#isWriting = true
    this.#write(Buffer.from(this.#take()), 0)
  }

  #write(bytes: Buffer, from: number): void {
    write(this.#descriptor, bytes, from, bytes.length - from, null, (error, written) => {
      if (error?.code === 'EAGAIN') {
        setTimeout(() => this.#write(bytes, from), RETRY_MS)
      } else if (error) {
        // The reader of the log may exit (`ottla | head`). The broker continues without it.
        this.#isOpen = false
        this.#queued = ''
        this.#settle()
      } else if (from + written < bytes.length) {
        this.#write(bytes, from + written)
      } else if (this.#queued !== '') {
        this.#writeNext()
      } else {
        this.#settle()
      }
    })
  }

  #take(): string {
    const notice = this.#dropped === 0 ? '' : `${this.#dropped} log lines were dropped here\n`
    const text = this.#queued + notice
    this.#queued = ''
    this.#dropped = 0
    return text
  }

  #settle(): void {
    this.#isWriting = false
    for (const resolve of this.#drained.splice(0)) resolve()
  }
}
