import type { HttpStream, HttpStreamListener } from '../../../env/env.ts'
import type { Backlog } from './backlog.ts'
import type { Scheduler, Task } from './scheduler.ts'

interface Context {
  readonly backlog: Backlog
  readonly scheduler: Scheduler
}

/**
 * The sending side of a connection. It never queues: writers wait until the last write is taken.
 */
export class ConnectionWriter implements HttpStreamListener {
  readonly #context: Context
  #stream: HttpStream | undefined
  #isBusy = true
  #waiting: Set<Task> | undefined

  constructor(context: Context) {
    this.#context = context
  }

  get isBusy(): boolean {
    return this.#isBusy
  }

  /** Attaches the stream. Until this call, the writer counts as busy. */
  open(stream: HttpStream): void {
    this.#stream = stream
    this.drained()
  }

  /** Returns whether the writer is free. If it is busy, the task is run once it is free. */
  isFreeFor(task: Task): boolean {
    if (!this.#isBusy) return true
    this.#waiting ??= new Set()
    this.#waiting.add(task)
    return false
  }

  forget(task: Task): void {
    this.#waiting?.delete(task)
  }

  write(chunks: readonly Buffer[]): void {
    if (this.#stream?.write(chunks) !== false) return
    this.#isBusy = true
    this.#context.backlog.hold(this, chunks)
  }

  drained(): void {
    const { backlog, scheduler } = this.#context
    backlog.release(this)
    this.#isBusy = this.#stream === undefined
    for (const task of this.#waiting ?? []) scheduler.add(task)
    this.#waiting = undefined
  }

  end(): void {
    this.#stream?.end()
  }

  abort(): void {
    this.#stream?.abort()
    this.closed()
  }

  closed(): void {
    this.#context.backlog.release(this)
    this.#stream = undefined
    this.#isBusy = true
  }
}
