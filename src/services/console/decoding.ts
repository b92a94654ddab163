import type { ReceivedRecord } from '../../client/received-records.ts'
import type { Decoded } from '../../client/record-json.ts'
import type { Clock } from '../../env/env.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import { mayHaveSchema, type ToJson } from './fields.ts'

type DecodedRecord = readonly [ReceivedRecord, Decoded?]

/** The most records that are decoded at a time, since a few bytes can stand for a long text. */
const RECORDS = 200
/** The most bytes that are decoded at a time, since a filter parses them in one turn. */
const BYTES = 256 * 1024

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
  for (const some of inTurns(records)) {
    const hasTyped = some.some(({ key, value }) => isTyped(key) || isTyped(value))
    yield hasTyped ? await Promise.all(some.map(decode)) : some.map((record) => [record])
    if (budget.isOver(true)) await budget.pause()
  }
}

function* inTurns(records: readonly ReceivedRecord[]): Generator<readonly ReceivedRecord[]> {
  let [start, bytes] = [0, 0]
  for (const [at, { key, value }] of records.entries()) {
    bytes += (key?.length ?? 0) + (value?.length ?? 0)
    const end = at + 1
    if (end < records.length && end - start < RECORDS && bytes < BYTES) continue
    yield records.slice(start, end)
    start = end
    bytes = 0
  }
}
