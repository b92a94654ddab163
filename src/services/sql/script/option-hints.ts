// `t /*+ OPTIONS('key' = 'value') */` stands for a copy of the table with these options.

import { foldName, quoteName } from '../engine/quoting.ts'
import type { Edit, SqlText } from '../engine/sql-text.ts'
import { isOneOf, type Token, tokensOf } from '../engine/tokens.ts'
import { QUOTED } from './is-continuous.ts'
import { readOption, topicOf } from './parse-table.ts'
import type { Name, Option, Table } from './script.ts'
import { TokenReader } from './token-reader.ts'

const MAX_HINTS = 200
/** The keywords that may follow a table, and so are not its alias. */
const NO_ALIAS =
  `on using where join left right full inner cross natural group having window qualify
  order limit union intersect except`.split(/\s+/)

export interface Hint extends Name {
  /** The declared table that the hint follows. `name` is the name of its copy. */
  readonly base: string
  readonly options: readonly Option[]
}

/** Whether the token after a table begins its alias. */
export function isAlias(token: Token | undefined): boolean {
  return token?.kind === 'name' || (token?.kind === 'word' && !isOneOf(token, ...NO_ALIAS))
}

/** Gives each table with a hint the name of its copy. Throws `SqlError`. */
export function withoutHints(sql: SqlText): { sql: SqlText; hints: Hint[] } {
  const comments = [...sql.text.matchAll(QUOTED)].filter(([text]) =>
    /^\/\*\+\s*options\b/i.test(text),
  )
  const surplus = comments[MAX_HINTS]
  if (surplus) throw sql.errorAt(surplus.index, `a script can have ${MAX_HINTS} hints at most`)
  const tokens = comments.length > 0 ? tokensOf(sql.text) : []
  const edits: Edit[] = []
  let growth = 0
  const hints = comments.map(({ 0: comment, index }) => {
    const reader = new TokenReader(
      sql,
      tokens,
      tokens.findLastIndex(({ end }) => end <= index),
    )
    const { name: base, at: start } = reader.name('a table before the hint OPTIONS')
    if (start < (edits.at(-1)?.end ?? 0)) throw sql.errorAt(index, 'a table can have one hint')
    const name = `${base} (hint ${edits.length + 1})`
    const needsAlias = !isAlias(reader.peek()) && !isOneOf(reader.peek(-2), 'table', 'into', '(')
    const text = `${quoteName(name)}${needsAlias ? ` AS ${quoteName(base)}` : ''} `
    const [at, end] = [start + growth, index + comment.length]
    edits.push({ start, end, text })
    growth += text.length - (end - start)
    const options = readOptions(sql.slice(index + 3, end - 2)).map((option) => ({ ...option, at }))
    return { name, at, base, options }
  })
  return { sql: sql.edited(edits), hints }
}

/** Returns the copy of a table with the options of a hint. Throws `SqlError`. */
export function tableOfHint(
  sql: SqlText,
  { name, at, base, options }: Hint,
  tables: readonly Table[],
): Table {
  const table = tables.find((each) => foldName(each.name) === foldName(base))
  if (table === undefined)
    throw sql.errorAt(at, `the hint OPTIONS needs a declared table, and ${base} is none`)
  const topic = topicOf({ name: table.topic, options })
  return {
    ...table,
    name,
    at,
    topic,
    options: [...table.options, ...options, { key: 'topic', value: topic, at }],
  }
}

function readOptions(hint: SqlText): Option[] {
  const reader = new TokenReader(hint, tokensOf(hint.text), 1)
  return reader.inParentheses(() => readOption(reader))
}
