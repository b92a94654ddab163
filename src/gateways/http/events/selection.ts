import type { ReceivedRecord } from '../../../client/received-records.ts'
import { HttpError } from '../../../http/http-error.ts'
import { eventJson } from '../../../services/push/event-json.ts'
import { type Filter, FilterError, parseFilter } from '../../../services/push/filter.ts'
import { type Fields, parseFields, withOnly } from './fields.ts'
import { bytesOf } from './pages.ts'

/**
 * A larger record is sent without its content. Escapes make an event up to six times its record,
 * and an event beyond the backlog's limit would close each connection that reaches it.
 */
const MAX_RECORD_BYTES = 10 * 1024 * 1024
const MAX_KEYS = 100
const MAX_KEY_CHARACTERS = 8_192

/** Selects the records that a subscriber gets, and their fields. */
export class Selection {
  /** A text that is equal for selections of the same records. */
  readonly recordsName: string
  /** A text that is equal for selections of the same records and fields. */
  readonly name: string
  /** The wanted keys, converted by `keyText`. An empty list allows any key. */
  readonly keys: readonly string[]
  readonly #filter: Filter | undefined
  readonly #fields: Fields | undefined

  /** Throws `HttpError`. */
  constructor(filter: string, keys: readonly string[], fields: string) {
    if (keys.length > MAX_KEYS || keys.join('').length > MAX_KEY_CHARACTERS) {
      const limits = `${MAX_KEYS} keys, of ${MAX_KEY_CHARACTERS} characters in all`
      throw new HttpError(400, `a subscriber names at most ${limits}`)
    }
    this.keys = keys.map((key) => keyText(Buffer.from(key)))
    this.#filter = filter === '' ? undefined : filterOf(filter)
    this.#fields = fields === '' ? undefined : parseFields(fields)
    this.recordsName = JSON.stringify([filter, keys.toSorted()])
    this.name = this.recordsName + fields
  }

  get hasAllRecords(): boolean {
    return this.#filter === undefined && this.keys.length === 0
  }

  /** Whether records keep all their fields. */
  get isWhole(): boolean {
    return this.#fields === undefined
  }

  matches(record: ReceivedRecord): boolean {
    const { key } = record
    const hasKey = this.keys.length === 0 || (key !== null && this.keys.includes(keyText(key)))
    return hasKey && (this.#filter?.(record) ?? true)
  }

  jsonOf(record: ReceivedRecord): string {
    if (bytesOf(record) > MAX_RECORD_BYTES) return oversizedJson(record)
    if (this.#fields === undefined) return eventJson(record)
    return eventJson({ ...record, value: withOnly(this.#fields, record.value) })
  }
}

function oversizedJson({ topic, partition, offset, timestampMs }: ReceivedRecord): string {
  const nothing = { key: null, headers: {}, valueType: 'oversized', value: null }
  return JSON.stringify({ topic, partition, offset, timestamp: timestampMs, ...nothing })
}

/** Converts a key to one character per byte, so that keys which are not UTF-8 stay different. */
export function keyText(key: Buffer): string {
  return key.toString('latin1')
}

function filterOf(text: string): Filter {
  try {
    return parseFilter(text)
  } catch (error) {
    throw error instanceof FilterError ? new HttpError(400, error.message) : error
  }
}
