import { HttpError } from '../../http/http-error.ts'
import type { Field } from './decoders.ts'
import type { DecodedRecord } from './decoding.ts'
import { clueTo, equalityTo, orderTo } from './field-comparison.ts'
import { type JsonPath, jsonPathOf, textsAt } from './json-path.ts'
import { type Match, matchFor, trimmed } from './text-match.ts'

export type Condition = (fields: RecordFields) => boolean

type Part = 'key' | 'value'

/** All occurrences of a field: it may be in each element of a list, or in several headers. */
interface Found {
  readonly texts: readonly string[]
  /** Other ways in which the page or the bytes spell these texts. They have no order. */
  readonly spellings: () => readonly string[]
}

/** Makes the test of an operator for the value of a filter. `field` is for its messages. */
type TestMaker = (field: string, value: string) => (found: Found) => boolean

const ordered =
  (isWanted: (order: number) => boolean): TestMaker =>
  (field, value) => {
    const orderOf = orderTo(field, value)
    return ({ texts }) => texts.some((text) => isWanted(orderOf(text)))
  }
const equal =
  (isWanted: boolean): TestMaker =>
  (field, value) => {
    const isEqual = equalityTo(field, value)
    const wanted = trimmed(value)
    const isSpelling = (text: string) => text === value || text === wanted
    return ({ texts, spellings }) =>
      (texts.some(isEqual) || spellings().some(isSpelling)) === isWanted
  }
const containing: TestMaker = (_, value) => {
  const match = matchFor(value)
  return ({ texts, spellings }) => texts.some(match) || spellings().some(match)
}

const TESTS: ReadonlyMap<string, TestMaker> = new Map<string, TestMaker>([
  ['eq', equal(true)],
  ['ne', equal(false)],
  ['gt', ordered((order) => order > 0)],
  ['ge', ordered((order) => order >= 0)],
  ['lt', ordered((order) => order < 0)],
  ['le', ordered((order) => order <= 0)],
  ['has', containing],
  ['set', () => (found) => found.texts.length > 0],
  ['unset', () => (found) => found.texts.length === 0],
])

const MAX_FIELD_LENGTH = 1_000

/**
 * `field` is `key`, `value`, `headers.NAME`, or a path into the JSON of one of the first two, such
 * as `value.items.0.sku`. `value.` may be left out. Throws `HttpError`.
 */
export function conditionOf(field: string, operator: string, value: string): Condition {
  const testFor = TESTS.get(operator)
  if (testFor === undefined) {
    throw new HttpError(400, `"${operator}" is none of ${[...TESTS.keys()].join(', ')}`)
  }
  if (field === '' || field.length > MAX_FIELD_LENGTH) {
    throw new HttpError(400, `the name of a field has 1 to ${MAX_FIELD_LENGTH} characters`)
  }
  const test = testFor(field, value)
  const [, header] = /^headers\.(.+)$/s.exec(field) ?? []
  if (header !== undefined) return (fields) => test(fields.headers(header))
  const [, part = 'value', path = ''] = /^(key|value)(?:\.(.+))?$/s.exec(field) ?? [
    '',
    'value',
    field,
  ]
  const inJson = jsonPathOf(path)
  const clue = operator === 'eq' || operator === 'ne' ? clueTo(value) : undefined
  return (fields) => test(fields.at(part === 'key' ? 'key' : 'value', inJson, clue))
}

/** The texts in a record. */
export class RecordFields {
  readonly #record: DecodedRecord

  constructor(record: DecodedRecord) {
    this.#record = record
  }

  /** Reports whether the key, the value, or the value of a header matches. */
  contains(match: Match): boolean {
    const { key, value, headers } = this.#record
    const has = (field: Field | null, of = spellingsOf) => field !== null && of(field).some(match)
    return has(value) || has(key) || headers.some((each) => has(each.value, headerSpellings))
  }

  hasHeader(lowerCaseName: string): boolean {
    return this.#record.headers.some(({ name }) => name.toLowerCase() === lowerCaseName)
  }

  headers(name: string): Found {
    const fields = this.#record.headers.flatMap((each) => (each.name === name && each.value) || [])
    return { texts: fields.flatMap(wholeTexts), spellings: () => fields.flatMap(headerSpellings) }
  }

  /**
   * Returns what is at a path in the key or the value. Null counts as missing. JSON that cannot have
   * the text `clue` is not read, which saves most of the time of a filter for an id.
   */
  at(part: Part, path: JsonPath | undefined, clue = ''): Found {
    const field = this.#record[part]
    if (field === null) return { texts: [], spellings: () => [] }
    if (path === undefined) return { texts: wholeTexts(field), spellings: () => spellingsOf(field) }
    const inJson = (json: string) =>
      json.includes(clue) || json.includes('\\') ? textsAt(json, path) : []
    // JSON with one byte that is no UTF-8 is shown with dots, and still has members.
    const texts = field.form === 'dots' ? spellingsOf(field).flatMap(inJson) : inJson(field.text)
    return { texts, spellings: () => texts.flatMap(escapedForms) }
  }
}

/** Returns a field's text. A string with a schema loses its quotes, and a list gives its items. */
function wholeTexts({ text, form }: Field): readonly string[] {
  return form === 'schema' ? textsAt(text, undefined) : [text]
}

/** Returns the text that the page shows, and the text in the bytes if that is another. */
function spellingsOf({ text, source }: Field): readonly string[] {
  return source === text ? [text] : [text, source]
}

/** A header may look like data with a schema only by chance, so its bytes always count. */
function headerSpellings(field: Field): readonly string[] {
  return field.form === 'schema' ? [field.text, field.bytes.toString()] : spellingsOf(field)
}

/** Returns how a string looks between the quotes of JSON, where PHP also escapes slashes. */
function escapedForms(text: string): readonly string[] {
  const escaped = JSON.stringify(text).slice(1, -1)
  return [escaped, escaped.replaceAll('/', '\\/')]
}
