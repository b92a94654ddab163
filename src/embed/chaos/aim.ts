import { matchesPattern } from '../../base/name-pattern.ts'

/** Tells whom chaos may disturb: those with a name that `--chaos-on` matches, or else everybody. */
export class Aim {
  readonly #patterns: readonly string[]
  readonly #used = new Set<string>()

  constructor(patterns: readonly string[]) {
    this.#patterns = patterns
  }

  /** Reports whether one of these client ids, groups and topics is aimed at. */
  includes(...names: readonly (string | null | undefined)[]): boolean {
    const matching = this.#patterns.filter((pattern) =>
      names.some((name) => typeof name === 'string' && matchesPattern(pattern, name)),
    )
    for (const pattern of matching) this.#used.add(pattern)
    return matching.length > 0 || this.#patterns.length === 0
  }

  /** The patterns that have matched no name so far. */
  get unused(): string[] {
    return this.#patterns.filter((pattern) => !this.#used.has(pattern))
  }
}
