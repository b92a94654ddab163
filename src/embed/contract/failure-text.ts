import type { GroupSnapshot, StoredRecord } from './contract.ts'
import { decodedOf, type Part } from './decoded-part.ts'

const SHOWN_RECORDS = 10
const SHOWN_CHARACTERS = 80

/** A line of the error of `caughtUp`, on which `toHaveCaughtUp` waits longer. */
export const COMMITS_LATER = 'librdkafka and the Java client commit only every 5 s by default'

/** The last records that a wait has read, as lines, and the number of all. */
export interface Tail {
  readonly lines: readonly string[]
  readonly count: number
}

export const NO_TAIL: Tail = { lines: [], count: 0 }

export function tailAfter({ lines, count }: Tail, records: readonly StoredRecord[]): Tail {
  const added = records.slice(-SHOWN_RECORDS).map(recordLine)
  return { lines: [...lines, ...added].slice(-SHOWN_RECORDS), count: count + records.length }
}

/** Describes the last records of a topic, one per line, for the error of a wait. */
export function tailText({ lines, count }: Tail): string {
  if (count === 0) return 'it is empty'
  const head =
    lines.length < count ? `its last ${lines.length} of ${count} records:` : 'its records:'
  return [head, ...lines].join('\n')
}

export function recordLine(record: StoredRecord): string {
  const { partition, offset } = record
  return `  ${partition}@${offset}  ${partText(record, 'key')}: ${partText(record, 'value')}`
}

function partText(record: StoredRecord, part: Part): string {
  const decoded = decodedOf(record, part)
  if (decoded !== undefined) return shortLine(JSON.stringify(decoded))
  return shortLine(record[part]?.toString('utf8', 0, SHOWN_CHARACTERS * 4) ?? 'null')
}

/** Returns the start of a text, without characters that a terminal would act on. */
export function shortLine(whole: string): string {
  const text = whole.slice(0, SHOWN_CHARACTERS + 1).replace(/[\p{Cc}\p{Bidi_Control}]/gu, '.')
  return text.length > SHOWN_CHARACTERS ? `${text.slice(0, SHOWN_CHARACTERS)}…` : text
}

export function groupText(group: GroupSnapshot | undefined): string {
  if (group === undefined) return 'there is no such group'
  return `it is ${group.state} with ${group.members.length} members`
}
