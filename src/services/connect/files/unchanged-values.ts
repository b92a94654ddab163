import { isObject } from '../../../base/json/json.ts'
import { accepting, SNAPSHOT } from '../../notices/choices.ts'
import { type Notice, noticeOf } from '../../notices/notice.ts'
import { SNAPSHOT_HEADER, snapshotStartsOf } from '../../tables/snapshot-header.ts'
import type { SinkRecord } from '../data/record.ts'
import type { SharedState } from './shared-state.ts'

/** No topic can have this name. */
const ENTRY = '/unchanged'
const MAX_TOPICS = 1_000

/** Tracks the topics in whose files the latest version of a row may lack a large (TOAST) value. */
export class UnchangedValues {
  readonly #state: SharedState
  readonly #topics: Set<string>
  /** The offsets at which the last snapshot of a topic began. It replaces the rows before them. */
  readonly #snapshots = new Map<string, readonly number[]>()

  constructor(state: SharedState) {
    this.#state = state
    const topics = state.read(ENTRY)?.['topics']
    this.#topics = new Set(isObject(topics) ? Object.keys(topics) : [])
  }

  noticesOf(sink: string): Notice[] {
    return Array.from(this.#topics, (topic) =>
      noticeOf('wrong-values', {
        subject: topic,
        text: `In the files of ${topic}, updated rows lack the large values that have not changed.`,
        choices: [
          `Set REPLICA IDENTITY FULL on the table. ${SNAPSHOT}`,
          accepting('connector', sink, topic),
        ],
        until: 'the sink reads a new snapshot of the table, or no longer reads the topic',
        isRechecked: true,
      }),
    )
  }

  /** Notes a record that lacks such a value. */
  readonly add = ({ origin: { topic, partition, offset } }: SinkRecord): void => {
    if (this.#topics.has(topic) || this.#topics.size === MAX_TOPICS) return
    if (offset < (this.#snapshots.get(topic)?.[partition] ?? 0)) return
    this.#topics.add(topic)
    this.#store()
  }

  /** Ends the notice of a topic at the first record of a new snapshot. */
  follow({ origin: { topic }, headers }: SinkRecord): void {
    const value = headers.find(({ key }) => key === SNAPSHOT_HEADER)?.data.value
    const starts = Buffer.isBuffer(value) && snapshotStartsOf([{ key: SNAPSHOT_HEADER, value }])
    if (!starts) return
    // Another partition may have had this snapshot, and an update after it.
    const known = this.#snapshots.get(topic)
    if (starts.every((start, partition) => start <= (known?.[partition] ?? -1))) return
    this.#snapshots.set(topic, starts)
    if (this.#topics.delete(topic)) this.#store()
  }

  #store(): void {
    this.#state.set(ENTRY, { topics: Object.fromEntries([...this.#topics].map((it) => [it, ''])) })
  }
}
