import type { SqlText } from './sql-text.ts'

export interface Token {
  /** A `word` is a keyword or a bare name, a `name` is in double quotes, a `string` in others. */
  readonly kind: 'word' | 'name' | 'string' | 'number' | 'symbol' | 'unfinished'
  readonly start: number
  readonly end: number
  /** A word in lower case, a name without its quotes, anything else as it is written. */
  readonly text: string
}

const BLANK = /(?:[ \t\n\r\f\v]+|--[^\n\r]*)/y
const WORD = /[A-Za-z_\u0080-\uffff][\w$\u0080-\uffff]*/y
const NUMBER = /\d[\d_]*(?:\.[\d_]*)?(?:[eE][-+]?\d+)?/y
const DOLLARS = /\$(?:[A-Za-z_\u0080-\uffff][\w\u0080-\uffff]*)?\$/y

/**
 * Splits SQL as DuckDB does, without blanks and comments. Each character of an operator is a token.
 * A string or a comment without an end is `unfinished`.
 */
export function tokensOf(sql: string): Token[] {
  const tokens: Token[] = []
  for (let start = 0; start < sql.length;) {
    const [kind, end] = tokenAt(sql, start)
    const written = sql.slice(start, end)
    if (end === undefined)
      tokens.push({ kind: 'unfinished', start, end: sql.length, text: written })
    else if (kind !== undefined) tokens.push({ kind, start, end, text: textOf(kind, written) })
    start = end ?? sql.length
  }
  return tokens
}

/** Whether the token is one of these keywords, in lower case, or one of these symbols. */
export function isOneOf(token: Token | undefined, ...texts: readonly string[]): boolean {
  return (token?.kind === 'word' || token?.kind === 'symbol') && texts.includes(token.text)
}

/** Splits a script at its semicolons. Each statement begins with its first token. */
export function statementsOf(script: SqlText): SqlText[] {
  const statements: SqlText[] = []
  let [first, last]: (Token | undefined)[] = []
  for (const token of [...tokensOf(script.text), undefined]) {
    if (token !== undefined && !isOneOf(token, ';')) [first, last] = [first ?? token, token]
    else if (first !== undefined) {
      statements.push(script.slice(first.start, last?.end))
      first = undefined
    }
  }
  return statements
}

function textOf(kind: Token['kind'], written: string): string {
  if (kind === 'name') return written.slice(1, -1).replaceAll('""', '"')
  return kind === 'word' ? written.toLowerCase() : written
}

/** Returns a token's kind, which blanks and comments lack, and its end, unless it is unfinished. */
function tokenAt(sql: string, at: number): [Token['kind'] | undefined, end: number | undefined] {
  const first = sql.charAt(at)
  if (first === '/' && sql[at + 1] === '*') return [undefined, endOfComment(sql, at)]
  if (first === '"') return ['name', endOfQuoted(sql, at, false)]
  if (first === "'") return ['string', endOfQuoted(sql, at, false)]
  if (sql[at + 1] === "'" && /[eE]/.test(first)) return ['string', endOfQuoted(sql, at + 1, true)]
  const opened = first === '$' ? endOf(DOLLARS, sql, at) : undefined
  if (opened !== undefined) {
    const closing = sql.indexOf(sql.slice(at, opened), opened)
    return ['string', closing < 0 ? undefined : closing + opened - at]
  }
  for (const [kind, pattern] of PATTERNS) {
    const end = endOf(pattern, sql, at)
    if (end !== undefined) return [kind, end]
  }
  return ['symbol', at + 1]
}

const PATTERNS = [
  [undefined, BLANK],
  ['word', WORD],
  ['number', NUMBER],
] as const

function endOf(pattern: RegExp, sql: string, at: number): number | undefined {
  pattern.lastIndex = at
  return pattern.test(sql) ? pattern.lastIndex : undefined
}

function endOfQuoted(sql: string, start: number, hasEscapes: boolean): number | undefined {
  const quote = sql[start]
  for (let at = start + 1; at < sql.length; at++) {
    if (hasEscapes && sql[at] === '\\') at++
    else if (sql[at] === quote && sql[++at] !== quote) return at
  }
  return undefined
}

/** Returns the end of a block comment, which may contain other block comments. */
function endOfComment(sql: string, start: number): number | undefined {
  const mark = /\/\*|\*\//g
  mark.lastIndex = start
  let depth = 0
  for (let found = mark.exec(sql); found !== null; found = mark.exec(sql)) {
    depth += found[0] === '/*' ? 1 : -1
    if (depth === 0) return mark.lastIndex
  }
  return undefined
}
