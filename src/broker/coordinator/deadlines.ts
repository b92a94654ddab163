/** An action that runs at a certain time, unless the deadline is moved or cleared before. */
export class Deadline<R> {
  /** The monotonic time at which the deadline is due. It is valid only while `isSet` is true. */
  dueMs = 0
  /** The time by which the heap sorts this deadline. It lags if `dueMs` has been moved later. */
  queuedMs = 0
  /** The position of this deadline in the heap, or -1 if it is not in the heap. */
  index = -1
  /**
   * Called when the deadline is due. Returns the records to store, which may be split over several
   * batches.
   */
  readonly expire: () => readonly R[]
  /**
   * True if the deadline is postponed while the partition has too few in-sync replicas. Periodic
   * tasks set this, since their records would be refused and the shard dropped.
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
