import { pushAll } from '../../../../base/push-all.ts'
import { quoteName } from '../../engine/quoting.ts'
import { SqlError } from '../../engine/sql-error.ts'
import type { Edit, SqlText } from '../../engine/sql-text.ts'
import { isOneOf, type Token, tokensOf } from '../../engine/tokens.ts'
import { INSTANT, readType } from '../../script/column-type.ts'
import { readIntervalMs, seesIntervalOfFields } from '../../script/durations.ts'
import { isAlias } from '../../script/option-hints.ts'
import { TokenReader } from '../../script/token-reader.ts'
import { functionEdits } from './flink-functions.ts'
import { BOUND_FUNCTION, type Enclose, withoutGroupWindows } from './group-windows.ts'
import { unboundedState } from './refusals.ts'
import { OWN_PREFIX, refuseReservedName } from './topic-table.ts'
import { isWindowFunction, readWindowCall, type WindowCall } from './window-call.ts'

/** A clause `FOR SYSTEM_TIME AS OF time`. */
export interface AsOf {
  /** The parts of the name of the time column. The list is empty for PROCTIME(). */
  readonly time: readonly string[]
  readonly sql: SqlText
  readonly at: number
}

/**
 * Rewrites Flink's SQL to what DuckDB can parse and bind. A window function or FOR SYSTEM_TIME
 * becomes a subquery, whose table has an alias by which the planner finds what was written.
 */
export class Dialect {
  readonly windows = new Map<string, WindowCall>()
  readonly asOfs = new Map<string, AsOf>()
  readonly #timeZone: string | undefined

  constructor(timeZone: string | undefined) {
    this.#timeZone = timeZone
  }

