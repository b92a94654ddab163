import { isJson } from '../../base/json/is-json.ts'
import { normalizeUnicode } from '../../base/normalized.ts'
import { atOnce, endsStep, type Steps } from '../../base/steps.ts'
import { InputError, shown } from './input-error.ts'
import { bytesInSteps, membersInSteps } from './json-members.ts'

export interface KeyInField {
  readonly key: Buffer | null
  /** The key as it is written in the value. */
  readonly keyJson: string
}

/** Takes a key from a field of a value, which is valid JSON. Throws `InputError`. */
export function keyInField(json: string, path: string): KeyInField {
  return atOnce(keyInSteps(json, path))
}

export function* keyInSteps(json: string, path: string): Steps<KeyInField> {
  return yield* keyOfJson(yield* fieldOf(json, path))
}

/** Takes a key from the JSON of its field. Throws `InputError`. */
export function* keyOfJson(keyJson: string): Steps<KeyInField> {
  // An empty string counts as no key, since a table such as CSV has no other way to say that.
  return { key: keyJson === '""' ? null : yield* bytesInSteps(keyJson), keyJson }
}

/** Returns a key as JSON, for a schema. Plain text such as `alice` is put in quotes. */
export function keyAsJson(text: string): string {
  return /^\s*[[{"]/.test(text) && isJson(text) ? text : JSON.stringify(text)
}

/** `customer.id` is the field of this name, or else `id` in the object `customer`. */
function* fieldOf(json: string, path: string): Steps<string> {
  const members = yield* membersInSteps(json)
  if (members === undefined) {
    throw new InputError(`has ${shown(json)}, not an object with ${shown(path)}`)
  }
  const exact = members.get(path)
  if (exact !== undefined) return exact
  const dot = path.indexOf('.')
  const outer = dot < 0 ? undefined : members.get(path.slice(0, dot))
  if (outer !== undefined) return yield* fieldOf(outer, path.slice(dot + 1))
  return members.get(yield* inOtherCase(path, [...members.keys()])) ?? 'null'
}

const MAX_NAMES_SHOWN = 12
/** Names this many times as long as the wanted one cannot match, so they are not normalized. */
const MAX_GROWTH = 8

/** Finds a field by its name, or else the only one in another letter case. Throws `InputError`. */
export function fieldNamed(wanted: string, names: readonly string[]): string {
  return names.includes(wanted) ? wanted : atOnce(inOtherCase(wanted, names))
}

function* inOtherCase(wanted: string, names: readonly string[]): Steps<string> {
  const fold = (name: string) => normalizeUnicode(name, 'NFC').toLowerCase()
  const folded = fold(wanted)
  const found: string[] = []
  for (const [index, name] of names.entries()) {
    if (name.length <= MAX_GROWTH * wanted.length && fold(name) === folded) found.push(name)
    if (endsStep(index)) yield
  }
  const [only, second] = found
  if (only !== undefined && second === undefined) return only
  const some = names.slice(0, MAX_NAMES_SHOWN).map(shown).join(', ')
  const others =
    names.length === 0 ? '' : `, only ${some}${names.length > MAX_NAMES_SHOWN ? ', …' : ''}`
  throw new InputError(`has no field ${shown(wanted)}${others}`)
}
