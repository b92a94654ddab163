/** Keeps a field that is to be masked or dropped from passing in clear under another name or place. */
import { isExactObject, isList } from '../../../base/json/exact-json.ts'
import { isMisspelling, nearestWord } from '../../../base/nearest.ts'
import { memberOf } from '../data/members.ts'
import type { Data } from '../data/schema.ts'
import { ConnectError } from '../errors.ts'
import { shortenText } from '../plugins/values.ts'
import { operationOf } from './envelope.ts'
import { perSchema } from './structs.ts'

/**
 * Returns a function that throws if a record lacks one of the named fields, and is a change event or
 * has a field that was probably meant. Other records pass, since few topics have every field. The
 * error is no `DataError`, as a dead letter would show the value too.
 */
export function checkingHidden(transform: string, names: readonly string[]): (data: Data) => void {
  const checked = perSchema(() => ({ isDone: false }))
  const check = (data: Data) => {
    for (const name of names.filter((each) => memberOf(data, each) === undefined)) {
      const problem = problemOf(data, name, names)
      if (problem === undefined) continue
      throw new ConnectError(
        `${transform} finds no field ${JSON.stringify(name)} to hide${problem}`,
      )
    }
  }
  return (data) => {
    const state = data.schema === null ? { isDone: false } : checked(data.schema)
    if (!state.isDone) check(data)
    state.isDone = true
  }
}

function problemOf(data: Data, name: string, hidden: readonly string[]): string | undefined {
  const last = name.slice(name.lastIndexOf('.') + 1)
  if (operationOf(data) !== undefined) {
    const rows = ['after', 'before'].flatMap((row) => memberOf(data, row) ?? [])
    const column = nearestWord(
      last,
      rows.flatMap(fieldsOf).map(([field]) => field),
    )
    const naming = column === undefined ? '' : `, and name the column ${column}`
    return ` in a change event. Put ExtractNewRecordState before it${naming}, or use column.mask or column.exclude.list of the source`
  }
  const path = fieldsOf(data)
    .filter(([field]) => !hidden.includes(field))
    .values()
    .flatMap(([field, value]) => pathsTo(last, [field], value))
    .find(() => true)
  if (path === undefined) return undefined
  const field = `the field ${shortenText(path.join('.'))}`
  const advice =
    path.length > 1
      ? `For ${field}, put Flatten first or drop ${shortenText(path[0]!)}`
      : `Name ${field}`
  return `. ${advice}. If that one may be sent, give the transform the predicate TopicNameMatches`
}

function* pathsTo(name: string, path: readonly string[], data: Data): Generator<readonly string[]> {
  // Flatten joins the names of nested fields with dots.
  if (isMisspelling(name, path.at(-1)!.split('.').at(-1)!)) yield path
  for (const [field, value] of fieldsOf(data)) yield* pathsTo(name, [...path, field], value)
}

/** Returns the fields of a struct or an object, or those of the items of a list. */
function fieldsOf({ schema, value }: Data): (readonly [string, Data])[] {
  if (schema?.type === 'array') return fieldsOf({ schema: schema.items, value: null })
  if (schema?.type === 'struct') {
    return schema.fields.map((field) => [field.name, { schema: field.schema, value: null }])
  }
  if (schema !== null) return []
  if (isList(value)) return value.flatMap((item) => fieldsOf({ schema, value: item }))
  if (!isExactObject(value)) return []
  return Object.entries(value).map(([field, json]) => [field, { schema, value: json }])
}
