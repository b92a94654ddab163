// Follows the results that only a running container would know, and notes where they matter.

import type { Loop } from './rewrite.ts'
import type { ScriptRun } from './script.ts'
import { UNKNOWN } from './script.ts'

/** A loop that sleeps this often without changing a cluster is taken to wait for good. */
const MAX_IDLE_ROUNDS = 30
/** The same for a script that does not speak of topics, such as a watchdog. */
const MAX_OTHER_ROUNDS = 2

export class Guesses {
  /** What the last status rests on, if that is a guess. */
  current: string | undefined
  /** The number of sleeps so far. */
  sleeps = 0
  #changes = 0
  /** A loop that was left early, which matters if a change follows. */
  #left: string | undefined
  readonly #run: ScriptRun

  constructor(run: ScriptRun) {
    this.#run = run
  }

  doubt(place: string, cause: string): void {
    if (!this.#run.doubts.has(place)) this.#run.doubts.set(place, cause)
  }

  /** Notes that a command was meant to change a cluster. */
  noteChange(): void {
    this.#changes++
    if (this.#left !== undefined) this.doubt(this.#left, 'this loop waits for something unknown')
  }

  beginDecision(names: readonly string[], variables: ReadonlyMap<string, string>): void {
    if (!names.includes('?')) this.current = undefined
    const name = names.find((each) => each === 'RANDOM' || variables.get(each)?.includes(UNKNOWN))
    if (name !== undefined) this.current = `the value of ${name}`
  }

  endDecision(place: string): void {
    if (this.current === undefined) return
    this.doubt(place, `this depends on ${this.current}, which only a container knows`)
  }

  enterLoop({ place, isQuiet, isEndless }: Loop): (goesOn: boolean) => boolean {
    let idleRounds = 0
    let [sleeps, changes] = [this.sleeps, this.#changes]
    return (goesOn) => {
      if (this.current !== undefined) {
        if (!isQuiet) this.endDecision(place)
        return true
      }
      if (changes !== this.#changes && !isEndless) idleRounds = 0
      else if (sleeps !== this.sleeps) idleRounds++
      ;[sleeps, changes] = [this.sleeps, this.#changes]
      const most = this.#run.isSetup ? MAX_IDLE_ROUNDS : MAX_OTHER_ROUNDS
      if (!goesOn || idleRounds < most) return false
      if (isQuiet || isEndless) this.#left = place
      else this.doubt(place, `this loop was left after ${most} rounds of waiting`)
      return true
    }
  }
}
