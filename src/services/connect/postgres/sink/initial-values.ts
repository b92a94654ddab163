/** What the rows of a table get in a column that is added to it. */
import { member } from '../../../../base/json/exact-json.ts'
import { valueReader } from '../../converters/json/value-reader.ts'
import { JsonScanner } from '../../data/json-scanner.ts'
import { schemalessText } from '../../data/json-text.ts'
import { DATE, TIME, TIMESTAMP } from '../../data/logical-types.ts'
import { type Data, NO_DATA } from '../../data/schema.ts'
import { DataError } from '../../errors.ts'
import type { Event } from './events.ts'
import type { Field } from './fields.ts'
import { hasInventedDefault } from './stand-ins.ts'
import type { TargetTable } from './target.ts'
import type { Warning } from './warnings.ts'

export interface NewColumn {
  readonly field: Field
  readonly initial: Data
  /** The warning, if the older rows of the source's table may have other values. */
  readonly doubt: Warning | undefined
}

/** Returns the columns for those of the event's `fields` that have none. */
export function newColumnsOf(
  fields: readonly Field[],
  event: Event,
  target: TargetTable,
): NewColumn[] {
  const sent = new Set(event.fields.map(({ name }) => target.encoderOf(name)?.column))
  const isGone = target.table.columns.map(
    (column) => event.isChange && !sent.has(column) && !column.isSetByServer,
  )
  const isDescribed = event.notes && event.source && !isGone.includes(true)
  const added = new Map<string, NewColumn>()
  let next = 0
  for (const field of fields) {
    const column = target.encoderOf(field.name)?.column
    if (column !== undefined) {
      next = column.index + 1
      continue
    }
    // A field in the place of a column that is gone may be that column with a new name, unless the
    // header has an initial value for it.
    const hasInitial = event.notes !== undefined && Object.hasOwn(event.notes.initial, field.name)
    const initial = isGone[next] && !hasInitial ? undefined : initialOf(field, event)
    const isInDoubt = event.isChange && (initial === undefined || !isDescribed)
    const doubt = isInDoubt ? doubtOf(field, event, initial) : undefined
    added.set(field.name, { field, initial: initial ?? NO_DATA, doubt })
  }
  return [...added.values()]
}

/** Ottla's source alerts of all but an initial value that it knows and the sink could not use. */
function doubtOf({ name }: Field, { notes }: Event, initial: Data | undefined): Warning {
  if (notes === undefined || notes.initialOmitted.includes(name)) return 'added'
  const isUnused = initial === undefined && (member(notes.initial, name) ?? null) !== null
  return isUnused ? 'added' : 'addedAndWatched'
}

/** Returns the value that older rows have in a new column, or undefined if it is unknown. */
function initialOf({ name, schema }: Field, { notes, source, isChange }: Event): Data | undefined {
  const json = notes && member(notes.initial, name)
  if (json === undefined) {
    if (schema === null || (isChange && hasInventedDefault(schema))) return undefined
    return { schema, value: schema.defaultValue ?? null }
  }
  if (json === null) return undefined
  if (schema === null) return { schema, value: json }
  try {
    const value = valueReader(schema, { replacesNull: false })(
      new JsonScanner(schemalessText(json)),
    )
    // Transforms change a flat row and its default, but not the header, whose unit may then differ.
    const mayDiffer = source === undefined && [DATE, TIME, TIMESTAMP].includes(schema.name ?? '')
    return mayDiffer && value !== schema.defaultValue ? undefined : { schema, value }
  } catch (error) {
    if (error instanceof DataError) return undefined
    throw error
  }
}
