import { parseJsonString } from '../../../base/json/json.ts'
import { didYouMean } from '../../../base/nearest.ts'
import { parseDate } from '../../../env/node/date-at.ts'
import { readBody } from '../../../http/request-body.ts'
import { shown } from '../../../services/input/input-error.ts'
import { elementsOf, membersOf } from '../../../services/input/json-members.ts'
import { CodedError } from '../errors.ts'
import { inUtf8 } from '../media-type.ts'
import type { Call } from './call.ts'
import { jsonText } from './json-text.ts'

const MAX_INT = 2 ** 31 - 1
/** The most items of a list. The broker takes 50,000 in all lists of a request together. */
export const MAX_ITEMS = 10_000
/** The longest string that Kafka's protocol allows. */
const MAX_WORD_BYTES = 32_767
const BASE64 = /^[\w+/-]*={0,2}$/
const INSTANT = /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/

/**
 * The fields of a JSON object, each with the text that it was sent as, so that numbers keep their
 * digits. Null counts as absent. All methods throw an `HttpError` that names the field.
 */
export class Fields {
  readonly #members: ReadonlyMap<string, string>
  readonly #place: string
  readonly #code: number

  /** Reads a request's body, which may be empty. `code` is the error code for a wrong field. */
  static async ofBody(call: Call, code = 422): Promise<Fields> {
    return Fields.of(call, inUtf8(await readBody(call.request)), code)
  }

  static async of({ gateway }: Call, utf8: Buffer, code: number): Promise<Fields> {
    return new Fields((await jsonText(utf8, gateway.client.world.clock)) ?? '{}', '', code)
  }

  private constructor(json: string, place: string, code: number) {
    const members = membersOf(json, MAX_ITEMS)
    if (members === undefined) {
      const limit = json.startsWith('{') ? ` with at most ${MAX_ITEMS} fields` : ''
      throw new CodedError(code, `${place || 'the body'} must be an object${limit}`)
    }
    this.#members = members
    this.#place = place
    this.#code = code
  }

  /** Refuses any field that is not in `names`, since a misspelled field would be ignored. */
  only(names: readonly string[]): this {
    for (const name of this.#members.keys()) {
      if (names.includes(name)) continue
      const hint = didYouMean(name.slice(0, 100), names, '') || `; there are ${names.join(', ')}`
      this.refuse('', `has no field ${shown(name)}${hint}`)
    }
    return this
  }

  get names(): readonly string[] {
    return [...this.#members.keys()]
  }

  /** Throws an error about a field, or about the object itself if `name` is empty. */
  refuse(name: string, cause: string, code = this.#code): never {
    throw new CodedError(code, `${this.#placeOf(name) || 'the body'} ${cause}`)
  }

  missing(name: string): never {
    return this.refuse(name, 'is missing')
  }

  json(name: string): string | undefined {
    const json = this.#members.get(name)
    return json === 'null' ? undefined : json
  }

  text(name: string): string | undefined {
    const json = this.json(name)
    if (json === undefined) return undefined
    return json.startsWith('"') ? parseJsonString(json) : this.refuse(name, 'must be a string')
  }

  /** Returns a short string, or a number or a boolean as the text that was sent. */
  word(name: string): string | undefined {
    const json = this.json(name)
    if (json === undefined) return undefined
    if (/^[[{]/.test(json)) this.refuse(name, 'must not be a list or an object')
    if (Buffer.byteLength(json) > MAX_WORD_BYTES) this.refuse(name, 'is too long')
    return json.startsWith('"') ? parseJsonString(json) : json
  }

  /** Returns an integer. Like Confluent's proxy, it also accepts one in a string. */
  integer(name: string, min = 0, max = MAX_INT): number | undefined {
    const word = this.word(name)
    if (word === undefined) return undefined
    const number = /^-?\d+$/.test(word) ? Number(word) : Number.NaN
    if (number >= min && number <= max) return number
    return this.refuse(name, `must be a whole number from ${min} to ${max}`)
  }

  /** Returns one of `words`, ignoring case. Booleans and numbers need no quotes. */
  oneOf<Word extends string>(name: string, words: readonly Word[]): Word | undefined {
    const given = this.word(name)?.toLowerCase()
    if (given === undefined) return undefined
    const found = words.find((each) => each.toLowerCase() === given)
    return found ?? this.refuse(name, `must be one of ${words.join(', ')}`)
  }

  boolean(name: string): boolean | undefined {
    const word = this.oneOf(name, ['true', 'false'])
    return word === undefined ? undefined : word === 'true'
  }

  /** Returns a time that was sent in ISO 8601 with a zone, or in milliseconds. */
  timeMs(name: string): number | undefined {
    const word = this.word(name)
    if (word === undefined) return undefined
    const timeMs = INSTANT.test(word) ? parseDate(word) : Number(/^\d{1,15}$/.exec(word)?.[0])
    return timeMs >= 0 ? timeMs : this.refuse(name, 'must be a time such as 2030-01-31T12:00:00Z')
  }

  /** Decodes Base64 strictly. Node alone would skip invalid characters. */
  base64(name: string): Buffer | null {
    const json = this.json(name)
    if (json === undefined) return null
    const text = json.startsWith('"') ? this.text(name)?.replace(/[\r\n]/g, '') : undefined
    const isValid = text !== undefined && BASE64.test(text) && text.length % 4 !== 1
    return isValid ? Buffer.from(text, 'base64') : this.refuse(name, 'must be a string in Base64')
  }

  object(name: string): Fields | undefined {
    const json = this.json(name)
    return json === undefined ? undefined : new Fields(json, this.#placeOf(name), this.#code)
  }

  /** Yields the objects of a list, and parses each only when it is reached. */
  *objects(name: string, maxItems = MAX_ITEMS): Generator<Fields> {
    for (const [at, json] of (this.#items(name, maxItems) ?? []).entries()) {
      yield new Fields(json, `${this.#placeOf(name)}[${at}]`, this.#code)
    }
  }

  texts(name: string): string[] | undefined {
    return this.#items(name)?.map((json) =>
      json.startsWith('"') ? parseJsonString(json) : this.refuse(name, 'must be a list of strings'),
    )
  }

  integers(name: string): number[] | undefined {
    return this.#items(name)?.map((json) =>
      /^\d{1,9}$/.test(json) ? Number(json) : this.refuse(name, 'must be a list of whole numbers'),
    )
  }

  #items(name: string, maxItems = MAX_ITEMS): readonly string[] | undefined {
    const json = this.json(name)
    if (json === undefined) return undefined
    const items = elementsOf(json) ?? this.refuse(name, 'must be a list')
    return items.length > maxItems
      ? this.refuse(name, `has more than ${maxItems} items`, 413)
      : items
  }

  #placeOf(name: string): string {
    return this.#place === '' || name === '' ? this.#place + name : `${this.#place}.${name}`
  }
}
