import {
  type ExactJson,
  type ExactObject,
  exactText,
  isExactObject,
  member,
} from '../../../../base/json/exact-json.ts'
import type { Envelope } from '../../topics/connect-envelope.ts'
import type { Unreadable } from '../../topics/data-type.ts'
import { isPlaceholder, type SourceColumns } from '../../topics/source-columns.ts'
import { UNCHANGED } from '../plan/relation.ts'
import { type Encoding, EVENT_METADATA, OWN_PREFIX, type TopicTable } from '../plan/topic-table.ts'
import { type ConnectRows, FULL_IDENTITY, fieldType } from './connect-rows.ts'

/** A row that is added, or taken back. */
export type Change = readonly [weight: 1 | -1, text: string | Unreadable]

/** An event that cannot be applied, and that would leave all later results wrong if skipped. */
export interface Inapplicable {
  readonly refusal: string
}

const DECLARE_KEY = 'Declare the PRIMARY KEY'
const TRUNCATE =
  'it truncates the table, and a query cannot take back all rows. If it is skipped, the results keep those rows. For results without them, reset the query, and let it start after this offset'

/** Converts Debezium's events to the changes of one table. */
export class ChangeEvents {
  readonly #rows: ConnectRows
  readonly #fields: Encoding['fields']
  readonly #keyFields: Encoding['fields']
  readonly #usedFields: Encoding['fields']
  readonly #isKeyed: boolean
  readonly #metadata: readonly (readonly [key: string, path: readonly string[]])[]

  constructor({ value: { fields }, primaryKey, columns }: TopicTable, rows: ConnectRows) {
    this.#rows = rows
    this.#fields = fields
    this.#keyFields = fields.filter(({ name }) => primaryKey.includes(name))
    this.#usedFields = fields.filter(({ name }) => rows.used.has(name))
    this.#isKeyed = primaryKey.length > 0
    this.#metadata = [...EVENT_METADATA].filter(([key]) =>
      columns.some((column) => column.kind === 'metadata' && column.key === key),
    )
  }

  /** Returns the one or two changes that an event makes to the table. */
  changes({ payload, type }: Envelope, marked: SourceColumns = {}): Change[] | Inapplicable {
    const { op, before, after, source } = isExactObject(payload) ? payload : NOTHING
    if (op === 't') return { refusal: TRUNCATE }
    const more = this.#metadata.map(
      ([key, path]) => `"${OWN_PREFIX}_${key}":${exactText(path.reduce(inside, payload))}`,
    )
    const changes: Change[] = []
    if (op === 'u' || op === 'd') {
      const fields = this.#isKeyed ? this.#keyFields : this.#fields
      const needed = this.#isKeyed ? fields : this.#usedFields
      const { beforeOnly, beforeNull = new Set() } = marked
      if (isExactObject(before) && needed.every(({ name }) => beforeOnly?.has(name) ?? true)) {
        const differs = ({ name }: { name: string }) =>
          exactText(inside(before, name)) !== exactText(inside(after, name))
        if (!this.#isKeyed || op === 'd' || fields.some(differs)) {
          const ofRow = fieldType(type, 'before')
          changes.push([-1, this.#rows.text(fields, before, ofRow, { null: beforeNull }, more)])
        }
        if (!this.#isKeyed && op === 'd' && !beforeOnly) this.#doubtDelete(before, source)
      } else if (!this.#isKeyed) {
        const what = `it ${op === 'u' ? 'updates' : 'deletes'} a row without the whole row in "before"`
        return { refusal: `${what}. ${DECLARE_KEY}, or ${FULL_IDENTITY}` }
      } else if (op === 'd') changes.push([-1, '{}'])
      if (op === 'd') return changes
    }
    if ((op !== 'c' && op !== 'r' && op !== 'u') || !isExactObject(after)) {
      return [[1, { reason: 'it is no change event of Debezium, with "op" and "after"' }]]
    }
    if (!this.#isKeyed && inside(source, 'snapshot') === 'incremental') {
      return { refusal: `it is of an incremental snapshot, which repeats rows. ${DECLARE_KEY}` }
    }
    const unchanged = (op === 'u' && changes.length === 0 ? this.#rows.remembered : []).filter(
      (name) => marked.unchanged?.has(name) || isPlaceholder(member(after, name)),
    )
    if (unchanged.length > 0) more.push(`"${UNCHANGED}":${JSON.stringify(unchanged)}`)
    const sent = this.#fields.filter(({ name }) => !unchanged.includes(name))
    changes.push([1, this.#rows.text(sent, after, fieldType(type, 'after'), marked, more)])
    return changes
  }

  /** Warns of a deleted row that Debezium may have filled with nulls and zeros, which it hides. */
  #doubtDelete(before: ExactObject, source: ExactJson | undefined): void {
    if (inside(source, 'connector') !== 'postgresql') return
    const isBlank = (json: ExactJson) => BLANK.test(exactText(json))
    const values = Object.values(before)
    if (2 * values.filter(isBlank).length < values.length) return
    if (!this.#usedFields.some(({ name }) => isBlank(inside(before, name)))) return
    const doubt = 'a deleted row is mostly nulls and zeros, so Debezium may have sent only its key'
    this.#rows.warnings.set(`${doubt}. ${DECLARE_KEY}, or ${FULL_IDENTITY}`, 'wrong-values')
  }
}

const NOTHING: ExactObject = {}
const BLANK = /^(null|false|0|0\.0|""|"AA=="|\[\])$|^"1970-01-01/

function inside(json: ExactJson | undefined, name: string): ExactJson {
  return isExactObject(json) ? (member(json, name) ?? null) : null
}
