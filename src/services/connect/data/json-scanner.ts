import { type ExactJson, JsonNumber } from '../../../base/json/exact-json.ts'
import { MAX_NESTED, parseJsonString } from '../../../base/json/json.ts'
import { DataError } from '../errors.ts'

export const QUOTE = 0x22
export const COMMA = 0x2c
export const COLON = 0x3a
export const OPEN_LIST = 0x5b
export const CLOSE_LIST = 0x5d
export const OPEN_OBJECT = 0x7b
export const CLOSE_OBJECT = 0x7d
const BACKSLASH = 0x5c
const MINUS = 0x2d
const ZERO = 0x30
const BYTE_ORDER_MARK = 0xfeff

const MAX_KNOWN_NAME = 64
/** Recent names of members by their hash. V8 would look up each new string in its own table. */
const knownNames: string[] = new Array(1_024).fill('')

const isDigit = (code: number) => code >= ZERO && code <= 0x39

/** Thrown for text that is not valid JSON, as opposed to JSON that does not fit a schema. */
export class JsonSyntaxError extends DataError {}

/** Parses JSON, and keeps all digits of its numbers. Throws `DataError`. */
export function parseSchemaless(text: string, depth = 0): ExactJson {
  const scanner = new JsonScanner(text)
  const json = scanner.value(depth)
  scanner.end()
  return json
}

/**
 * Reads JSON token by token, because `JSON.parse` would round 64-bit numbers. The tokenizer of
 * `base/json` has only 0.75 of this speed. Errors quote no data, since they reach logs.
 */
export class JsonScanner {
  readonly text: string
  at: number

  constructor(text: string) {
    this.text = text
    this.at = text.charCodeAt(0) === BYTE_ORDER_MARK ? 1 : 0
  }

  /** Skips white space, and returns the code of the next character, or -1 at the end. */
  peek(): number {
    const { text } = this
    for (; this.at < text.length; this.at++) {
      const code = text.charCodeAt(this.at)
      if (code > 0x20 || (code !== 0x20 && code !== 0x0a && code !== 0x0d && code !== 0x09)) {
        return code
      }
    }
    return -1
  }

  skip(code: number): boolean {
    if (this.peek() !== code) return false
    this.at++
    return true
  }

  skipText(text: string): boolean {
    if (!this.text.startsWith(text, this.at)) return false
    this.at += text.length
    return true
  }

  skipNull(): boolean {
    return this.peek() === 0x6e && this.skipText('null')
  }

  expect(code: number): void {
    if (!this.skip(code)) throw this.#expected(`'${String.fromCharCode(code)}'`)
  }

  end(): void {
    if (this.peek() !== -1) throw this.#expected('the end')
  }

  isAtNumber(): boolean {
    const code = this.peek()
    return code === MINUS || isDigit(code)
  }

  string(): string {
    if (this.peek() !== QUOTE) throw this.#expected('a string')
    const { text, at: start } = this
    let isPlain = true
    for (let at = start + 1; at < text.length; at++) {
      const code = text.charCodeAt(at)
      if (code === QUOTE) {
        const string = isPlain ? text.slice(start + 1, at) : this.#unescaped(start, at + 1)
        this.at = at + 1
        return string
      }
      if (code === BACKSLASH) {
        isPlain = false
        at++
      } else if (code < 0x20) isPlain = false
    }
    throw this.#expected('a string with an end')
  }

  /** Reads the name of a member, and its colon. */
  name(): string {
    const name = this.#knownName() ?? this.string()
    this.expect(COLON)
    return name
  }

