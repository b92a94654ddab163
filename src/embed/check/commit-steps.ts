/** A commit that jumps this far and lands on the last record of a response is no coincidence. */
const TELLING_STEP = 3

/** What a group's consumers were sent of a partition. */
export interface Sent {
  /** The offset after the last record. */
  readonly end: number
  /** The offsets after the last records of the latest responses. */
  readonly ends: readonly number[]
}

/**
 * Tells from a group's commits in one partition whether they name the last processed record in
 * place of the next. Ending on the last record is not enough, since a right consumer may stop there.
 */
export class CommitSteps {
  /** The latest committed offset. */
  offset: number
  /** The distances of the first two commits from the offset before them. */
  readonly #steps: number[] = []
  #lastStep = 0
  #hasJumped = false
  #isOnLastRecord = false
  /** True once a commit was one that only a right consumer makes. */
  isRight = false

  /** `start` is where the group began to read. */
  constructor(start: number) {
    this.offset = start
  }

  /** `isFromLibrary` is true for an offset with a leader epoch, which programs rarely add. */
  commit(offset: number, { end, ends }: Sent, isFromLibrary: boolean): void {
    const step = offset - this.offset
    this.offset = offset
    this.#isOnLastRecord = offset === end - 1
    const [isBehindResponse, isOnItsLast] = [ends.includes(offset), ends.includes(offset + 1)]
    if (offset >= end || (step > 1 && isBehindResponse && !isOnItsLast)) this.isRight = true
    if (step < 0 || (step === 0 && this.#steps.length > 0)) return
    if (this.#steps.length < 2) this.#steps.push(step)
    const isTelling = step >= TELLING_STEP && step !== this.#lastStep && !isFromLibrary
    this.#hasJumped ||= isTelling && isOnItsLast && !isBehindResponse
    this.#lastStep = step
  }

  /** True if the latest commit names the last record that was sent, and may be one short. */
  get isSuspect(): boolean {
    const [first, second] = this.#steps
    // A right consumer that commits every n records takes steps of n from the start.
    return this.#isOnLastRecord && first !== undefined && first !== second
  }

  get hasAdvanced(): boolean {
    return this.#steps.some((step) => step > 0)
  }

  /** True if the way to the latest commit shows the mistake too. */
  get isTelling(): boolean {
    const [first = 0, second] = this.#steps
    return this.#hasJumped || first + 1 === second
  }
}
