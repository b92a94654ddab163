import type { InvalidSchema } from './format.ts'
import { invalidAt, MAX_DEPTH, quoteForError } from './proto-file.ts'
import { integerOf, unescapeLiteral } from './proto-literals.ts'

/** Matches a dotted name or a number. A hyphen is included, so that an error can quote it all. */
const WORD = /[\w.][\w.+-]*/y
const SPACE = /[ \t\r\n\f\v]+/y
const ANY_SPACE = /\s+/y
const REST_OF_LINE = /[^\r\n]*/y
const NAME = /^[A-Za-z_]\w*$/

export function isName(name: string): boolean {
  return NAME.test(name)
}

/** Reads the tokens of a .proto file, in one pass. All methods throw `InvalidSchema`. */
export class Tokenizer {
  readonly #text: string
  readonly #isLenient: boolean
  #end = 0
  #depth = 0
  /** The next token, which is empty at the end. A string has its quotes. */
  token = ''
  /** Where the next token begins. */
  at = 0

  constructor(text: string, isLenient: boolean) {
    this.#text = text
    this.#isLenient = isLenient
    this.next()
  }

  get isAtString(): boolean {
    return this.token.startsWith('"') || this.token.startsWith("'")
  }

  get isAtWord(): boolean {
    return /^[\w.]/.test(this.token)
  }

  /** The first character of the token after the next. */
  get following(): string {
    return this.#text.charAt(this.#afterLayout(this.#end))
  }

  next(): string {
    const { token } = this
    this.at = this.#afterLayout(this.#end)
    this.#end = this.#endOfToken(this.at)
    this.token = this.#text.slice(this.at, this.#end)
    return token
  }

  /** Skips the token if it is the next one. */
  take(token: string): boolean {
    if (this.token !== token) return false
    this.next()
    return true
  }

  expect(token: string): void {
    if (!this.take(token)) throw this.unexpected(`"${token}"`)
  }

  word(what: string): string {
    if (!this.isAtWord) throw this.unexpected(what)
    return this.next()
  }

  /** Reads a name that may have spaces around its dots, where formatters break long names. */
  dottedName(what: string): string {
    const words = [this.word(what)]
    while (this.isAtWord && (words.at(-1)?.endsWith('.') || this.token.startsWith('.'))) {
      words.push(this.next())
    }
    return words.join('')
  }

  integer(what: string): number {
    const sign = this.take('-') ? '-' : ''
    const value = integerOf(sign + this.token)
    if (value === undefined) throw this.unexpected(what)
    const int32 = BigInt.asIntN(32, value)
    if (int32 !== value && !this.#isLenient) {
      throw this.invalid(`${quoteForError(sign + this.token)} is too large for ${what}`)
    }
    this.next()
    return Number(int32)
  }

  /** Reads a string. Adjacent string literals are joined. */
  string(what: string): Buffer {
    if (!this.isAtString) throw this.unexpected(what)
    const parts: Buffer[] = []
    while (this.isAtString) parts.push(unescapeLiteral(this.next().slice(1, -1)))
    return Buffer.concat(parts)
  }

  /** Runs `read` one level deeper, and throws if that is too deep. */
  nested<Result>(read: () => Result): Result {
    if (++this.#depth > MAX_DEPTH) throw this.invalid(`nested more than ${MAX_DEPTH} levels deep`)
    const result = read()
    this.#depth--
    return result
  }

  unexpected(what: string): InvalidSchema {
    return this.invalid(`expected ${what}, but found ${this.#described()}`)
  }

  invalid(cause: string, at = this.at): InvalidSchema {
    return invalidAt(this.#text, at, cause)
  }

  #described(): string {
    const code = this.#text.codePointAt(this.at)
    if (code === undefined) return 'the end of the file'
    if (code > 0x20 && code < 0x7f) return quoteForError(this.token)
    return `the character U+${code.toString(16).toUpperCase().padStart(4, '0')}`
  }

  #afterLayout(start: number): number {
    const text = this.#text
    for (let at = start; ;) {
      at = this.#after(this.#isLenient ? ANY_SPACE : SPACE, at)
      if (text.startsWith('//', at)) at = this.#after(REST_OF_LINE, at)
      else if (text.startsWith('/*', at)) {
        const end = text.indexOf('*/', at + 2)
        if (end < 0) throw this.invalid('the comment is not closed', at)
        at = end + 2
      } else return at
    }
  }

  #endOfToken(start: number): number {
    const text = this.#text
    const first = text[start]
    if (first === undefined) return start
    if (first !== '"' && first !== "'") return Math.max(this.#after(WORD, start), start + 1)
    // Confluent's parser lets a string run over several lines.
    for (let at = start + 1; at < text.length; at += text[at] === '\\' ? 2 : 1) {
      if (text[at] === first) return at + 1
    }
    throw this.invalid('the string is not closed', start)
  }

  #after(pattern: RegExp, at: number): number {
    pattern.lastIndex = at
    return pattern.test(this.#text) ? pattern.lastIndex : at
  }
}