  /** Reads a short name without escapes. Otherwise it returns undefined. */
  #knownName(): string | undefined {
    if (this.peek() !== QUOTE) return undefined
    const { text } = this
    const start = this.at + 1
    const limit = Math.min(text.length, start + MAX_KNOWN_NAME)
    let hash = 0
    for (let end = start; end < limit; end++) {
      const code = text.charCodeAt(end)
      if (code === BACKSLASH || code < 0x20) break
      if (code === QUOTE) {
        this.at = end + 1
        return nameAt(text, start, end, hash)
      }
      hash = (hash * 31 + code) & (knownNames.length - 1)
    }
    return undefined
  }

  numberText(): string {
    const { text, at: start } = this
    if (text.charCodeAt(start) === MINUS) this.at++
    if (text.charCodeAt(this.at) === ZERO) this.at++
    else this.#digits()
    if (text.charCodeAt(this.at) === 0x2e) {
      this.at++
      this.#digits()
    }
    if ((text.charCodeAt(this.at) | 0x20) === 0x65) {
      const sign = text.charCodeAt(++this.at)
      if (sign === MINUS || sign === 0x2b) this.at++
      this.#digits()
    }
    return text.slice(start, this.at)
  }

  /** Reads an integer of up to 15 digits. Otherwise it returns undefined and does not move. */
  shortInteger(): number | undefined {
    const { text } = this
    const isNegative = text.charCodeAt(this.at) === MINUS
    const start = isNegative ? this.at + 1 : this.at
    let at = start
    let number = 0
    let code = text.charCodeAt(at)
    for (; isDigit(code); code = text.charCodeAt(++at)) number = number * 10 + (code - ZERO)
    if (at === start || at - start > 15 || code === 0x2e || (code | 0x20) === 0x65) return undefined
    if (at - start > 1 && text.charCodeAt(start) === ZERO) return undefined
    this.at = at
    return isNegative ? 0 - number : number
  }

  value(depth = 0): ExactJson {
    const code = this.peek()
    if (code === QUOTE) return this.string()
    if (code === MINUS || isDigit(code)) return new JsonNumber(this.numberText())
    if (code === OPEN_OBJECT || code === OPEN_LIST) {
      if (depth >= MAX_NESTED) throw new DataError(`JSON is nested more than ${MAX_NESTED} deep`)
      this.at++
      return code === OPEN_LIST ? this.#list(depth + 1) : this.#object(depth + 1)
    }
    if (this.skipText('null')) return null
    if (this.skipText('true')) return true
    if (this.skipText('false')) return false
    throw this.#expected('a value')
  }

  #list(depth: number): ExactJson {
    const items: ExactJson[] = []
    if (this.skip(CLOSE_LIST)) return items
    do items.push(this.value(depth))
    while (this.skip(COMMA))
    this.expect(CLOSE_LIST)
    return items
  }

  #object(depth: number): ExactJson {
    let object: Record<string, ExactJson> = {}
    if (this.skip(CLOSE_OBJECT)) return object
    do {
      const name = this.name()
      // Assigning to `__proto__` would replace the prototype, unless it is an own property.
      if (name === '__proto__' && !Object.hasOwn(object, name)) object = { ...object, [name]: null }
      object[name] = this.value(depth)
    } while (this.skip(COMMA))
    this.expect(CLOSE_OBJECT)
    return object
  }

  #digits(): void {
    const start = this.at
    while (isDigit(this.text.charCodeAt(this.at))) this.at++
    if (this.at === start) throw this.#expected('a digit')
  }

  #unescaped(start: number, end: number): string {
    try {
      return parseJsonString(this.text.slice(start, end))
    } catch {
      throw this.#expected('a string without control characters and unknown escapes')
    }
  }

  #expected(what: string): JsonSyntaxError {
    return new JsonSyntaxError(`not valid JSON: expected ${what} at character ${this.at + 1}`)
  }
}

function nameAt(text: string, start: number, end: number, hash: number): string {
  const known = knownNames[hash] ?? ''
  let isSame = known.length === end - start
  for (let at = start; isSame && at < end; at++) {
    isSame = text.charCodeAt(at) === known.charCodeAt(at - start)
  }
  if (isSame) return known
  // The key of an object is a copy, whereas a slice would keep the whole text alive.
  const [name = ''] = Object.keys({ [text.slice(start, end)]: null })
  knownNames[hash] = name
  return name
}
