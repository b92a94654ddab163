import type { ReceivedRecord } from '../../client/received-records.ts'
import type { Clock } from '../../env/env.ts'
import { HttpError } from '../../http/http-error.ts'
import { decodersIn } from './decoders.ts'
import { decodedInTurns, type ToJson } from './decoding.ts'
import { type Condition, conditionOf, RecordFields } from './field-conditions.ts'
import { matchFor, trimmed } from './text-match.ts'

/** Resolves to those of the records that are wanted, in their order. */
export type Selection = (records: readonly ReceivedRecord[]) => Promise<readonly ReceivedRecord[]>

const MAX_CONDITIONS = 10

/**
 * Selects records by these parameters of a query, which must all apply:
 *
 * - `search`: a text in the key, the value or a header, or a header's name, in any case.
 * - `field`, `is` and `value`, repeatable: a condition on a field.
 *
 * Records are compared as the page shows them, with the decoders that the query names.
 */
export function selectionOf(query: URLSearchParams, toJson: ToJson, clock: Clock): Selection {
  const conditions = conditionsIn(query)
  const decoders = decodersIn(query)
  const wanted = query.get('search') ?? ''
  const match = matchFor(wanted)
  // Only a whole name counts, or "error" would find every dead letter by its `__dlq.errors.topic`.
  const name = trimmed(wanted).toLowerCase()
  if (wanted !== '')
    conditions.unshift((fields) => fields.contains(match) || fields.hasHeader(name))
  if (conditions.length === 0) return async (records) => records
  return async (records) => {
    const selected: ReceivedRecord[] = []
    for await (const some of decodedInTurns(records, decoders, toJson, clock)) {
      for (const decoded of some) {
        const fields = new RecordFields(decoded)
        if (conditions.every((condition) => condition(fields))) selected.push(decoded.record)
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
