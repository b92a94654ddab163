import type { Entries, OffsetTopicEntry } from '../entries.ts'

/** Records the topics that a connector uses, once after each reset of that list (KIP-558). */
export class UsedTopics {
  version: string
  readonly #entries: Entries

  constructor(entries: Entries, version: string) {
    this.#entries = entries
    this.version = version
  }

  /** Returns the entries for those of the topics that are not yet recorded. */
  entriesFor(topics: Iterable<string>): OffsetTopicEntry[] {
    const topicsVersion = this.version
    return [...topics]
      .filter((topic) => this.#entries.get('topic', { topic })?.['topicsVersion'] !== topicsVersion)
      .map((topic) => ({ kind: 'topic', id: { topic }, value: { topicsVersion } }))
  }
}
