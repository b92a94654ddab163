interface Waiting {
  readonly weight: number
  readonly start: () => void
}

/** Limits how many operations run at once. The others start in the order of the calls. */
export class Slots {
  readonly #count: () => number
  readonly #waiting = new Set<Waiting>()
  #used = 0

  constructor(count: () => number) {
    this.#count = count
  }

  /** Starts `work` when any slot is free. It then takes `weight` slots, even beyond the limit. */
  async run<Result>(work: () => Promise<Result>, weight = 1): Promise<Result> {
    await new Promise<void>((start) => {
      this.#waiting.add({ weight, start })
      this.#admit()
    })
    try {
      return await work()
    } finally {
      this.#used -= weight
      this.#admit()
    }
  }

  #admit(): void {
    for (const next of this.#waiting) {
      if (this.#used >= this.#count()) return
      this.#waiting.delete(next)
      this.#used += next.weight
      next.start()
    }
  }
}
