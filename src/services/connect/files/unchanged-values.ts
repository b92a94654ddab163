import { isExactObject } from '../../../base/json/exact-json.ts'
import { isObject } from '../../../base/json/json.ts'
import { accepting, SNAPSHOT } from '../../notices/choices.ts'
import { type Notice, noticeOf } from '../../notices/notice.ts'
import { SNAPSHOT_HEADER, snapshotStartsOf } from '../../tables/snapshot-header.ts'
import { memberOf } from '../data/members.ts'
import type { SinkRecord } from '../data/record.ts'
import type { Data } from '../data/schema.ts'
import { itemsOf } from '../data/values.ts'
import { ConnectError } from '../errors.ts'
import { isTolerated, tolerating } from '../plugins/tolerated-gaps.ts'
import { shortenText } from '../plugins/values.ts'
import { isEnvelope } from './added-columns.ts'
import type { SharedState } from './shared-state.ts'

/** No topic can have this name. */
const ENTRY = '/unchanged'
const MAX_TOPICS = 1_000
/** Debezium's default for such a value. Its own events have no header that names the field. */
const PLACEHOLDER = '__debezium_unavailable_value'

/** Tracks the topics in whose files the latest version of a row may lack a large (TOAST) value. */
export class UnchangedValues {
  readonly #state: SharedState
  readonly #toleratedGaps: string | undefined
  readonly #topics: Set<string>
  /** The offsets at which the last snapshot of a topic began. It replaces the rows before them. */
  readonly #snapshots = new Map<string, readonly number[]>()

  constructor(state: SharedState, toleratedGaps: string | undefined) {
    this.#toleratedGaps = toleratedGaps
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

  /**
   * Throws if a record has a placeholder for such a value, unless the config tolerates that.
   * `marked` has the fields that its header names, which a transform may have dropped or renamed.
   */
  readonly check = ({ value, origin }: SinkRecord, marked: ReadonlySet<string>): void => {
    const row = isEnvelope((name) => memberOf(value, name)) ? memberOf(value, 'after')! : value
    const field = marked.keys().find((name) => memberOf(row, name)) ?? placeholderIn(row)
    if (field === undefined && marked.size === 0) return
    const { topic, partition, offset } = origin
    if (field !== undefined && !isTolerated(this.#toleratedGaps, 'wrong-values')) {
      const setting = `${tolerating(this.#toleratedGaps, ['wrong-values'])}.`
      throw new ConnectError(
        `The record at offset ${offset} of ${topic}-${partition} has a placeholder in the field ` +
          `${JSON.stringify(shortenText(field))}, as PostgreSQL leaves an unchanged large value out ` +
          `of an update. ${setting} REPLICA IDENTITY FULL on the table gives later updates the value.`,
        { choices: [`${setting} The files then have the placeholder.`] },
      )
    }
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

/** Returns the name of a field whose text is the placeholder, if there is one. */
function placeholderIn({ schema, value }: Data): string | undefined {
  if (schema === null) {
    if (!isExactObject(value)) return undefined
    for (const name in value) if (value[name] === PLACEHOLDER) return name
    return undefined
  }
  if (schema.type !== 'struct' || value === null) return undefined
  return schema.fields[itemsOf(value).indexOf(PLACEHOLDER)]?.name
}
