import { parsedJson } from '../registry/json.ts'
import { InputError, shown } from './input-error.ts'
import { bytesOfJson, membersOf } from './json-members.ts'

export interface KeyInField {
  readonly key: Buffer | null
  /** The key as it is written in the value. */
  readonly keyJson: string
}

/** Takes a key from a field of a value, which is valid JSON. Throws `InputError`. */
export function keyInField(json: string, path: string): KeyInField {
  const keyJson = fieldOf(json, path)
  // A table has no other way to say that a row has no key.
  return { key: keyJson === '""' ? null : bytesOfJson(keyJson), keyJson }
}

/** Returns a key as JSON, for a schema. Nobody writes one such as `alice` in quotes. */
export function keyAsJson(text: string): string {
  return /^\s*[[{"]/.test(text) && parsedJson(text) !== undefined ? text : JSON.stringify(text)
}

/** `customer.id` is the field of this name, or else `id` in the object `customer`. */
function fieldOf(json: string, path: string): string {
  const members = membersOf(json)
  if (members === undefined) {
    throw new InputError(`has ${shown(json)}, not an object with ${shown(path)}`)
  }
  const exact = members.get(path)
  if (exact !== undefined) return exact
  const dot = path.indexOf('.')
  const outer = dot < 0 ? undefined : members.get(path.slice(0, dot))
  if (outer !== undefined) return fieldOf(outer, path.slice(dot + 1))
  return members.get(fieldNamed(path, [...members.keys()])) ?? 'null'
}

const MAX_NAMES_SHOWN = 12

/** Finds a field by its name, or else the only one in another letter case. Throws `InputError`. */
export function fieldNamed(wanted: string, names: readonly string[]): string {
  if (names.includes(wanted)) return wanted
  const folded = (name: string) => name.normalize().toLowerCase()
  const [only, second] = names.filter((name) => folded(name) === folded(wanted))
  if (only !== undefined && second === undefined) return only
  const some = names.slice(0, MAX_NAMES_SHOWN).map(shown).join(', ')
  const others =
    names.length === 0 ? '' : `, only ${some}${names.length > MAX_NAMES_SHOWN ? ', …' : ''}`
  throw new InputError(`has no field ${shown(wanted)}${others}`)
}
