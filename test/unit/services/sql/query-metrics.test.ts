import { expect, it } from 'vitest'
import type { JsonObject } from '../../../../src/base/json/json.ts'
import type { JobDescription } from '../../../../src/services/jobs/description.ts'
import { metricsOf, queryData } from '../../../../src/services/sql/query-data.ts'

function query(name: string, state: JobDescription['state'], progress: JsonObject) {
  return queryData({
    ...{ name, state, progress, node: 1, pid: null, restarts: 2, lastError: null },
    ...{ owner: null, editors: [], creator: null, createdAt: 0, reads: [], writes: [] },
    definition: {},
  })
}

it('a query that is held up has no lag, and one without a node only says so', () => {
  const metrics = metricsOf(
    [query('well', 'running', { lag: 3 }), query('held', 'running', { lag: 0, problem: 'away' })],
    [query('orphan', 'unassigned', { lag: 0 })],
  )
  const valuesOf = (suffix: string) =>
    metrics
      .find(({ name }) => name === `ottla_query_${suffix}`)
      ?.samples.map(({ labels, value }) => `${labels['query']} ${value}`)
  expect(valuesOf('running')).toEqual(['well 1', 'held 1', 'orphan 0'])
  expect(valuesOf('held_up')).toEqual(['well 0', 'held 1'])
  expect(valuesOf('lag_records')).toEqual(['well 3'])
  expect(valuesOf('restarts_total')).toEqual(['well 2', 'held 2'])
})
