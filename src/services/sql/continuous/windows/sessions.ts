export interface Session {
  start: number
  /** The time of the session's last record, plus the gap. */
  end: number
  /** The session's own id, and then those of the sessions that were merged into it. */
  readonly ids: number[]
}

export const LATE = -1

/**
 * The open sessions of all keys, as Flink merges them. Records must come in the order of their
 * watermarks. A session is closed once the watermark reaches its `end - 1`.
 */
export class Sessions {
  /** The number of open sessions. */
  count = 0
  readonly #gapMs: number
  /** The open sessions of each key, in the order of time. */
  readonly #open = new Map<string, Session[]>()
  #closed: Session[] = []
  /** No open session ends before this. */
  #earliestEnd = Infinity
  #nextId = 0

  constructor(gapMs: number) {
    this.#gapMs = gapMs
  }

  /** Returns an id of the record's session, or `LATE`. */
  add(key: string, time: number, watermark: number): number {
    const own = this.#open.get(key) ?? []
    if (own.length > 0 && own[0]!.end - 1 <= watermark) this.#closeSome(own, watermark)
    const end = time + this.#gapMs
    // The sessions from `first` to before `after` touch the record's own window.
    let after = own.length
    while (after > 0 && own[after - 1]!.start > end) after--
    let first = after
    while (first > 0 && own[first - 1]!.end >= time) first--
    if (first === after) {
      if (end - 1 <= watermark) return LATE
      own.splice(first, 0, { start: time, end, ids: [this.#nextId] })
      this.#open.set(key, own)
      this.#earliestEnd = Math.min(this.#earliestEnd, end)
      this.count++
      return this.#nextId++
    }
    const session = own[first]!
    session.start = Math.min(session.start, time)
    session.end = Math.max(own[after - 1]!.end, end)
    if (after - first > 1) {
      for (const { ids } of own.splice(first + 1, after - first - 1)) {
        for (const id of ids) session.ids.push(id)
        this.count--
      }
    }
    return session.ids[0]!
  }

  mayCloseAt(watermark: number): boolean {
    return this.#earliestEnd - 1 <= watermark
  }

  /** Returns the sessions that have closed since the last call. */
  close(watermark: number): Session[] {
    if (this.mayCloseAt(watermark)) {
      this.#earliestEnd = Infinity
      for (const [key, own] of this.#open) {
        this.#closeSome(own, watermark)
        if (own.length === 0) this.#open.delete(key)
        else this.#earliestEnd = Math.min(this.#earliestEnd, own[0]!.end)
      }
    }
    const closed = this.#closed
    this.#closed = []
    return closed
  }

  #closeSome(own: Session[], watermark: number): void {
    let count = 0
    while (count < own.length && own[count]!.end - 1 <= watermark) this.#closed.push(own[count++]!)
    if (count > 0) own.splice(0, count)
    this.count -= count
  }
}
