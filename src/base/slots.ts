/** Limits how many operations run at once. The others start in the order of the calls. */
export class Slots {
  readonly #count: () => number
  readonly #waiting = new Set<() => void>()
  #used = 0

  constructor(count: () => number) {
    this.#count = count
  }

  async run<Result>(work: () => Promise<Result>): Promise<Result> {
    await new Promise<void>((resolve) => {
      this.#waiting.add(resolve)
      this.#admit()
    })
    try {
      return await work()
    } finally {
      this.#used--
      this.#admit()
    }
  }

  #admit(): void {
    for (const start of this.#waiting) {
      if (this.#used >= this.#count()) return
      this.#waiting.delete(start)
      this.#used++
      start()
    }
  }
}
