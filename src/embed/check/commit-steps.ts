/** A commit that jumps this far and lands on the last record of a response is no coincidence. */
const TELLING_STEP = 3

export interface Step {
  readonly offset: number
  /** The offsets after the last records of the latest responses that the group was sent. */
  readonly ends: readonly number[]
  /** The end of the partition. */
  readonly highWatermark: number
  /** True for an offset with a leader epoch, which libraries add and programs rarely do. */
  readonly isFromLibrary: boolean
}

/**
 * Tells from a group's commits in one partition whether they name the last processed record in
 * place of the next. Ending on the last record is not enough: a right consumer may stop there.
 */
export class CommitSteps {
  /** The highest committed offset. */
  offset: number
  /** The distances of the first two commits from the offset before them. */
  readonly #steps: number[] = []
  #lastStep = 0
  #hasJumped = false
  #isOnLastRecord = false
  /** True once a commit was one that only a right consumer makes. */
  isRight = false
  /** True once the program itself has moved the offset forward. */
  hasAdvanced = false

  /** `start` is where the group began to read. */
  constructor(start: number) {
    this.offset = start
  }

  commit({ offset, ends, highWatermark, isFromLibrary }: Step): void {
    // Records that come a second time say nothing new.
    if (offset < this.offset) return
    const [step, end] = [offset - this.offset, Math.max(...ends)]
    this.offset = offset
    // Before the end of the partition, where a marker may follow, the record may be fetched ahead.
    this.#isOnLastRecord = offset === end - 1 && highWatermark - end <= 1
    this.hasAdvanced ||= step > 0 && !isFromLibrary
    const [isBehindResponse, isOnItsLast] = [ends.includes(offset), ends.includes(offset + 1)]
    if (offset >= end || (step > 1 && isBehindResponse && !isOnItsLast)) this.isRight = true
    if (step === 0 && this.#steps.length > 0) return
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

  /** True if the way to the latest commit shows the mistake too. */
  get isTelling(): boolean {
    const [first = 0, second] = this.#steps
    return this.#hasJumped || first + 1 === second
  }
}
