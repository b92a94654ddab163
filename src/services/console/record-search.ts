import { searchFor } from '../../base/text-search.ts'
import type { ReceivedRecord } from '../../client/received-records.ts'
import type { Clock } from '../../env/env.ts'
import { HttpError } from '../../http/http-error.ts'
import { decodedInTurns } from './decoding.ts'
import { type Condition, conditionOf, RecordFields } from './field-conditions.ts'
import type { ToJson } from './fields.ts'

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
  const indexIn = searchFor(wanted)
  if (wanted !== '') conditions.unshift((fields) => fields.contains(indexIn))
  if (conditions.length === 0) return async (records) => records
  return async (records) => {
    const selected: ReceivedRecord[] = []
    for await (const some of decodedInTurns(records, toJson, clock)) {
      for (const [record, decoded] of some) {
        const fields = new RecordFields(record, decoded)
        if (conditions.every((condition) => condition(fields))) selected.push(record)
      }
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
