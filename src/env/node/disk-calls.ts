import { NodeClock } from './clock.ts'

export type CallKind = 'read' | 'write' | 'sync'

/** A disk is slow while a call has been running for this long. */
const SLOW_MS = 100
/** After a call that took this long, the disk counts as slow for `REMEMBERED_MS`. */
const VERY_SLOW_MS = 1_000
const REMEMBERED_MS = 10_000
/** Threads that one kind of call leaves free: one for each other kind, and one for other work. */
const SPARE_THREADS = 3
const NODE_THREADS = 4

interface Queue {
  running: number
  readonly waiting: (() => void)[]
}

/**
 * Shares Node's thread pool among the calls that may wait for a device. Calls that hang would
 * otherwise take all threads, and with them other disks, name lookups and the hashing of passwords.
 * Each kind of call on each device may always have one thread, and more only below a common limit.
 */
export class DiskCalls {
  readonly #nowMs: () => number
  readonly #poolSize: () => number
  readonly #queues = new Map<string, Queue>()
  /** The calls in progress, oldest first. */
  readonly #running = new Set<{ readonly startMs: number }>()
  #limit: number | undefined
  #slowUntilMs = 0

  constructor(nowMs: () => number, poolSize: () => number) {
    this.#nowMs = nowMs
    this.#poolSize = poolSize
  }

  get isSlow(): boolean {
    const nowMs = this.#nowMs()
    const [oldest] = this.#running
    return nowMs < this.#slowUntilMs || (oldest !== undefined && nowMs - oldest.startMs > SLOW_MS)
  }

  /** Runs `call` when a thread is free. It must use one thread, and not wait for another call. */
  run<Result>(device: number, kind: CallKind, call: () => Promise<Result>): Promise<Result> {
    const key = kind + device
    const queue = this.#queues.get(key) ?? { running: 0, waiting: [] }
    this.#queues.set(key, queue)
    if (this.#mayStart(queue)) return this.#start(queue, call)
    return new Promise((resolve) => queue.waiting.push(() => resolve(this.#start(queue, call))))
  }

  #mayStart({ running }: Queue): boolean {
    this.#limit ??= Math.max(2, this.#poolSize() - SPARE_THREADS)
    return running === 0 || this.#running.size < this.#limit
  }

  async #start<Result>(queue: Queue, call: () => Promise<Result>): Promise<Result> {
    const entry = { startMs: this.#nowMs() }
    queue.running++
    this.#running.add(entry)
    try {
      return await call()
    } finally {
      const nowMs = this.#nowMs()
      if (nowMs - entry.startMs > VERY_SLOW_MS) this.#slowUntilMs = nowMs + REMEMBERED_MS
      queue.running--
      this.#running.delete(entry)
      this.#startWaiting()
    }
  }

  #startWaiting(): void {
    for (const queue of this.#queues.values()) {
      while (queue.waiting.length > 0 && this.#mayStart(queue)) queue.waiting.shift()?.()
    }
  }
}

/** There is one instance, because all brokers of a process share Node's thread pool. */
export const diskCalls = new DiskCalls(
  new NodeClock().monotonicMs,
  () => Number(process.env['UV_THREADPOOL_SIZE']) || NODE_THREADS,
)
