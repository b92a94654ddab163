// The errors of a query that stops at a record.
import { partitionKey } from '../../../../client/topic-partition.ts'
import { shownBytes, withRecord } from '../../../notices/shown-record.ts'
import { QueryError } from '../contract.ts'
import type { TopicTable } from '../plan/topic-table.ts'
import type { Batch } from './batch.ts'

/** Throws `QueryError` for the first unreadable record, unless the script asks to skip those. */
export function refuseUnreadable(table: TopicTable, batch: Batch): void {
  const [first] = table.skipsUnreadable ? [] : batch.unreadable
  if (first !== undefined) throw unreadableError(table, batch, ...first)
}

export function unreadableError(table: TopicTable, batch: Batch, index: number, reason: string) {
  const setting = `SET 'ottla.unreadable.topic' = '${table.topic}-unreadable'`
  const advice = `To go on, and keep such records in that topic, add ${setting}; to the script`
  return recordError(table, batch, index, reason, advice)
}

/** Returns the advice for what only the option `ignore-parse-errors` lets pass. */
export function ignoring({ name, value }: TopicTable): string {
  return `To go on all the same, give the table ${name} the option '${value.ignoreOption}' = 'true'`
}

/** Returns an error that names the record at an index of a batch, and shows its value. */
export function recordError(
  { topic }: TopicTable,
  batch: Batch,
  index: number,
  reason: string,
  advice: string,
): QueryError {
  const partition = partitionKey({ topic, partition: batch.partitions[index]! })
  const place = `the query stops at offset ${batch.offsets[index]} of ${partition}`
  const message = `${place}: ${reason.replace(/\.$/, '')}. ${advice}.`
  return new QueryError(withRecord(message, shownBytes(batch.value(index))))
}
