import type { SqlError } from '../engine/sql-error.ts'
import type { SqlText } from '../engine/sql-text.ts'
import { isOneOf, type Token } from '../engine/tokens.ts'

export interface Name {
  readonly name: string
  readonly at: number
}

const CLOSING: ReadonlyMap<string, string> = new Map([
  ['(', ')'],
  ['[', ']'],
  ['{', '}'],
])

/** A cursor over tokens. Keywords are given in lower case. A missing token throws `SqlError`. */
export class TokenReader {
  readonly sql: SqlText
  readonly tokens: readonly Token[]
  index: number

  constructor(sql: SqlText, tokens: readonly Token[], index = 0) {
    this.sql = sql
    this.tokens = tokens
    this.index = index
  }

  peek(ahead = 0): Token | undefined {
    return this.tokens[this.index + ahead]
  }

  /** The index at which the next token begins, or at which the last one ends. */
  get at(): number {
    return this.peek()?.start ?? this.tokens.at(-1)?.end ?? 0
  }

  get isAtEnd(): boolean {
    return this.index >= this.tokens.length
  }

  /** Whether these tokens follow, in this order. */
  sees(...texts: readonly string[]): boolean {
    return texts.every((text, ahead) => isOneOf(this.peek(ahead), text))
  }

  /** Like `sees`, but also moves past the tokens if they follow. */
  takes(...texts: readonly string[]): boolean {
    const isThere = this.sees(...texts)
    if (isThere) this.index += texts.length
    return isThere
  }

  expect(...texts: readonly string[]): void {
    for (const text of texts) if (!this.takes(text)) throw this.expected(text.toUpperCase())
  }

  name(what: string): Name {
    const token = this.peek()
    if (token?.kind !== 'word' && token?.kind !== 'name') throw this.expected(what)
    if (token.text === '') throw this.sql.errorAt(token.start, 'a name cannot be empty')
    this.index++
    return { name: token.kind === 'name' ? token.text : this.written(token), at: token.start }
  }

  string(what: string): string {
    const token = this.peek()
    if (token?.kind !== 'string' || !token.text.startsWith("'")) {
      throw this.expected(`${what} in single quotes`)
    }
    this.index++
    return token.text.slice(1, -1).replaceAll("''", "'")
  }

  integer(what: string): number {
    const text = this.peek()?.kind === 'number' ? this.peek()?.text : undefined
    if (text === undefined || !/^\d{1,10}$/.test(text)) throw this.expected(what)
    this.index++
    return Number(text)
  }

  /** Reads one or more items with commas between them. */
  list<Item>(item: () => Item): Item[] {
    const items = [item()]
    while (this.takes(',')) items.push(item())
    return items
  }

  inParentheses<Item>(item: () => Item): Item[] {
    this.expect('(')
    const items = this.list(item)
    if (!this.takes(')')) throw this.expected('a comma or )')
    return items
  }

  /** Moves to the first of `ends` outside brackets, or to the end. Returns the text passed over. */
  until(what: string, ...ends: readonly string[]): SqlText {
    const [first, start] = [this.index, this.at]
    const open: Token[] = []
    for (let token = this.peek(); token !== undefined; token = this.tokens[++this.index]) {
      if (open.length === 0 && isOneOf(token, ...ends)) break
      if (isOneOf(token, ';')) break
      if (isOneOf(token, '(', '[', '{')) open.push(token)
      if (isOneOf(token, ')', ']', '}') && CLOSING.get(open.pop()?.text ?? '') !== token.text) {
        throw this.sql.errorAt(token.start, `this ${token.text} closes nothing`)
      }
    }
    const unclosed = open.at(-1)
    if (unclosed) throw this.sql.errorAt(unclosed.start, `this ${unclosed.text} is not closed`)
    if (this.index === first) throw this.expected(what)
    return this.since(start)
  }

  /** The text from `start` to the end of the last token that was read. */
  since(start: number): SqlText {
    return this.sql.slice(start, this.peek(-1)?.end)
  }

  expected(what: string): SqlError {
    const token = this.peek()
    const found = token === undefined ? 'the end' : this.written(token).slice(0, 40)
    return this.sql.errorAt(this.at, `expected ${what}, but found ${found}`)
  }

  written({ start, end }: Token): string {
    return this.sql.text.slice(start, end)
  }
}
