import type { Entries, Entry } from '../entries.ts'

/** Notes the topics that a connector uses, once for each version of that list (KIP-558). */
export class UsedTopics {
  version: string
  readonly #entries: Entries

  constructor(entries: Entries, version: string) {
    this.#entries = entries
    this.version = version
  }

  /** Returns what must be stored for these. */
  entriesFor(topics: Iterable<string>): Entry[] {
    const topicsVersion = this.version
    return [...topics]
      .filter((topic) => this.#entries.get('topic', { topic })?.['topicsVersion'] !== topicsVersion)
      .map((topic) => ({ kind: 'topic', id: { topic }, value: { topicsVersion } }))
  }
}
