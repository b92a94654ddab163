import {
  type ExactJson,
  exactText,
  isExactObject,
  isList,
  MAX_NUMBER_LENGTH,
  member,
  parseExactJson,
} from '../../base/json/exact-json.ts'
import { type Search, searchFor } from '../../base/text-search.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import type { Decoded } from '../../client/record-json.ts'
import { HttpError } from '../../http/http-error.ts'

export type Condition = (fields: RecordFields) => boolean

type Part = 'key' | 'value'
/** Tests all occurrences of a field: it may be in each element of a list, or in several headers. */
type Test = (found: readonly string[], wanted: string, indexIn: Search) => boolean

const ordered =
  (isWanted: (order: number) => boolean): Test =>
  (found, wanted) =>
    found.some((text) => isWanted(compare(text, wanted)))
const equals = ordered((order) => order === 0)

const TESTS: ReadonlyMap<string, Test> = new Map<string, Test>([
  ['eq', equals],
  ['ne', (...all) => !equals(...all)],
  ['gt', ordered((order) => order > 0)],
  ['ge', ordered((order) => order >= 0)],
  ['lt', ordered((order) => order < 0)],
  ['le', ordered((order) => order <= 0)],
  ['has', (found, _, indexIn) => found.some((text) => indexIn(text.toLowerCase()) !== -1)],
  ['set', (found) => found.length > 0],
  ['unset', (found) => found.length === 0],
])

const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$/
const INTEGER = /^-?\d+$/
const MAX_FIELD_LENGTH = 1_000

/**
 * `field` is `key`, `value`, `headers.NAME`, or a path into the JSON of one of the first two, such
 * as `value.items.0.sku`. `value.` may be left out. Throws `HttpError`.
 */
export function conditionOf(field: string, operator: string, wanted: string): Condition {
  const test = TESTS.get(operator)
  if (test === undefined) {
    throw new HttpError(400, `"${operator}" is none of ${[...TESTS.keys()].join(', ')}`)
  }
  if (field === '' || field.length > MAX_FIELD_LENGTH) {
    throw new HttpError(400, `the name of a field has 1 to ${MAX_FIELD_LENGTH} characters`)
  }
  const indexIn = searchFor(wanted.toLowerCase())
  const [, header] = /^headers\.(.+)$/s.exec(field) ?? []
  if (header !== undefined) return (fields) => test(fields.headers(header), wanted, indexIn)
  const [, part = 'value', path = ''] = /^(key|value)(?:\.(.+))?$/s.exec(field) ?? [
    '',
    'value',
    field,
  ]
  return (fields) => test(fields.at(part === 'key' ? 'key' : 'value', path), wanted, indexIn)
}

/** The texts in a record. Its JSON is parsed once, when a condition needs it. */
export class RecordFields {
  readonly #record: ReceivedRecord
  readonly #decoded: Decoded
  readonly #json: { [Name in Part]?: ExactJson } = {}

  constructor(record: ReceivedRecord, decoded: Decoded = {}) {
    this.#record = record
    this.#decoded = decoded
  }

  /** Reports whether `indexIn` finds its text in the lower-cased key, value or a header. */
  contains(indexIn: Search): boolean {
    const has = (text: string | undefined) =>
      text !== undefined && indexIn(text.toLowerCase()) !== -1
    return (
      has(this.#text('value')) ||
      has(this.#text('key')) ||
      this.#record.headers.some(({ value }) => has(value?.toString()))
    )
  }

  headers(name: string): readonly string[] {
    return this.#record.headers.flatMap(({ key, value }) =>
      key === name && value !== null ? [value.toString()] : [],
    )
  }

  /** Returns the texts at a path in the key or the value. Null counts as missing. */
  at(part: Part, path: string): readonly string[] {
    if (path === '' && this.#decoded[part] === undefined) {
      const text = this.#text(part)
      return text === undefined ? [] : [text]
    }
    if (this.#json[part] === undefined) this.#json[part] = jsonIn(this.#text(part))
    return textsAt(this.#json[part], path)
  }

  #text(part: Part): string | undefined {
    return this.#decoded[part] ?? this.#record[part]?.toString()
  }
}

function jsonIn(text: string | undefined): ExactJson {
  // This test saves texts that are clearly not JSON the cost of an exception.
  if (text === undefined || !/^\s*[[{"\d-]/.test(text)) return null
  try {
    return parseExactJson(text)
  } catch (error) {
    if (error instanceof SyntaxError) return null
    throw error
  }
}

/** Returns the texts at a path. Names may have dots. Without an index, all list items count. */
function textsAt(json: ExactJson | undefined, path: string): readonly string[] {
  if (json === undefined || json === null) return []
  // A scalar has no fields. This is checked first, since a list may have many scalars.
  if (path !== '' && !isList(json) && !isExactObject(json)) return []
  const dot = path.indexOf('.')
  const [first, rest] = dot < 0 ? [path, ''] : [path.slice(0, dot), path.slice(dot + 1)]
  if (isList(json)) {
    if (/^\d+$/.test(first)) return textsAt(json[Number(first)], rest)
    return json.flatMap((each) => textsAt(each, path))
  }
  if (path === '') return [typeof json === 'string' ? json : exactText(json)]
  if (!isExactObject(json)) return []
  const whole = member(json, path)
  return whole === undefined ? textsAt(member(json, first), rest) : textsAt(whole, '')
}

/** Compares numbers as numbers, whole ones with all digits; a number and a text give NaN. */
function compare(text: string, wanted: string): number {
  const isNumber = (each: string) => each.length <= MAX_NUMBER_LENGTH && NUMBER.test(each)
  // Equal texts are always equal, even a hash such as 123e456, which as a number is infinite.
  if (text === wanted) return 0
  if (!isNumber(wanted)) return text < wanted ? -1 : 1
  if (!isNumber(text)) return Number.NaN
  const isWhole = INTEGER.test(text) && INTEGER.test(wanted)
  return isWhole ? Number(BigInt(text) - BigInt(wanted)) : Number(text) - Number(wanted)
}
