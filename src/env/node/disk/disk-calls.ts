import { Slots } from '../../../base/slots.ts'
import type { Clock } from '../../env.ts'
import { BULK_BYTES } from '../../scheduler.ts'
import { NodeClock, scheduler } from '../clock.ts'

/** A `priority` call is a write or sync of a path that `Disk.prioritize` has named. */
export type CallKind = 'read' | 'write' | 'sync' | 'priority'

/** A disk is slow while a call has been running for this long. */
const SLOW_MS = 100
/** After a call that took this long, the disk counts as slow for `REMEMBERED_MS`. */
const VERY_SLOW_MS = 1_000
const REMEMBERED_MS = 10_000
/** Threads that one kind of call leaves free: one for each other kind, and one for other work. */
const SPARE_THREADS = 4
const NODE_THREADS = 4

interface Queue {
  readonly kind: CallKind
  running: number
  readonly waiting: (() => void)[]
  /** Bulk calls wait here first, with a slot for each byte. */
  readonly bulk: Slots
}

/**
 * Shares Node's thread pool among the calls that may wait for a device. Calls that hang would
 * otherwise take all threads, and with them other disks, name lookups and the hashing of passwords.
 * Each kind of call on each device may always have one thread, and more only below a common limit.
 * Calls with priority get these first. Bulk calls also keep to the budget of the `Scheduler`.
 */
export class DiskCalls {
  readonly #clock: Clock
  readonly #poolSize: () => number
  readonly #queues = new Map<string, Queue>()
  /** The calls in progress, oldest first. */
  readonly #running = new Set<{ readonly startMs: number }>()
  #limit: number | undefined
  #slowUntilMs = 0

  constructor(clock: Clock, poolSize: () => number) {
    this.#clock = clock
    this.#poolSize = poolSize
  }

  get isSlow(): boolean {
    const nowMs = this.#clock.monotonicMs()
    const [oldest] = this.#running
    return nowMs < this.#slowUntilMs || (oldest !== undefined && nowMs - oldest.startMs > SLOW_MS)
  }

  /**
   * Runs `call` when a thread is free. It must use one thread, and not wait for another call.
   * `deviceBytes` is what it makes the device read or write.
   */
  run<Result>(
    device: number,
    kind: CallKind,
    call: () => Promise<Result>,
    deviceBytes = 0,
  ): Promise<Result> {
    const queue = this.#queues.getOrInsertComputed(kind + device, () => {
      const bulk = new Slots(() => this.#clock.scheduler.deviceBytes)
      return { kind, running: 0, waiting: [], bulk }
    })
    if (deviceBytes <= BULK_BYTES || kind === 'priority') return this.#onThread(queue, call)
    return queue.bulk.run(() => this.#onThread(queue, call), deviceBytes)
  }

  #onThread<Result>(queue: Queue, call: () => Promise<Result>): Promise<Result> {
    if (this.#mayStart(queue)) return this.#start(queue, call)
    return new Promise((resolve) => queue.waiting.push(() => resolve(this.#start(queue, call))))
  }

  #mayStart({ running }: Queue): boolean {
    this.#limit ??= Math.max(2, this.#poolSize() - SPARE_THREADS)
    return running === 0 || this.#running.size < this.#limit
  }

  async #start<Result>(queue: Queue, call: () => Promise<Result>): Promise<Result> {
    const entry = { startMs: this.#clock.monotonicMs() }
    queue.running++
    this.#running.add(entry)
    try {
      return await call()
    } finally {
      const nowMs = this.#clock.monotonicMs()
      if (nowMs - entry.startMs > VERY_SLOW_MS) this.#slowUntilMs = nowMs + REMEMBERED_MS
      queue.running--
      this.#running.delete(entry)
      this.#startWaiting(true)
      this.#startWaiting(false)
    }
  }

  #startWaiting(hasPriority: boolean): void {
    for (const queue of this.#queues.values()) {
      if ((queue.kind === 'priority') !== hasPriority) continue
      while (queue.waiting.length > 0 && this.#mayStart(queue)) queue.waiting.shift()?.()
    }
  }
}

/** There is one instance, because all brokers of a process share Node's thread pool. */
export const diskCalls = new DiskCalls(
  new NodeClock(),
  () => Number(process.env['UV_THREADPOOL_SIZE']) || NODE_THREADS,
)

/** Queues the calls for some paths of one device, and counts their syncs. */
export class DeviceCalls {
  readonly #device: number
  readonly #hasPriority: boolean
  readonly #counts: { syncs: number }
  readonly #removals = new Slots(() => scheduler.deviceBytes)

  constructor(device: number, hasPriority = false, counts = { syncs: 0 }) {
    this.#device = device
    this.#hasPriority = hasPriority
    this.#counts = counts
  }

  get completedSyncs(): number {
    return this.#counts.syncs
  }

  /** Returns the calls for a path among these that has priority. Its syncs count here too. */
  withPriority(): DeviceCalls {
    return new DeviceCalls(this.#device, true, this.#counts)
  }

  run<Result>(kind: CallKind, call: () => Promise<Result>, deviceBytes = 0): Promise<Result> {
    return diskCalls.run(
      this.#device,
      this.#hasPriority && kind !== 'read' ? 'priority' : kind,
      call,
      deviceBytes,
    )
  }

  /**
   * Queues a removal like a sync, since freeing the blocks of a large file takes as long. Large ones
   * have a budget of their own, or producers would wait for the whole of a retention check.
   */
  remove(call: () => Promise<void>, sizeBytes: number): Promise<void> {
    const run = () => this.run('sync', call)
    return sizeBytes > BULK_BYTES ? this.#removals.run(run, sizeBytes) : run()
  }

  /** Must follow a call that has reached the device. Others also complete while that hangs. */
  noteSynced(): void {
    this.#counts.syncs++
  }
}
