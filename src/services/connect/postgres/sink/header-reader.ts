/** Reads the header by which Ottla's source tells real values from Debezium's stand-ins. */
import { type ExactObject, isExactObject, isList } from '../../../../base/json/exact-json.ts'
import { COLUMNS_HEADER, type ColumnsHeader } from '../../data/columns-header.ts'
import { parseSchemaless } from '../../data/json-scanner.ts'
import type { SinkRecord } from '../../data/record.ts'
import { DataError } from '../../errors.ts'
import type { Field } from './fields.ts'

/** What the header says of the fields of one row. */
export interface RowNotes {
  /** An absent field has no value that may be stored. */
  readonly fields: ReadonlyMap<string, 'null' | 'unchanged' | 'absent'>
  readonly initial: ExactObject
  readonly initialOmitted: readonly unknown[]
}

export interface Notes {
  readonly before: RowNotes
  readonly after: RowNotes
}

/** The header that was parsed last, since most records have the same as the one before. */
let last: { readonly bytes: Buffer; readonly notes: Notes } | undefined

/** Returns what the header says, or undefined if the record has none. Throws `DataError`. */
export function notesOf({ headers }: SinkRecord): Notes | undefined {
  if (headers.length === 0) return undefined
  const bytes = headers.findLast(({ key }) => key === COLUMNS_HEADER)?.data.value
  if (!Buffer.isBuffer(bytes)) return undefined
  if (!last?.bytes.equals(bytes)) last = { bytes: Buffer.from(bytes), notes: parse(bytes) }
  return last.notes
}

/** Returns the fields with null in place of its stand-ins, and without the absent ones. */
export function realFields(
  fields: readonly Field[],
  notes: RowNotes | undefined,
): readonly Field[] {
  if (notes === undefined || notes.fields.size === 0) return fields
  return fields
    .filter(({ name }) => notes.fields.get(name) !== 'absent')
    .map((field) => (notes.fields.get(field.name) === 'null' ? { ...field, value: null } : field))
}

function parse(bytes: Buffer): Notes {
  const json = objectOf(bytes)
  const noted = <Note extends string>(member: keyof ColumnsHeader, note: Note) => {
    const names = json[member]
    if (!isList(names)) return []
    return names.filter((name) => typeof name === 'string').map((name) => [name, note] as const)
  }
  const before = [...noted('beforeNull', 'null'), ...noted('beforeAbsent', 'absent')]
  const after = [
    ...noted('null', 'null'),
    ...noted('unconverted', 'null'),
    ...noted('unchanged', 'unchanged'),
    ...noted('snapshotOnly', 'absent'),
  ]
  const initial = isExactObject(json['initial']) ? json['initial'] : {}
  const initialOmitted = isList(json['initialOmitted']) ? json['initialOmitted'] : []
  return {
    before: { fields: new Map(before), initial, initialOmitted },
    after: { fields: new Map(after), initial, initialOmitted },
  }
}

function objectOf(bytes: Buffer): ExactObject {
  try {
    const json = parseSchemaless(bytes.toString())
    if (isExactObject(json)) return json
  } catch (error) {
    if (!(error instanceof DataError)) throw error
  }
  throw new DataError(`its header ${COLUMNS_HEADER} is no JSON object. Correct the record`)
}
