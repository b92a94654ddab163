// Refuses what the test API does not understand. Vitest and Jest check no types, and an option that
// is ignored lets a test pass without checking what it says.
import { escapeControls } from '../../base/escape-controls.ts'
import { didYouMean } from '../../base/nearest.ts'
import { warn } from '../../env/node/terminal/warning.ts'

/** A rule for the values that an option or argument accepts. */
export interface Kind {
  /** Describes the accepted values in error messages, after the words "must be". */
  readonly is: string
  readonly accepts: (value: unknown) => boolean
  /** Unless this is true, undefined is accepted and stands for the default. */
  readonly isRequired?: boolean
  /** If the value is an object, all fields that it may have. */
  readonly fields?: Readonly<Record<string, Kind>>
  /** If true, a field that resembles none of `fields` gets a warning instead of an error. */
  readonly allowsOthers?: boolean
  /** If the value is a list or a map of names, the kind of each item. */
  readonly items?: Kind
  /** The accepted texts, from which an error message suggests the nearest. */
  readonly words?: readonly string[]
}

export type OptionKinds<Options> = Readonly<Record<keyof Options, Kind>>

/** Error messages cut names at this length, which no name in the API exceeds. */
const SHOWN_CHARACTERS = 60
/** The names of the fields that were warned of. Callers of the admin port choose them too. */
const warnedFields = new Set<string>()
const MAX_WARNED_FIELDS = 100

export const ANYTHING: Kind = { is: 'anything', accepts: () => true }
export const FLAG: Kind = { is: 'true or false', accepts: (value) => typeof value === 'boolean' }
export const TEXT: Kind = { is: 'a string', accepts: (value) => typeof value === 'string' }
export const BYTES: Kind = { is: 'a Buffer', accepts: (value) => ArrayBuffer.isView(value) }
export const FUNCTION: Kind = { is: 'a function', accepts: (value) => typeof value === 'function' }
export const OBJECT: Kind = { is: 'an object', accepts: (value) => classOf(value) === 'Object' }
export const NUMBER: Kind = {
  is: 'a number',
  accepts: (value) => typeof value === 'number' && !Number.isNaN(value),
}
export const COUNT: Kind = {
  is: 'a whole number from 0 on',
  accepts: (value) => Number.isInteger(value) && Number(value) >= 0,
}
/** Also accepts digits in a text, as counts from a variable or from kafkajs are. */
export const COUNT_OR_DIGITS: Kind = {
  is: COUNT.is,
  accepts: (value) => COUNT.accepts(value) || (typeof value === 'string' && /^\d+$/.test(value)),
}

export function required(kind: Kind): Kind {
  return { ...kind, isRequired: true }
}

export function oneOf(...words: readonly string[]): Kind {
  const accepts = (value: unknown) => words.some((word) => word === value)
  return { is: `one of ${words.map((word) => `'${word}'`).join(', ')}`, accepts, words }
}

export function objectOf<Options>(fields: OptionKinds<Options>): Kind {
  return { ...OBJECT, is: `an object with { ${Object.keys(fields).join(', ')} }`, fields }
}

/** Like `objectOf`, for a topic, user or group, which programs describe with own fields too. */
export function descriptionOf<Options>(fields: OptionKinds<Options>): Kind {
  return { ...objectOf(fields), allowsOthers: true }
}

export function listOf(is: string, item: Kind): Kind {
  return { is: `a list of ${is}`, accepts: Array.isArray, items: required(item) }
}

/** Accepts both kinds. Only the second may have fields or items. */
export function either(one: Kind, other: Kind, is = `${one.is}, or ${other.is}`): Kind {
  return { ...other, is, accepts: (value) => one.accepts(value) || other.accepts(value) }
}

/** Throws a `TypeError` for options that do not exist or have a wrong type, at any depth. */
export function checkOptions<Options extends object>(
  caller: string,
  options: unknown,
  kinds: OptionKinds<Options>,
): asserts options is Options {
  if (!OBJECT.accepts(options)) {
    const names = Object.keys(kinds).join(', ')
    throw new TypeError(`${caller} takes an object with options { ${names} }${contrast(options)}`)
  }
  checkFields(`${caller} has no option`, `${caller}: `, Object(options), kinds)
}

/** Throws a `TypeError` that begins with `name`, unless the value is of the kind. */
export function checkValue(name: string, value: unknown, kind: Kind): void {
  if (value === undefined && kind.isRequired !== true) return
  const { fields, items, words = [] } = kind
  if (!kind.accepts(value)) {
    const hint = typeof value === 'string' ? nearestWord(cut(value), words) : ''
    throw new TypeError(`${name} must be ${kind.is}${contrast(value)}${hint}`)
  }
  if (fields !== undefined && OBJECT.accepts(value)) {
    checkFields(`${name} has no field`, `${name}.`, Object(value), fields, kind.allowsOthers)
  } else if (items !== undefined && (Array.isArray(value) || OBJECT.accepts(value))) {
    for (const [key, item] of Object.entries(Object(value)))
      checkValue(`${name}[${key}]`, item, items)
  }
}

/** Returns 'Object', 'Map', 'Date' and so on. `instanceof` would fail in Jest's own realm. */
export function classOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1)
}

/** Checks an object's fields. A missing field is reported last, since it may only be misspelt. */
function checkFields(
  complaint: string,
  prefix: string,
  given: Readonly<Record<string, unknown>>,
  kinds: Readonly<Record<string, Kind>>,
  allowsOthers = false,
): void {
  // Fields are read by their known names, since they may be getters of a class.
  const known = Object.entries(kinds)
  for (const [name, kind] of known) {
    if (given[name] !== undefined) checkValue(prefix + name, given[name], kind)
  }
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined || Object.hasOwn(kinds, name)) continue
    const names = Object.keys(kinds)
    const nearest = didYouMean(cut(name), names)
    const hint = nearest || `; it takes ${names.join(', ') || 'none'}`
    if (nearest !== '' || !allowsOthers) throw new TypeError(`${complaint} ${cut(name)}${hint}`)
    if (warnedFields.has(cut(name)) || warnedFields.size >= MAX_WARNED_FIELDS) continue
    warnedFields.add(cut(name))
    warn(`${prefix}${escapeControls(cut(name))} has no effect${hint}`)
  }
  for (const [name, kind] of known) {
    if (given[name] === undefined && kind.isRequired) checkValue(prefix + name, undefined, kind)
  }
}

function nearestWord(text: string, words: readonly string[]): string {
  const same = words.find((word) => word.toLowerCase() === text.toLowerCase())
  return didYouMean(same ?? text, words)
}

/** Returns ", not …" for an error message. A text is not shown, since it may be a password. */
function contrast(value: unknown): string {
  if (typeof value === 'string' || OBJECT.accepts(value)) return ''
  if (Object(value) !== value) return `, not ${String(value)}`
  const name = typeof value === 'function' ? 'function' : classOf(value)
  return name === 'Array' ? ', not a list' : `, not a ${name}`
}

function cut(text: string): string {
  return text.slice(0, SHOWN_CHARACTERS)
}
