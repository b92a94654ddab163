interface Counter {
  /** Reports whether the counter is back in its initial state, and can be forgotten. */
  isIdle(nowMs: number): boolean
}

/**
 * Bounds the memory used by clients that keep changing their client id: the oldest counters are
 * forgotten.
 */
const MAX_COUNTERS_BY_CLIENT = 10_000
/** Client ids that agree in this many characters share a counter. */
const MAX_KEY_LENGTH = 128

/** One counter for each set of clients that share a limit. */
export class Counters<Kind extends Counter> {
  readonly #make: () => Kind
  /** The counters of whole users. They need no limit: users exist only after they were created. */
  readonly #byUser = new Map<string, Kind>()
  readonly #byClient = new Map<string, Kind>()

  constructor(make: () => Kind) {
    this.#make = make
  }

  get size(): number {
    return this.#byUser.size + this.#byClient.size
  }

  /** Reports whether idle counters should be forgotten. */
  get isOverLimit(): boolean {
    return this.#byClient.size >= 2 * MAX_COUNTERS_BY_CLIENT
  }

  /**
   * Returns the counter for a user and client id. null for either means that the counter covers all
   * of them.
   */
  of(key: string, user: string | null, clientId: string | null): Kind {
    const counters = clientId === null ? this.#byUser : this.#byClient
    const name = JSON.stringify([key, user, clientId?.slice(0, MAX_KEY_LENGTH)])
    return counters.getOrInsertComputed(name, this.#make)
  }

  forgetIdle(nowMs: number): void {
    for (const counters of [this.#byUser, this.#byClient]) {
      for (const [name, counter] of counters) if (counter.isIdle(nowMs)) counters.delete(name)
    }
    for (const name of this.#byClient.keys()) {
      if (this.#byClient.size <= MAX_COUNTERS_BY_CLIENT) return
      this.#byClient.delete(name)
    }
  }
}
