import type { ReceivedRecord } from '../../client/received-records.ts'
import type { Clock } from '../../env/env.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import { HttpError } from '../../http/http-error.ts'
import { type Condition, conditionOf, RecordFields } from './field-conditions.ts'
import { decodedAll, type ToJson } from './fields.ts'

/** Resolves to those of the records that are wanted, in their order. */
export type Selection = (records: readonly ReceivedRecord[]) => Promise<readonly ReceivedRecord[]>

const MAX_CONDITIONS = 10

/**
 * Selects records by these parameters of a query, which must all apply:
 *
 * - `search`: a text in the key, the value or a header, in any case.
 * - `field`, `is` and `value`, repeatable: a condition on a field.
 *
 * Records with a schema are compared as the JSON that the page shows.
 */
export function selectionOf(query: URLSearchParams, toJson: ToJson, clock: Clock): Selection {
  const conditions = conditionsIn(query)
  const wanted = (query.get('search') ?? '').toLowerCase()
  if (wanted !== '') conditions.unshift((fields) => fields.contains(wanted))
  if (conditions.length === 0) return async (records) => records
  return async (records) => {
    const decoded = await decodedAll(records, toJson)
    const budget = new TimeBudget(clock)
    const selected: ReceivedRecord[] = []
    for (const record of records) {
      const fields = new RecordFields(record, decoded.get(record))
      if (conditions.every((condition) => condition(fields))) selected.push(record)
      if (budget.isOver()) await budget.pause()
    }
    return selected
  }
}

function conditionsIn(query: URLSearchParams): Condition[] {
  const [fields, operators, values] = [
    query.getAll('field'),
    query.getAll('is'),
    query.getAll('value'),
  ]
  if (fields.length > MAX_CONDITIONS) {
    throw new HttpError(400, `a filter has at most ${MAX_CONDITIONS} conditions`)
  }
  return fields.map((field, at) => conditionOf(field, operators[at] ?? 'eq', values[at] ?? ''))
}
