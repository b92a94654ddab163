/** The rows of Debezium's signal table, whose columns are an id, a type and JSON. */
import { isObject, type Json, parseJson } from '../../../../../base/json/json.ts'
import { Pattern } from '../patterns.ts'

export interface Selection {
  readonly tables: readonly Pattern[]
  readonly conditions: readonly { readonly table: Pattern; readonly filter: string }[]
}

const MAX_SIGNAL_LENGTH = 16_384
/** The members that a signal may have. `surrogate-key` is ignored, as it only orders rows. */
const MEMBERS = /^(type|data-collections|additional-conditions?|surrogate-key)$/

/** Reads the data of `execute-snapshot` or `stop-snapshot`. Throws `SyntaxError`. */
export function selectionOf(text: string): Selection {
  if (text.length > MAX_SIGNAL_LENGTH) {
    throw new SyntaxError(`its data has more than ${MAX_SIGNAL_LENGTH} characters`)
  }
  const data = parseJson(text)
  if (!isObject(data)) throw new SyntaxError('its data must be a JSON object')
  const unknown = Object.keys(data).find((name) => !MEMBERS.test(name))
  if (unknown !== undefined) throw new SyntaxError(`${JSON.stringify(unknown)} is not supported`)
  if (textOf(data['type'] ?? 'incremental', 'type').toLowerCase() !== 'incremental') {
    throw new SyntaxError('only the type incremental is supported')
  }
  const listOf = (name: string): readonly Json[] => {
    const list = data[name] ?? []
    if (Array.isArray(list)) return list
    throw new SyntaxError(`${name} must be an array`)
  }
  const older = data['additional-condition']
  const conditions = older
    ? [{ 'data-collection': '.*', filter: older }]
    : listOf('additional-conditions')
  return {
    tables: listOf('data-collections').map(patternOf),
    conditions: conditions.map((each) => {
      if (!isObject(each)) throw new SyntaxError('a condition must be an object')
      return { table: patternOf(each['data-collection']), filter: textOf(each['filter'], 'filter') }
    }),
  }
}

function patternOf(json: Json | undefined): Pattern {
  return new Pattern(textOf(json, 'a data collection').trim().replaceAll('"', ''))
}

function textOf(json: Json | undefined, what: string): string {
  if (typeof json === 'string' && !json.includes('\0')) return json
  throw new SyntaxError(`${what} must be a text`)
}
