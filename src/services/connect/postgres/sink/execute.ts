import type { Connection } from '../connection.ts'
import { plan } from './plan.ts'
import { type Query, queryOf } from './queries.ts'
import { classifyError, rowIsMissing } from './refusals.ts'
import { changesOf, type TranslatedRecord } from './translator.ts'

export function queriesOf(entries: readonly TranslatedRecord[], maxRows: number): Query[] {
  return plan(changesOf(entries), maxRows).map(queryOf)
}

/**
 * Sends all queries at once, in the open transaction. Rejects with the first error, which may be a
 * `Refusal`. Resolves to the number of updates that found no row.
 */
export async function execute(connection: Connection, queries: readonly Query[]): Promise<number> {
  const results = await Promise.allSettled(
    queries.map(({ text, values }) => connection.run({ text, values })),
  )
  let unmatched = 0
  for (const [index, { statement }] of queries.entries()) {
    const result = results[index]
    if (result?.status !== 'fulfilled') throw classifyError(result?.reason, statement)
    const missing = Math.max(0, statement.rows.length - (result.value.rowCount ?? 0))
    if (statement.kind === 'patch' && missing > 0) throw rowIsMissing(statement)
    if (statement.kind === 'update') unmatched += missing
  }
  return unmatched
}
