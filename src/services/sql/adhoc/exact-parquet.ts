// DuckDB writes an integer of 128 bits, such as a sum, to Parquet as a DOUBLE, and an interval
// without its microseconds. Here a COPY is changed so that it writes each value exactly, or fails.
import type { DuckDBValue } from '@duckdb/node-api'
import { quoteName, quoteText } from '../engine/quoting.ts'
import type { SqlText } from '../engine/sql-text.ts'
import { isOneOf, tokensOf } from '../engine/tokens.ts'

export interface ParquetCopy {
  /** The statement that describes the rows. */
  readonly describe: SqlText
  /** Returns the COPY for the rows of that description. */
  exact(description: readonly (readonly DuckDBValue[])[]): SqlText
}

/** Returns undefined unless the statement is a COPY to Parquet. */
export function parquetCopyIn(sql: SqlText): ParquetCopy | undefined {
  const tokens = tokensOf(sql.text)
  const [first, second] = tokens
  if (!isOneOf(first, 'copy') || second === undefined) return undefined
  let depth = 0
  const at = tokens.findIndex((token) => {
    depth += Number(isOneOf(token, '(')) - Number(isOneOf(token, ')'))
    return depth === 0 && isOneOf(token, 'to', 'from')
  })
  const [last, to, ...target] = at > 1 ? tokens.slice(at - 1) : []
  const isParquet = target.some(({ text }) => /(^'?|\.)parquet'?$/i.test(text))
  if (last === undefined || !isOneOf(to, 'to') || !isParquet) return undefined
  // A table may have a list of its columns.
  const list = tokens.slice(1, at).find((token) => isOneOf(token, '('))
  const hasList = list !== undefined && list !== second
  const end = hasList ? list.start : last.end
  const columns = hasList ? sql.text.slice(list.end, last.start) : '*'
  const around = (before: string, after: string, from: number, until: number) =>
    sql.edited([
      { start: from, end: second.start, text: `${before} FROM (SELECT ${columns} FROM ` },
      { start: end, end: until, text: `)${after}` },
    ])
  return {
    describe: around('DESCRIBE', '', 0, sql.text.length),
    exact(description) {
      const replaced = description.flatMap(([name, type]) => exactColumn(`${name}`, `${type}`))
      if (replaced.length === 0) return sql
      return around(`(SELECT * REPLACE (${replaced.join(', ')})`, ')', second.start, last.end)
    },
  }
}

/** Returns the item of a select list that replaces a column, if it needs one. */
function exactColumn(name: string, type: string): string[] {
  const column = quoteName(name)
  if (type === 'INTERVAL') {
    const reason = `Parquet keeps no microseconds of the interval ${column}; epoch_us(${column}) has them`
    const isExact = `coalesce(microsecond(${column}) % 1000, 0) = 0`
    return [`if(${isExact}, ${column}, error(${quoteText(reason)})) AS ${column}`]
  }
  const tokens = tokensOf(type)
  let exact = type
  for (const [at, token] of [...tokens.entries()].reverse()) {
    // The name of a field is followed by its type.
    const isType = tokens[at + 1]?.kind !== 'word' && isOneOf(token, 'hugeint', 'uhugeint')
    if (isType) exact = `${exact.slice(0, token.start)}DECIMAL(38, 0)${exact.slice(token.end)}`
  }
  return exact === type ? [] : [`${column}::${exact} AS ${column}`]
}
