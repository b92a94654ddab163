/**
 * A sink that needs a delete event skips the tombstone after it. But compaction removes that event
 * and keeps the tombstone, which must then delete the row by itself.
 */
import { partitionKey } from '../../../../client/topic-partition.ts'
import { memberOf } from '../../data/members.ts'
import type { SinkRecord } from '../../data/record.ts'
import { DataError } from '../../errors.ts'
import { deleteByKey, type Event, type Skipped } from './events.ts'
import { NAME_PLACEHOLDER } from './names.ts'
import type { Options } from './options.ts'

export class Tombstones {
  readonly #options: Options
  readonly #warn: (topic: string) => void
  /** Whether the name of a table needs no more of `source` than a tombstone tells. */
  readonly #canName: boolean
  readonly #needsSource: boolean
  /** The offset of the last delete event of each partition. */
  readonly #deletes = new Map<string, number>()
  /** For each topic, whether its events have had the schema and table that their keys suggest. */
  readonly #isNamedRight = new Map<string, boolean>()
  readonly #deletedFrom = new Set<string>()

  /** `warn` is called for a topic of which a delete may be lost. */
  constructor(options: Options, warn: (topic: string) => void) {
    const names = options.nameFormat.flatMap(({ text }) => text.match(NAME_PLACEHOLDER) ?? [])
    this.#options = options
    this.#warn = warn
    this.#canName = names.every((name) => /topic|\.(schema|table)\}/.test(name))
    this.#needsSource = names.some((name) => name.includes('source.'))
  }

  /** Takes what `eventOf` has made of a record, and returns what the record asks for. */
  resolve(record: SinkRecord, event: Event | Skipped): Event | Skipped {
    if (typeof event !== 'string') this.#note(record, event)
    if (event !== 'tombstone' || !this.#options.deletes || record.key.value === null) return event
    const { origin, topic } = record
    if (this.#deletes.get(partitionKey(origin)) === origin.offset - 1) return event
    const isNamed = !this.#needsSource || (this.#canName && this.#isNamedRight.get(topic) !== false)
    try {
      if (isNamed) {
        this.#deletedFrom.add(topic)
        return deleteByKey(record, this.#options, { schema: null, value: suggestedBy(record) })
      }
    } catch (error) {
      if (!(error instanceof DataError)) throw error
    }
    this.#warn(topic)
    return event
  }

  #note(record: SinkRecord, { action, source }: Event): void {
    const { origin, topic } = record
    if (action === 'delete') this.#deletes.set(partitionKey(origin), origin.offset)
    else if (this.#isNamedRight.has(topic)) return
    if (source === undefined || !this.#needsSource) return
    const isRight = Object.entries(suggestedBy(record)).every(
      ([name, value]) => memberOf(source, name)?.value === value,
    )
    this.#isNamedRight.set(topic, isRight && this.#isNamedRight.get(topic) !== false)
    if (!isRight && this.#deletedFrom.has(topic)) this.#warn(topic)
  }
}

/** Debezium names a topic `PREFIX.SCHEMA.TABLE`, and the schema of its keys that with `.Key`. */
function suggestedBy({ key, origin }: SinkRecord): { schema: string; table: string } {
  const name = key.schema?.name?.endsWith('.Key') ? key.schema.name.slice(0, -4) : origin.topic
  const parts = name.split('.')
  return { schema: parts.at(-2) ?? 'public', table: parts.at(-1) ?? '' }
}
