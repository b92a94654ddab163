import type { ReceivedRecord } from '../../client/received-records.ts'

export type Filter = (record: Pick<ReceivedRecord, 'key' | 'headers'>) => boolean

/** The error for an invalid filter. Its message tells the user what is wrong, and where. */
export class FilterError extends Error {
  override readonly name = 'FilterError'
}

const MAX_CHARACTERS = 4_096
const MAX_DEPTH = 32

interface Token {
  readonly kind: 'word' | 'string' | 'sign' | 'end'
  readonly text: string
  readonly at: number
}

/** Returns the values to compare. There may be several, since header names can repeat. */
type Operand = (record: Parameters<Filter>[0]) => readonly (Buffer | null)[]

/**
 * Parses the filters of Google Pub/Sub, with `headers` as another word for `attributes`, and `key`:
 *
 *     headers:trace AND (key = "42" OR NOT hasPrefix(headers.type, "order."))
 *
 * An empty text matches all records. With `isPubSub`, neither addition is allowed. Throws
 * `FilterError`.
 */
export function parseFilter(text: string, { isPubSub = false } = {}): Filter {
  if (text.length > MAX_CHARACTERS) {
    throw new FilterError(`a filter has at most ${MAX_CHARACTERS} characters`)
  }
  return text.trim() === '' ? () => true : new Parser(tokensOf(text), isPubSub).whole()
}

class Parser {
  readonly #tokens: readonly Token[]
  readonly #isPubSub: boolean
  #index = 0

  constructor(tokens: readonly Token[], isPubSub: boolean) {
    this.#tokens = tokens
    this.#isPubSub = isPubSub
  }

  whole(): Filter {
    const filter = this.#expression(0)
    if (this.#next.kind !== 'end') this.#refuse('AND, OR or the end')
    return filter
  }

  get #next(): Token {
    return this.#tokens[this.#index]!
  }

  /** As in Pub/Sub, neither AND nor OR takes precedence: mixing them needs parentheses. */
  #expression(depth: number): Filter {
    const terms = [this.#term(depth)]
    const operator = ['AND', 'OR'].find((word) => this.#is(word))
    while (operator !== undefined && this.#take(operator)) terms.push(this.#term(depth))
    if (this.#is('AND') || this.#is('OR')) {
      throw new FilterError('a filter with both AND and OR needs parentheses')
    }
    if (operator === undefined) return terms[0]!
    return operator === 'AND'
      ? (record) => terms.every((term) => term(record))
      : (record) => terms.some((term) => term(record))
  }

  #term(depth: number): Filter {
    if (depth > MAX_DEPTH) throw new FilterError(`a filter has at most ${MAX_DEPTH} levels`)
    if (this.#take('NOT') || this.#take('-')) {
      const inner = this.#term(depth + 1)
      return (record) => !inner(record)
    }
    if (this.#take('(')) {
      const inner = this.#expression(depth + 1)
      this.#expect(')')
      return inner
    }
    if (this.#take('hasPrefix')) return this.#prefixTest()
    const second = this.#tokens[this.#index + 1]
    if (this.#isHeaders && second?.kind === 'sign' && second.text === ':') {
      this.#index += 2
      const name = this.#name()
      return ({ headers }) => headers.some(({ key }) => key === name)
    }
    const operand = this.#operand()
    const isEqual = this.#take('=')
    if (!isEqual && !this.#take('!=')) this.#refuse('= or !=')
    const wanted = this.#string()
    return (record) => operand(record).some((bytes) => bytes?.equals(wanted)) === isEqual
  }

  #prefixTest(): Filter {
    this.#expect('(')
    const operand = this.#operand()
    this.#expect(',')
    const prefix = this.#string()
    this.#expect(')')
    return (record) =>
      operand(record).some((bytes) => bytes?.subarray(0, prefix.length).equals(prefix))
  }

  get #isHeaders(): boolean {
    return this.#is('attributes') || (!this.#isPubSub && this.#is('headers'))
  }

  #operand(): Operand {
    if (!this.#isPubSub && this.#take('key')) return ({ key }) => [key]
    if (!this.#isHeaders) this.#refuse(this.#isPubSub ? 'attributes' : 'key or headers.NAME')
    this.#index++
    this.#expect('.')
    const name = this.#name()
    return ({ headers }) => headers.filter(({ key }) => key === name).map(({ value }) => value)
  }

  #name(): string {
    const { kind, text } = this.#next
    if (kind !== 'word' && kind !== 'string') this.#refuse('the name of a header')
    this.#index++
    return text
  }

  #string(): Buffer {
    const { kind, text } = this.#next
    if (kind !== 'string') this.#refuse('a text in quotes')
    this.#index++
    return Buffer.from(text)
  }

  #is(text: string): boolean {
    return this.#next.kind !== 'string' && this.#next.text === text
  }

  #take(text: string): boolean {
    const isNext = this.#is(text)
    if (isNext) this.#index++
    return isNext
  }

  #expect(text: string): void {
    if (!this.#take(text)) this.#refuse(text)
  }

  #refuse(expected: string): never {
    const { kind, text, at } = this.#next
    const found = kind === 'end' ? 'ends' : `has ${JSON.stringify(text)} at character ${at + 1}`
    throw new FilterError(`the filter ${found}, where it needs ${expected}`)
  }
}

function tokensOf(text: string): Token[] {
  const pattern =
    /\s*(?:([\p{L}\p{N}_][\p{L}\p{N}_-]*)|("(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')|(!=|\S))/suy
  const tokens: Token[] = []
  for (let match = pattern.exec(text); match !== null; match = pattern.exec(text)) {
    const [, word, quoted, sign = ''] = match
    const at = pattern.lastIndex - (word ?? quoted ?? sign).length
    if (word !== undefined) tokens.push({ kind: 'word', text: word, at })
    else if (quoted !== undefined) tokens.push({ kind: 'string', text: unquoted(quoted), at })
    else tokens.push({ kind: 'sign', text: sign, at })
    // An unclosed quote ends the scan, or each further quote would be read to the end again.
    if (sign === '"' || sign === "'") break
  }
  return [...tokens, { kind: 'end', text: '', at: text.length }]
}

const ESCAPED: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' }

function unquoted(quoted: string): string {
  return quoted
    .slice(1, -1)
    .replace(/\\(?:u([\da-fA-F]{4})|(.))/gs, (_, code?: string, sign = '') =>
      code === undefined ? (ESCAPED[sign] ?? sign) : String.fromCharCode(Number.parseInt(code, 16)),
    )
}
