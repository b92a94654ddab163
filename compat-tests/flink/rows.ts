import { ok } from 'node:assert/strict'
import type { Topics } from './topics.ts'

/**
 * Returns each record as a line, in sorted order. Fractions get twelve digits, since the two
 * engines add in different orders. Everything else, also the order of fields, must be the same.
 */
export async function rowsIn(topics: Topics, topic: string): Promise<string[]> {
  const rounded = (_: string, value: unknown) =>
    typeof value === 'number' && !Number.isInteger(value) ? Number(value.toPrecision(12)) : value
  const records = await topics.records(topic)
  return records
    .map(
      ({ key, value }) =>
        `${key ? `${key} ` : ''}${JSON.stringify(JSON.parse(value ?? 'null'), rounded)}`,
    )
    .sort()
}

/** A row that is there twice counts twice. */
export function assertSameRows(ours: readonly string[], flinks: readonly string[]): void {
  const surplus = new Map<string, number>()
  for (const row of ours) surplus.set(row, (surplus.get(row) ?? 0) + 1)
  for (const row of flinks) surplus.set(row, (surplus.get(row) ?? 0) - 1)
  const different = [...surplus].filter(([, count]) => count !== 0).sort()
  const shown = different
    .slice(0, 8)
    .map(([row, count]) => `${count > 0 ? 'Ottla' : 'Flink'}: ${row}`)
  ok(flinks.length > 0, 'Flink has written no rows')
  ok(
    different.length === 0,
    `${different.length} differences in ${ours.length} and ${flinks.length} rows; only in\n${shown.join('\n')}`,
  )
}
