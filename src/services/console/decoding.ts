import type { ReceivedRecord } from '../../client/received-records.ts'
import type { Decoded } from '../../client/record-json.ts'
import type { Clock } from '../../env/env.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import { mayHaveSchema, type ToJson } from './fields.ts'

type DecodedRecord = readonly [ReceivedRecord, Decoded?]

/** A few bytes can stand for a long text, so only so many are in memory at a time. */
const RECORDS = 200

/**
 * Yields the records, some at a time, with the JSON of the keys and values that have a schema. Lets
 * other requests have their turn while the caller works on them.
 */
export async function* decodedInTurns(
  records: readonly ReceivedRecord[],
  toJson: ToJson,
  clock: Clock,
): AsyncGenerator<readonly DecodedRecord[]> {
  const isTyped = (bytes: Buffer | null) => bytes !== null && mayHaveSchema(bytes)
  const jsonOf = (bytes: Buffer | null) =>
    bytes !== null && isTyped(bytes) ? toJson(bytes) : undefined
  const decode = async (record: ReceivedRecord): Promise<DecodedRecord> => {
    const [key, value] = await Promise.all([jsonOf(record.key), jsonOf(record.value)])
    return [record, { key, value }]
  }
  const budget = new TimeBudget(clock)
  for (let at = 0; at < records.length; at += RECORDS) {
    const some = records.slice(at, at + RECORDS)
    const hasTyped = some.some(({ key, value }) => isTyped(key) || isTyped(value))
    yield hasTyped ? await Promise.all(some.map(decode)) : some.map((record) => [record])
    if (budget.isOver(true)) await budget.pause()
  }
}
