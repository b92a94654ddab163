/** Runs asynchronous operations one at a time, in the order of the calls. */
export class SerialQueue {
  #last: Promise<void> = Promise.resolve()

  run<Result>(work: () => Promise<Result>): Promise<Result> {
    const mine = this.#last.then(work)
    const next = () => undefined
    // A failure is reported to its caller and does not stop later operations.
    this.#last = mine.then(next, next)
    return mine
  }

  /** Resolves when all operations requested so far have ended. */
  idle(): Promise<void> {
    return this.#last
  }
}
