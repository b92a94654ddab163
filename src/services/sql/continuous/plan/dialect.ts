import { pushAll } from '../../../../base/push-all.ts'
import { quoteName } from '../../engine/quoting.ts'
import { SqlError } from '../../engine/sql-error.ts'
import type { Edit, SqlText } from '../../engine/sql-text.ts'
import { isOneOf, type Token, tokensOf } from '../../engine/tokens.ts'
import { readType } from '../../script/column-type.ts'
import { TokenReader } from '../../script/token-reader.ts'
import { functionEdits } from './flink-functions.ts'
import { unboundedState } from './refusals.ts'
import { OWN_PREFIX, refuseReservedName } from './topic-table.ts'
import { isWindowFunction, readWindowCall, type WindowCall } from './window-call.ts'
import { WINDOW_COLUMNS } from './window-spec.ts'

/** `FOR SYSTEM_TIME AS OF time`. */
export interface AsOf {
  /** The parts of the column's name. Empty for PROCTIME(). */
  readonly time: readonly string[]
  readonly sql: SqlText
  readonly at: number
}

/** What may follow a table that has no alias. */
const NO_ALIAS = 'on using where join left right full inner cross group union'.split(' ')

/**
 * Rewrites Flink's SQL to what DuckDB can parse and bind. A window function or FOR SYSTEM_TIME
 * becomes a subquery, whose table has an alias by which the planner finds what was written.
 */
export class Dialect {
  readonly windows = new Map<string, WindowCall>()
  readonly asOfs = new Map<string, AsOf>()

  /** Throws `SqlError`. */
  translate(sql: SqlText): SqlText {
    const tokens = tokensOf(sql.text)
    const edits: Edit[] = []
    /** By the start of a token, the end of the edit that begins there. */
    const replaced = new Map<number, number>()
    let skippedEnd = 0
    for (const [index, token] of tokens.entries()) {
      skippedEnd = Math.max(skippedEnd, replaced.get(token.start) ?? 0)
      if (token.start < skippedEnd) continue
      refuseReservedName(sql, { name: token.text, at: token.start })
      if (token.kind !== 'word' || isOneOf(tokens[index - 1], '.')) continue
      const found = this.#editsAt(new TokenReader(sql, tokens, index), token)
      for (const { start, end } of found) replaced.set(start, end)
      skippedEnd = Math.max(skippedEnd, replaced.get(token.start) ?? 0)
      pushAll(edits, found)
    }
    return sql.edited(edits)
  }

  #editsAt(reader: TokenReader, { text, start }: Token): Edit[] {
    const { sql } = reader
    if (reader.sees('for', 'system_time')) return this.#asOf(reader)
    if (text === 'interval') return withoutPrecision(reader)
    if (!isOneOf(reader.peek(1), '(')) return []
    if (text === 'match_recognize')
      throw unboundedState(sql, start, 'MATCH_RECOGNIZE is not supported')
    if (text === 'cumulate') throw unboundedState(sql, start, 'CUMULATE is not supported')
    if (text === 'cast' || text === 'try_cast') return castEdits(reader, text)
    const isInFrom = isOneOf(reader.peek(-1), 'from', 'join', ',')
    if (text === 'table' && isInFrom) return unwrapped(reader)
    const isOld = /^(tumble|hop|session)_(start|end|rowtime)$/.test(text)
    if (!isOld && !isWindowFunction(text)) return functionEdits(reader)
    const isTable =
      isOneOf(reader.peek(2), 'table', 'data', '(') || isOneOf(reader.peek(4), 'descriptor')
    if (isTable && !isOld) return this.#window(reader)
    const example = "FROM TUMBLE(TABLE t, DESCRIPTOR(ts), INTERVAL '1' MINUTE)"
    const advice = `write it as in ${example} GROUP BY window_start, window_end`
    throw unboundedState(sql, start, `a window function takes a table; ${advice}`)
  }

  #window(reader: TokenReader): Edit[] {
    const { call, inputStart, inputEnd } = readWindowCall(reader)
    const alias = `${OWN_PREFIX}_call_${this.windows.size}`
    this.windows.set(alias, call)
    const columns = WINDOW_COLUMNS.map((name) => `NULL::TIMESTAMP AS ${name}`).join(', ')
    const startOf = (index: number) => reader.tokens[index]?.start ?? 0
    return [
      { start: call.at, end: startOf(inputStart), text: `(SELECT *, ${columns} FROM ` },
      { start: startOf(inputEnd), end: reader.peek(-1)?.end ?? 0, text: ` AS ${alias})` },
    ]
  }

  #asOf(reader: TokenReader): Edit[] {
    const { sql, at: start } = reader
    reader.index--
    const table = reader.name('the name of a table')
    reader.expect('for', 'system_time', 'as', 'of')
    const { at } = reader
    const time: string[] = []
    if (!reader.takes('proctime', '(', ')')) {
      do time.push(reader.name('the column with the time').name)
      while (reader.takes('.'))
    }
    const alias = `${OWN_PREFIX}_as_of_${this.asOfs.size}`
    this.asOfs.set(alias, { time, sql, at })
    const next = reader.peek()
    const hasAlias = next?.kind === 'name' || (next?.kind === 'word' && !isOneOf(next, ...NO_ALIAS))
    const text = `AS ${alias})${hasAlias ? '' : ` AS ${quoteName(table.name)}`} `
    return [
      { start: table.at, end: table.at, text: '(SELECT * FROM ' },
      { start, end: reader.peek(-1)?.end ?? start, text },
    ]
  }
}

/** `TABLE(f(…))` is `f(…)`. */
function unwrapped(reader: TokenReader): Edit[] {
  const { at: start } = reader
  reader.expect('table', '(')
  const opening = { start, end: reader.at, text: ' ' }
  reader.until('a window function', ')')
  return [opening, { start: reader.at, end: reader.at + 1, text: ' ' }]
}

/** As in `INTERVAL '120' MINUTE(3)`. */
function withoutPrecision(reader: TokenReader): Edit[] {
  const [amount, unit, opening, digits, closing] = [1, 2, 3, 4, 5].map((at) => reader.peek(at))
  const isThere = amount?.kind === 'string' && unit?.kind === 'word' && digits?.kind === 'number'
  if (!isThere || opening?.text !== '(' || closing?.text !== ')') return []
  return [{ start: opening.start, end: closing.end, text: ' ' }]
}

/** A type that is not one of Flink's is left to DuckDB. */
function castEdits(reader: TokenReader, name: string): Edit[] {
  const { at } = reader
  reader.index += 2
  reader.until('an expression', 'as', ')')
  if (!reader.takes('as')) return []
  const { at: start } = reader
  try {
    const type = readType(reader)
    if (!reader.sees(')')) return []
    const end = reader.at
    if (type.kind !== 'timestamp' || !type.hasZone) return [{ start, end, text: type.sql }]
    // A cast to TIMESTAMP alone would drop the offset of a text.
    return [
      { start: at, end: at + name.length, text: `CAST(${name}` },
      { start, end, text: 'TIMESTAMPTZ) AS TIMESTAMP' },
    ]
  } catch (error) {
    if (error instanceof SqlError) return []
    throw error
  }
}
