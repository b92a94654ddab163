/** A partition of a fetch session that nobody looks at until its replica changes. */
export interface IdlePartition {
  activate(): void
}

/** Announces the changes of one replica; see `docs/internals/fetch-sessions.md`. */
export class ChangeNotifier {
  /** The number of changes so far. A look is still true if the count is the same as then. */
  count = 0
  #idle: Set<IdlePartition> | undefined

  get idle(): Iterable<IdlePartition> {
    return this.#idle ?? []
  }

  /** Activates `idle` at the next change, once. */
  add(idle: IdlePartition): void {
    this.#idle ??= new Set()
    this.#idle.add(idle)
  }

  delete(idle: IdlePartition): void {
    this.#idle?.delete(idle)
  }

  changed(): void {
    this.count++
    const idle = this.#idle
    if (idle === undefined) return
    this.#idle = undefined
    for (const each of idle) each.activate()
  }
}
