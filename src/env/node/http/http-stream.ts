import type { ServerResponse } from 'node:http'
import type { HttpStream, HttpStreamListener } from '../../env.ts'

/** What responses and sockets have in common. */
interface Target {
  readonly writableLength: number
  readonly destroyed: boolean
  cork(): void
  uncork(): void
  destroy(): unknown
  setTimeout(timeoutMs: number): unknown
}

/**
 * A stream that makes one system call for each `write`, at once: a caller that writes to thousands
 * of streams must see the time that this takes.
 */
export abstract class NodeStream implements HttpStream {
  readonly #target: Target
  readonly #timeoutMs: number
  #isWaiting = false
  protected listener: HttpStreamListener | undefined

  constructor(target: Target, timeoutMs: number) {
    this.#target = target
    this.#timeoutMs = timeoutMs
  }

  write(chunks: readonly Buffer[]): boolean {
    const target = this.#target
    if (target.destroyed) return false
    target.cork()
    for (const chunk of chunks) this.send(chunk)
    target.uncork()
    if (target.writableLength === 0 && !this.#isWaiting) return true
    this.#isWaiting = true
    this.closeIfUnread()
    return false
  }

  abort(): void {
    this.#target.destroy()
  }

  abstract end(): void

  /** Writes one chunk, and must arrange that `taken` is called when the kernel has accepted it. */
  protected abstract send(chunk: Buffer): void

  protected closeIfUnread(): void {
    this.#target.setTimeout(this.#timeoutMs)
  }

  protected readonly taken = (error?: Error | null): void => {
    if (error || !this.#isWaiting || this.#target.writableLength > 0) return
    this.#isWaiting = false
    // The timeout is lifted, since a stream may be silent for any time.
    this.#target.setTimeout(0)
    this.listener?.drained()
  }
}

export class ResponseStream extends NodeStream {
  readonly #outgoing: ServerResponse

  constructor(outgoing: ServerResponse, timeoutMs: number) {
    super(outgoing, timeoutMs)
    this.#outgoing = outgoing
  }

  open(listenerOf: (stream: HttpStream) => HttpStreamListener): void {
    this.listener = listenerOf(this)
  }

  end(): void {
    this.#outgoing.end()
    if (!this.#outgoing.writableFinished) this.closeIfUnread()
  }

  protected send(chunk: Buffer): void {
    if (!this.#outgoing.writableEnded) this.#outgoing.write(chunk, this.taken)
  }
}
