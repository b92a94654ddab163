/** Finds a field by its name, or with `field.syntax.version=V2` by its path (KIP-821). */
import { isExactObject } from '../../../base/json/exact-json.ts'
import { memberOf } from '../data/members.ts'
import { type Data, NO_DATA } from '../data/schema.ts'
import { DataError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import { noField, noStruct, orDefault, type Warn } from './structs.ts'

/** Splits a path, in which backticks enclose names with dots. An open one gives undefined. */
export function pathOf(text: string, config: Config): string[] | undefined {
  if (config['field.syntax.version'] !== 'V2') return [text]
  const steps: string[] = []
  let enclosed: string[] | undefined
  for (const piece of text.split('.')) {
    if (enclosed === undefined && !piece.startsWith('`')) {
      steps.push(piece)
      continue
    }
    const rest = enclosed === undefined ? piece.slice(1) : piece
    enclosed ??= []
    if (rest.endsWith('\\`')) enclosed.push(`${rest.slice(0, -2)}\``)
    else if (!rest.endsWith('`')) enclosed.push(rest)
    else {
      steps.push([...enclosed, rest.slice(0, -1)].join('.'))
      enclosed = undefined
    }
  }
  return enclosed === undefined ? steps : undefined
}

/** A missing field is a `DataError`, unless it is missing from JSON and `onAbsent` takes that. */
export function fieldReader(text: string, config: Config, onAbsent?: Warn): (data: Data) => Data {
  const path = pathOf(text, config) ?? [text]
  const step = (outer: Data, name: string): Data => {
    const inner = memberOf(outer, name)
    if (inner !== undefined) return outer.value === null ? inner : orDefault(inner, config)
    if (outer.schema === null && (outer.value === null || isExactObject(outer.value))) {
      if (outer.value === null) return NO_DATA
      if (onAbsent === undefined) throw new DataError(noField(text))
      onAbsent(noField(text), 'missing-column')
      return NO_DATA
    }
    if (outer.schema?.type !== 'struct') throw noStruct(outer)
    throw new DataError(noField(text))
  }
  return (data) => path.reduce(step, data)
}
