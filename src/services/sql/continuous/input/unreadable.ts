// The errors of a query that stops at a record.
import { isUtf8 } from 'node:buffer'
import { escapeControls } from '../../../../base/escape-controls.ts'
import { partitionKey } from '../../../../client/topic-partition.ts'
import { QueryError } from '../contract.ts'
import type { TopicTable } from '../plan/topic-table.ts'
import type { Batch } from './batch.ts'

const SHOWN_CHARACTERS = 300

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
  const value = shown(batch.value(index))
  return new QueryError(
    `${place}: ${reason.replace(/\.$/, '')}. ${advice}. The record's value is ${value}`,
  )
}

function shown(value: Buffer | null): string {
  if (value === null || value.length === 0) return value === null ? 'null' : 'empty'
  const isText = isUtf8(value) && !value.includes(0)
  const text = isText ? value.toString() : `0x${value.toString('hex', 0, SHOWN_CHARACTERS)}`
  const start = escapeControls(text.slice(0, SHOWN_CHARACTERS).toWellFormed())
  return text.length > SHOWN_CHARACTERS ? `${start}…` : start
}
