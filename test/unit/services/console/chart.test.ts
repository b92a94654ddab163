import { expect, it } from 'vitest'
import { measuresIn } from '../../../../src/services/console/page/sql/measures.ts'
import { likelyAxes } from '../../../../src/services/console/page/sql/series.ts'
import type { Cell } from '../../../../src/services/sql/data.ts'

/** Describes the chart of a result whose columns are given as `name:TYPE`, or else are numbers. */
function chartOf(sql: string, heads: readonly string[], ...rows: Cell[][]): string {
  const columns = heads.map((head) => {
    const [name = '', type = 'BIGINT'] = head.split(':')
    return { name, type }
  })
  const { x, y, by } = likelyAxes(
    { columns, rows, isTruncated: false, notices: [] },
    measuresIn(sql),
  )
  return `${columns[y]?.name} by ${[x, ...by].map((at) => columns[at]?.name).join(', ')}`
}

it.each([
  ['SELECT count(*) n, store FROM t GROUP BY store', 'n'],
  ['select COUNT(*) AS "Sales, all", store from t group by 2', 'Sales, all'],
  ['SELECT round(avg(total), 2) n, abs(store) store FROM t GROUP BY ALL', 'n'],
  ['SELECT count(*), store FROM t GROUP BY store', 'count_star()'],
  ['FROM t SELECT sum(a) n, store GROUP BY store ORDER BY sum(a), store', 'n'],
  ['SELECT * FROM (SELECT count(*) n, store FROM t GROUP BY store) store', 'n'],
  ["SELECT max(a) n, -- count(*)\n 'sum(a)'::INT store FROM t GROUP BY ALL", 'n'],
])('draws the aggregate of %s', (sql, name) => {
  expect(chartOf(sql, [name, 'store'], [5, 101], [7, 102])).toBe(`${name} by store`)
})

it('names a bar or a line by all keys of its group', () => {
  const sql = 'SELECT a, b, c, count(*) n, max(d) d FROM t GROUP BY ALL'
  const rows = [
    ['DE', 1, 'x', 5, 'p'],
    ['DE', 2, 'x', 6, 'q'],
  ]
  const heads = ['a:VARCHAR', 'b', 'c:VARCHAR', 'n', 'd:VARCHAR']
  expect(chartOf(sql, heads, ...rows)).toBe('n by a, b')
  expect(chartOf(sql, heads, ...rows, ['DE', 2, 'y', 7, 'r'])).toBe('n by a, b, c')
  expect(chartOf(sql, heads, rows[0]!, ['AT', 2, 'y', 7, 'r'])).toBe('n by a')
})

it('draws the last number of a result without an aggregate over its time', () => {
  const heads = ['key:VARCHAR', 'at:TIMESTAMP', 'total', 'offset']
  const rows = ['a', 'b'].map((key, offset) => [key, '2026-01-01T00:00:00', 5, offset])
  expect(chartOf('SELECT * FROM t', heads, ...rows)).toBe('total by at, key')
})
