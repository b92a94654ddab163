import { isUtf8 } from 'node:buffer'
import { isJson } from '../../../base/json/is-json.ts'
import { checkJsonLimits } from '../../../base/json/json.ts'
import { elementsOf, membersOf } from '../../../services/input/json-members.ts'
import { refuse } from '../parameters.ts'

const MAX_CHARACTERS = 4_096
const MAX_DEPTH = 8
const MAX_VALUES = 1_000_000

/** A tree of the selected fields of a JSON object. */
export interface Fields {
  isWhole: boolean
  readonly inner: Map<string, Fields>
}

/** Parses `a,b.c`. Throws `HttpError`. */
export function parseFields(text: string): Fields {
  if (text.length > MAX_CHARACTERS) refuse('fields', `has at most ${MAX_CHARACTERS} characters`)
  const none = (): Fields => ({ isWhole: false, inner: new Map() })
  const root = none()
  for (const path of text.split(',')) {
    const names = path.trim().split('.')
    if (names.includes('')) refuse('fields', 'is a list of names such as id,position.lat')
    if (names.length > MAX_DEPTH) refuse('fields', `has at most ${MAX_DEPTH} levels`)
    names.reduce((outer, name) => outer.inner.getOrInsertComputed(name, none), root).isWhole = true
  }
  return root
}

/**
 * Reduces a JSON object, or each object of an array, to the selected fields. Any other value, and
 * one beyond the limits for JSON, is returned unchanged.
 */
export function withOnly(fields: Fields, value: Buffer | null): Buffer | null {
  if (value === null || !isUtf8(value)) return value
  const json = value.toString()
  if (!/^\s*[[{]/.test(json) || !canBeCut(json)) return value
  return Buffer.from(cut(fields, json) ?? json)
}

function canBeCut(json: string): boolean {
  try {
    checkJsonLimits(json, MAX_VALUES)
  } catch {
    return false
  }
  return isJson(json)
}

function cut(fields: Fields, json: string): string | undefined {
  if (fields.isWhole) return json
  const elements = elementsOf(json)
  if (elements === undefined) return cutObject(fields, json)
  return `[${elements.map((element) => cutObject(fields, element) ?? element).join()}]`
}

function cutObject({ inner }: Fields, json: string): string | undefined {
  const members = membersOf(json)
  if (members === undefined) return undefined
  const kept: string[] = []
  for (const [name, member] of members) {
    const fields = inner.get(name)
    const text = fields && cut(fields, member)
    if (text !== undefined) kept.push(`${JSON.stringify(name)}:${text}`)
  }
  return `{${kept.join()}}`
}
