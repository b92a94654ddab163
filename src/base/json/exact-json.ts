import { MAX_NESTED } from './json.ts'

/** A number as it was written. JavaScript's would change the largest long, and `1.10`. */
export class JsonNumber {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

export type ExactJson = null | boolean | string | JsonNumber | readonly ExactJson[] | ExactObject
export type ExactObject = { readonly [key: string]: ExactJson }

/** As in Jackson, with which Java reads schemas. Arithmetic on longer numbers is slow. */
export const MAX_NUMBER_LENGTH = 1_000
const MAX_EXCERPT = 200

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?/y
const STRING_END = /["\\]/g
const LINE_END = /[\r\n]/g
const WORDS = [
  ['null', null],
  ['true', true],
  ['false', false],
] as const

/** Throws a `SyntaxError` that names the line and the column. Skips a byte order mark. */
export function parseExactJson(text: string, { allowsComments = false } = {}): ExactJson {
  return new Reader(text, allowsComments).whole()
}

export function isExactObject(json: ExactJson | undefined): json is ExactObject {
  return typeof json === 'object' && json !== null && !isList(json) && !(json instanceof JsonNumber)
}

export function isList(json: ExactJson | undefined): json is readonly ExactJson[] {
  return Array.isArray(json)
}

/** The value of a key from outside, which may also be the name of a method of all objects. */
export function member(object: ExactObject, key: string): ExactJson | undefined {
  return Object.hasOwn(object, key) ? object[key] : undefined
}

/** Without layout. */
export function exactText(json: ExactJson): string {
  if (json instanceof JsonNumber) return json.text
  if (isList(json)) return `[${json.map(exactText).join()}]`
  if (!isExactObject(json)) return JSON.stringify(json)
  const members = Object.entries(json).map(
    ([key, value]) => `${JSON.stringify(key)}:${exactText(value)}`,
  )
  return `{${members.join()}}`
}

/** The beginning of a value, for messages. */
export function excerpt(json: ExactJson): string {
  const text = exactText(json)
  return text.length > MAX_EXCERPT ? `${text.slice(0, MAX_EXCERPT)}…` : text
}

/** The same value with the keys of all objects in order. */
export function sorted(json: ExactJson): ExactJson {
  if (isList(json)) return json.map(sorted)
  if (!isExactObject(json)) return json
  const entries = Object.entries(json).sort(([left], [right]) => (left < right ? -1 : 1))
  return Object.fromEntries(entries.map(([key, value]) => [key, sorted(value)]))
}

class Reader {
  readonly #text: string
  readonly #allowsComments: boolean
  #at: number

  constructor(text: string, allowsComments: boolean) {
    this.#text = text
    this.#allowsComments = allowsComments
    this.#at = text.startsWith('\ufeff') ? 1 : 0
  }

  whole(): ExactJson {
    const json = this.#value(0)
    if (this.#next() !== undefined) throw this.#expected('the end')
    return json
  }

  #value(depth: number): ExactJson {
    const first = this.#next()
    if (first === '"') return this.#string()
    if (first !== '[' && first !== '{') return this.#word()
    if (depth >= MAX_NESTED) throw this.#error(`nested more than ${MAX_NESTED} deep`)
    this.#at++
    return first === '[' ? this.#list(depth + 1) : this.#object(depth + 1)
  }

  #list(depth: number): ExactJson {
    const items: ExactJson[] = []
    if (this.#skip(']')) return items
    do items.push(this.#value(depth))
    while (this.#skip(','))
    if (!this.#skip(']')) throw this.#expected('"," or "]"')
    return items
  }

  #object(depth: number): ExactJson {
    if (this.#skip('}')) return {}
    const entries: [string, ExactJson][] = []
    do {
      if (this.#next() !== '"') throw this.#expected('a name in double quotes')
      const key = this.#string()
      if (!this.#skip(':')) throw this.#expected('":"')
      entries.push([key, this.#value(depth)])
    } while (this.#skip(','))
    if (!this.#skip('}')) throw this.#expected('"," or "}"')
    return Object.fromEntries(entries)
  }

  #string(): string {
    STRING_END.lastIndex = this.#at + 1
    while (STRING_END.test(this.#text)) {
      const end = STRING_END.lastIndex
      if (this.#text[end - 1] === '\\') {
        STRING_END.lastIndex++
        continue
      }
      try {
        const string: string = JSON.parse(this.#text.slice(this.#at, end))
        this.#at = end
        return string
      } catch {
        throw this.#error('a line break, control character or unknown escape in the string')
      }
    }
    throw this.#error('no end to the string')
  }

  #word(): ExactJson {
    NUMBER.lastIndex = this.#at
    const number = NUMBER.exec(this.#text)?.[0]
    if (number !== undefined) {
      if (number.length > MAX_NUMBER_LENGTH) {
        throw this.#error(`a number of more than ${MAX_NUMBER_LENGTH} characters`)
      }
      this.#at += number.length
      return new JsonNumber(number)
    }
    const found = WORDS.find(([word]) => this.#text.startsWith(word, this.#at))
    if (found === undefined) throw this.#expected('a value')
    this.#at += found[0].length
    return found[1]
  }

  #skip(character: string): boolean {
    const isThere = this.#next() === character
    if (isThere) this.#at++
    return isThere
  }

  /** Goes to the next character that is not layout. */
  #next(): string | undefined {
    for (;;) {
      const next = this.#text[this.#at]
      if (next === ' ' || next === '\n' || next === '\r' || next === '\t') this.#at++
      else if (next !== '/' || !this.#allowsComments || !this.#skipComment()) return next
    }
  }

  #skipComment(): boolean {
    const kind = this.#text[this.#at + 1]
    if (kind === '/') {
      LINE_END.lastIndex = this.#at
      this.#at = LINE_END.test(this.#text) ? LINE_END.lastIndex : this.#text.length
    } else if (kind === '*') {
      const end = this.#text.indexOf('*/', this.#at + 2)
      if (end < 0) throw this.#error('no end to the comment')
      this.#at = end + 2
    }
    return kind === '/' || kind === '*'
  }

  #expected(what: string): SyntaxError {
    const found = this.#text[this.#at]
    const instead = found === undefined ? 'the end' : JSON.stringify(found)
    return this.#error(`expected ${what} but found ${instead}`)
  }

  #error(cause: string): SyntaxError {
    const lines = this.#text.slice(0, this.#at).split('\n')
    const column = (lines.at(-1)?.length ?? 0) + 1
    return new SyntaxError(`not valid JSON: ${cause} at line ${lines.length}, column ${column}`)
  }
}
