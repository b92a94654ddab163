export type Problems = readonly string[]

interface Entry {
  /** The result of the check, or undefined while it runs. */
  problems: Problems | undefined
  /** How many properties or items deep in the value the check began. */
  readonly level: number
  isAssumed: boolean
}

/**
 * The results of checks, for schemas that contain themselves. A check that meets itself further
 * inside the value may assume its own success: that is induction over the size of values.
 */
export class Results<Subject> {
  readonly #entries = new Map<Subject, Map<number, Entry>>()
  /** The checks that succeeded, in order, so that they can be undone if an assumption fails. */
  readonly #successes: (readonly [Map<number, Entry>, number])[] = []
  #level = 0

  /** Runs a check once, and caches it. `circular` is the result if it recurs on the same value. */
  of(
    subject: Subject,
    question: number,
    check: () => Problems,
    circular: () => Problems,
  ): Problems {
    const entries = this.#entries.getOrInsertComputed(subject, () => new Map<number, Entry>())
    const known = entries.get(question)
    if (known?.problems !== undefined) return known.problems
    if (known !== undefined) {
      if (known.level === this.#level) return circular()
      known.isAssumed = true
      return []
    }
    const entry: Entry = { problems: undefined, level: this.#level, isAssumed: false }
    entries.set(question, entry)
    const before = this.#successes.length
    entry.problems = check()
    if (entry.problems.length === 0) this.#successes.push([entries, question])
    else if (entry.isAssumed)
      for (const [map, key] of this.#successes.splice(before)) map.delete(key)
    return entry.problems
  }

  /** Runs checks about a property or an item. */
  inMember<Result>(run: () => Result): Result {
    this.#level++
    const result = run()
    this.#level--
    return result
  }
}
