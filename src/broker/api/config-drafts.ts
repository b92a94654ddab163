import type { ConfigEntry } from '../../config/describe.ts'

/**
 * Converts configs to the form that they have in a response. What several resources have in common
 * becomes one object: single configs, and whole lists. Each is then encoded only once.
 */
export class ConfigDrafts<Draft> {
  readonly #draftOf: (entry: ConfigEntry) => Draft
  readonly #drafts = new Map<ConfigEntry, Draft>()
  readonly #lists = new Map<readonly ConfigEntry[], readonly Draft[]>()

  constructor(draftOf: (entry: ConfigEntry) => Draft) {
    this.#draftOf = draftOf
  }

  of(entries: readonly ConfigEntry[]): readonly Draft[] {
    return this.#lists.getOrInsertComputed(entries, () =>
      entries.map((entry) => this.#drafts.getOrInsertComputed(entry, () => this.#draftOf(entry))),
    )
  }
}
