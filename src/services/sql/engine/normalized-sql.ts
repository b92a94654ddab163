import { SqlText } from './sql-text.ts'
import { tokensOf } from './tokens.ts'

export const MAX_SQL_CHARACTERS = 1024 * 1024

const ODD_BLANKS = /[\u00a0\u1680\u2000-\u200b\u202f\u205f\u2060\u3000\ufeff\u0085\u2028\u2029]/g
const CURLY_QUOTE = /[\u2018-\u201f]/

/**
 * Replaces Unicode's blanks outside quotes by spaces, as pasted SQL often has them. Throws
 * `SqlError` for typographic quotes and NUL, which DuckDB would misread.
 */
export function normalizedSql(text: string): SqlText {
  const sql = new SqlText(text.replace(/^\ufeff/, ''))
  if (sql.text.length > MAX_SQL_CHARACTERS) {
    throw sql.errorAt(0, `the SQL has more than ${MAX_SQL_CHARACTERS} characters, the limit`)
  }
  const nul = sql.text.indexOf('\0')
  if (nul >= 0) throw sql.errorAt(nul, 'the SQL has a NUL character; save it as UTF-8')
  if (sql.text.search(ODD_BLANKS) < 0 && !CURLY_QUOTE.test(sql.text)) return sql
  const words = tokensOf(sql.text).filter(({ kind }) => kind === 'word')
  return sql.edited(
    words.flatMap(({ start, end }) => {
      const word = sql.text.slice(start, end)
      const curly = word.search(CURLY_QUOTE)
      if (curly >= 0) {
        const advice = `write ' around a text, and " around a name`
        throw sql.errorAt(start + curly, `${word[curly]} is a typographic quote; ${advice}`)
      }
      return [...word.matchAll(ODD_BLANKS)].map(({ index }) => ({
        start: start + index,
        end: start + index + 1,
        text: ' ',
      }))
    }),
  )
}
