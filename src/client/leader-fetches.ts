/**
 * Keeps at most one fetch in flight for each leader. `Reader` and the fetcher of continuous queries
 * both fetch ahead with it. They share no more, because they disagree on the rest. A `Reader`
 * decodes records, has one position for each partition, and gives up after its client's timeout. A
 * query keeps raw batches, may read a partition twice, pauses single partitions, and never gives up.
 */
export class LeaderFetches {
  readonly #running = new Map<number, Promise<void>>()

  /** Calls `fetch` for each leader that has none in flight. It returns undefined to send none. */
  start<Led>(
    byLeader: ReadonlyMap<number, Led>,
    fetch: (leader: number, led: Led) => Promise<void> | undefined,
    onEnd?: () => void,
  ): void {
    for (const [leader, led] of byLeader) {
      if (this.#running.has(leader)) continue
      const running: Promise<void> | undefined = fetch(leader, led)?.then(() => {
        if (this.#running.get(leader) === running) this.#running.delete(leader)
        onEnd?.()
      })
      if (running !== undefined) this.#running.set(leader, running)
    }
  }

  /** Resolves when one of the fetches in flight has ended. */
  first(): Promise<void> {
    return Promise.race(this.#running.values())
  }

  /** Forgets the fetches in flight, so that their leaders can be asked again. */
  clear(): void {
    this.#running.clear()
  }
}
