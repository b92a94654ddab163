/** An action for a certain time, unless that is changed or cleared before. */
export class Deadline<R> {
  /** Monotonic milliseconds; only meaningful while queued. */
  dueMs = 0
  /** Key in the heap. Never later than `dueMs`, which may have been moved since. */
  queuedMs = 0
  /** Position in the heap; -1 outside it. */
  index = -1
  /**
   * Called when the deadline is due. Returns the records to store, which may be split over several
   * batches.
   */
  readonly expire: () => readonly R[]
  /**
   * True for periodic tasks. While the partition lacks replicas, their records would be refused,
   * and the shard dropped.
   */
  readonly waitsForReplicas: boolean

  constructor(expire: () => readonly R[], { waitsForReplicas = false } = {}) {
    this.expire = expire
    this.waitsForReplicas = waitsForReplicas
  }

  get isSet(): boolean {
    return this.index >= 0
  }
}

/**
 * A binary heap of deadlines. Moving one to a later time, as every heartbeat does, is a single
 * assignment: the heap keeps the old key and checks again when that is due. So a hundred thousand
 * sessions need only one timer, and hardly any changes of the heap.
 */
export class Deadlines<R> {
  readonly #heap: Deadline<R>[] = []

  get size(): number {
    return this.#heap.length
  }

  /** The time at which `popDue` should be called next. */
  get nextMs(): number {
    return this.#heap[0]?.queuedMs ?? Number.POSITIVE_INFINITY
  }

  set(deadline: Deadline<R>, dueMs: number): void {
    deadline.dueMs = dueMs
    if (deadline.index < 0) {
      deadline.queuedMs = dueMs
      this.#rise(deadline, this.#heap.length)
    } else if (dueMs < deadline.queuedMs) {
      deadline.queuedMs = dueMs
      this.#rise(deadline, deadline.index)
    }
  }

  clear(deadline: Deadline<R>): void {
    const { index } = deadline
    if (index < 0) return
    deadline.index = -1
    const last = this.#heap.pop()!
    if (last === deadline) return
    this.#rise(last, index)
    this.#sink(last)
  }

  /** Removes and returns a deadline that is due at `nowMs`. */
  popDue(nowMs: number): Deadline<R> | undefined {
    for (;;) {
      const first = this.#heap[0]
      if (first === undefined || first.queuedMs > nowMs) return undefined
      if (first.dueMs <= nowMs) {
        this.clear(first)
        return first
      }
      first.queuedMs = first.dueMs
      this.#sink(first)
    }
  }

  /** Puts the deadline at `start`, or further up if its key requires that. */
  #rise(deadline: Deadline<R>, start: number): void {
    const heap = this.#heap
    let index = start
    while (index > 0) {
      const parentIndex = (index - 1) >> 1
      const parent = heap[parentIndex]!
      if (parent.queuedMs <= deadline.queuedMs) break
      heap[index] = parent
      parent.index = index
      index = parentIndex
    }
    heap[index] = deadline
    deadline.index = index
  }

  #sink(deadline: Deadline<R>): void {
    const heap = this.#heap
    let index = deadline.index
    for (;;) {
      let childIndex = 2 * index + 1
      if (childIndex >= heap.length) break
      const right = heap[childIndex + 1]
      if (right !== undefined && right.queuedMs < heap[childIndex]!.queuedMs) childIndex++
      const child = heap[childIndex]!
      if (child.queuedMs >= deadline.queuedMs) break
      heap[index] = child
      child.index = index
      index = childIndex
    }
    heap[index] = deadline
    deadline.index = index
  }
}
