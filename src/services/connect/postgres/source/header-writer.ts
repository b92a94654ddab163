import { COLUMNS_HEADER, type ColumnsHeader } from '../../data/columns-header.ts'
import { jsonWriter } from '../../data/json-text.ts'
import type { Header } from '../../data/record.ts'
import type { Value } from '../../data/schema.ts'
import type { Field, Row } from './row.ts'
import { plain, UnconvertibleValue } from './types/column-type.ts'
import { isConstant } from './types/defaults.ts'

export const NO_HEADERS: readonly Header[] = []

/** The limit for the JSON of an initial value, which every event of the table repeats. */
export const MAX_INITIAL_LENGTH = 1000
const STRING = plain('string')
const STYLE = { hasNumericDecimals: false, replacesNullWithDefault: false }

/** Writes the header that tells real values from Debezium's stand-ins, for one table. */
export class HeaderWriter {
  /** The fields, each with an `item` for the header's lists: a comma and its name in JSON. */
  readonly #fields: readonly (Field & { readonly item: string })[]
  /** The JSON members that the header of every new row has. Each begins with a comma. */
  readonly #ofTable: string
  /**
   * The headers of an event without members. `{}` says that a default or a null array is real, and
   * that older rows have NULL in an added column.
   */
  readonly #whenEmpty: readonly Header[]
  #lastMembers = ''
  #lastHeaders = NO_HEADERS

  constructor(fields: readonly Field[], keyIndexes: readonly number[]) {
    this.#fields = fields.map((field) => ({ item: `,${JSON.stringify(field.name)}`, ...field }))
    const others = this.#fields.filter(({ index }) => !keyIndexes.includes(index))
    const generated = others.filter(({ column }) => column.isSnapshotOnly)
    const initial = others.flatMap((field) => {
      const json = initialOf(field)
      return json === undefined ? [] : `${JSON.stringify(field.name)}:${json}`
    })
    const omitted = others.filter(
      (field) => field.column.initialText !== undefined && initialOf(field) === 'null',
    )
    const isInDoubt = ({ schema, column }: Field) =>
      column.isAltered !== false ||
      schema.defaultValue !== undefined ||
      (schema.isOptional && schema.type === 'array')
    this.#whenEmpty = others.some(isInDoubt) ? headersWith('') : NO_HEADERS
    this.#ofTable =
      member('snapshotOnly', generated.map(({ item }) => item).join('')) +
      member('initialOmitted', omitted.map(({ item }) => item).join('')) +
      (initial.length === 0 ? '' : `,"initial":{${initial.join()}}`)
  }

  /** Returns the header's JSON members for a new row, given the values it was converted to. */
  ofAfter(row: Row, values: readonly Value[]): string {
    let nulls = ''
    let unchanged = ''
    let unconverted = ''
    for (let at = 0; at < values.length; at++) {
      const field = this.#fields[at]!
      const text = row[field.index]
      if (text === undefined) unchanged += field.item
      else if (text === null) nulls += hidesNull(field) ? field.item : ''
      else if (values[at] === null) unconverted += field.item
    }
    const ofRow = member('null', nulls) + member('unchanged', unchanged)
    return ofRow + member('unconverted', unconverted) + this.#ofTable
  }

  /** Returns the header's JSON members for an old row, which has real values at `identity`. */
  ofBefore(row: Row, values: readonly Value[], identity: ReadonlySet<number> | undefined): string {
    const isReal = ({ index }: Field) => row[index] !== undefined && (identity?.has(index) ?? true)
    let real = ''
    let absent = ''
    let nulls = ''
    for (const [at, field] of this.#fields.entries()) {
      if (!isReal(field)) {
        absent += field.item
        continue
      }
      real += field.item
      if (hidesNull(field) && (row[field.index] === null || values[at] === null))
        nulls += field.item
    }
    const only = absent === '' ? '' : `,"beforeOnly":[${real.slice(1)}]`
    return member('beforeNull', nulls) + only + member('beforeAbsent', absent)
  }

  headersOf(members: string): readonly Header[] {
    if (members === '') return this.#whenEmpty
    if (members !== this.#lastMembers) {
      this.#lastMembers = members
      this.#lastHeaders = headersWith(members)
    }
    return this.#lastHeaders
  }
}

function headersWith(members: string): Header[] {
  return [{ key: COLUMNS_HEADER, data: { schema: STRING, value: `{${members.slice(1)}}` } }]
}

function member(name: keyof ColumnsHeader, items: string): string {
  return items === '' ? '' : `,"${name}":[${items.slice(1)}]`
}

function hidesNull({ schema, type }: Field): boolean {
  return (schema.defaultValue !== undefined || !schema.isOptional) && type.forNull === undefined
}

/** Returns a column's initial value as JSON, or undefined if the schema's default is right. */
function initialOf({ column, schema, type }: Field): string | undefined {
  const { initialText, defaultExpression = '', isAltered } = column
  if (initialText === undefined) {
    const isTrue =
      schema.defaultValue === undefined || (!isAltered && isConstant(defaultExpression))
    return isTrue ? undefined : 'null'
  }
  try {
    const json = jsonWriter(schema, STYLE)(type.read(initialText))
    return json.length > MAX_INITIAL_LENGTH ? 'null' : json
  } catch (error) {
    if (error instanceof UnconvertibleValue) return 'null'
    throw error
  }
}