  /** Returns the text of a query in DuckDB's SQL. Throws `SqlError`. */
  translate(written: SqlText): SqlText {
    for (const { text: name, start: at } of tokensOf(written.text)) {
      refuseReservedName(written, { name, at })
    }
    const sql = withoutGroupWindows(written, this.#enclose)
    const tokens = tokensOf(sql.text)
    const edits: Edit[] = []
    /** Maps the start of each edit to its end, so that the replaced tokens are skipped. */
    const replaced = new Map<number, number>()
    let skippedEnd = 0
    for (const [index, token] of tokens.entries()) {
      skippedEnd = Math.max(skippedEnd, replaced.get(token.start) ?? 0)
      if (token.start < skippedEnd) continue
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
    const isInUtc = this.#timeZone === undefined
    if (text === 'interval') return intervalEdits(reader, isInUtc)
    if (!isOneOf(reader.peek(1), '(')) return []
    if (text === 'match_recognize')
      throw unboundedState(sql, start, 'MATCH_RECOGNIZE is not supported')
    if (text === 'cast' || text === 'try_cast') return castEdits(reader, text, isInUtc)
    const isInFrom = isOneOf(reader.peek(-1), 'from', 'join', ',')
    if (text === 'table' && isInFrom) return unwrapped(reader)
    if (text === 'unnest' && isInFrom) return unnestEdits(reader)
    if (BOUND_FUNCTION.test(text)) {
      const name = text.toUpperCase()
      throw sql.errorAt(
        start,
        `${name} needs GROUP BY ${name.split('_')[0]} with the same arguments`,
      )
    }
    if (!isWindowFunction(text)) return functionEdits(reader)
    const isTable =
      isOneOf(reader.peek(2), 'table', 'data', '(') || isOneOf(reader.peek(4), 'descriptor')
    if (isTable) return this.#window(reader)
    const example = "FROM TUMBLE(TABLE t, DESCRIPTOR(ts), INTERVAL '1' MINUTE)"
    const advice = `write it as in ${example} GROUP BY window_start, window_end`
    throw sql.errorAt(start, `here a window function takes a table; ${advice}`)
  }

  #window(reader: TokenReader): Edit[] {
    const { call, inputStart, inputEnd } = readWindowCall(reader)
    const [before, after] = this.#enclose(call)
    const startOf = (index: number) => reader.tokens[index]?.start ?? 0
    return [
      { start: call.at, end: startOf(inputStart), text: before },
      { start: startOf(inputEnd), end: reader.peek(-1)?.end ?? 0, text: after },
    ]
  }

  readonly #enclose: Enclose = (call) => {
    const alias = `${OWN_PREFIX}_call_${this.windows.size}`
    this.windows.set(alias, { ...call, timeZone: this.#timeZone })
    const [start, end, last] = call.columns
    const time = this.#timeZone === undefined ? 'NULL::TIMESTAMP' : quoteName(call.time.name)
    const columns = `NULL::TIMESTAMP AS ${start}, NULL::TIMESTAMP AS ${end}, ${time} AS ${last}`
    return [`(SELECT *, ${columns} FROM `, ` AS ${alias})`]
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
    const text = `AS ${alias})${isAlias(reader.peek()) ? '' : ` AS ${quoteName(table.name)}`} `
    return [
      { start: table.at, end: table.at, text: '(SELECT * FROM ' },
      { start, end: reader.peek(-1)?.end ?? start, text },
    ]
  }
}

/** Returns the edits that turn `TABLE(f(…))` into `f(…)`. */
function unwrapped(reader: TokenReader): Edit[] {
  const { at: start } = reader
  reader.expect('table', '(')
  const opening = { start, end: reader.at, text: ' ' }
  reader.until('a window function', ')')
  return [opening, { start: reader.at, end: reader.at + 1, text: ' ' }]
}

/** Returns the edits that give `UNNEST(rows) AS t (a, b)` a column for each field. */
function unnestEdits(reader: TokenReader): Edit[] {
  const { at: start } = reader
  reader.index += 2
  const opening = { start, end: reader.at, text: '(SELECT unnest(' }
  reader.until('an array', ')')
  const { at } = reader
  reader.index++
  reader.takes('as')
  const hasFields =
    isAlias(reader.peek()) && isOneOf(reader.peek(1), '(') && isOneOf(reader.peek(3), ',')
  return hasFields ? [opening, { start: at, end: at + 1, text: ', max_depth := 2))' }] : []
}

/** Rewrites DAY TO SECOND, which DuckDB lacks, and days, which have 24 hours only in Flink. */
function intervalEdits(reader: TokenReader, isInUtc: boolean): Edit[] {
  const { at: start } = reader
  const hasDays =
    /^('-?)?\d+'?$/.test(reader.peek(1)?.text ?? '') &&
    isOneOf(reader.peek(2), 'day', 'days', 'week', 'weeks')
  if (!seesIntervalOfFields(reader) && (isInUtc || !hasDays)) return withoutPrecision(reader)
  const text = `INTERVAL '${readIntervalMs(reader)}' MILLISECOND `
  return [{ start, end: reader.peek(-1)?.end ?? start, text }]
}

/** Returns the edit that removes the precision from `INTERVAL '120' MINUTE(3)`. */
function withoutPrecision(reader: TokenReader): Edit[] {
  const [amount, unit, opening, digits, closing] = [1, 2, 3, 4, 5].map((at) => reader.peek(at))
  const isThere = amount?.kind === 'string' && unit?.kind === 'word' && digits?.kind === 'number'
  if (!isThere || opening?.text !== '(' || closing?.text !== ')') return []
  return [{ start: opening.start, end: closing.end, text: ' ' }]
}

/** Rewrites a cast to one of Flink's types. Any other type is left to DuckDB. */
function castEdits(reader: TokenReader, name: string, isInUtc: boolean): Edit[] {
  const { at } = reader
  reader.index += 2
  reader.until('an expression', 'as', ')')
  const { at: valueEnd } = reader
  if (!reader.takes('as')) return []
  const { at: start } = reader
  try {
    const type = readType(reader, isInUtc)
    if (!reader.sees(')')) return []
    const end = reader.at
    if (type.sql === INSTANT || (type.kind === 'string' && !isInUtc)) {
      const macro = type.kind === 'string' ? 'flink_cast_text' : `flink_${name}_ltz`
      return [
        { start: at, end: at + name.length, text: macro },
        { start: valueEnd, end, text: '' },
      ]
    }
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
