import type { GroupSnapshot, StoredRecord } from './contract.ts'

const SHOWN_RECORDS = 10
const SHOWN_CHARACTERS = 80

/** Describes the last records of a topic, one per line, for the error of a wait. */
export function tailText(records: readonly StoredRecord[]): string {
  if (records.length === 0) return 'it is empty'
  const shown = records.slice(-SHOWN_RECORDS)
  const head =
    shown.length < records.length
      ? `its last ${shown.length} of ${records.length} records:`
      : 'its records:'
  return [head, ...shown.map(recordLine)].join('\n')
}

function recordLine({ partition, offset, key, value }: StoredRecord): string {
  return `  ${partition}@${offset}  ${bytesText(key)}: ${bytesText(value)}`
}

function bytesText(bytes: Buffer | null): string {
  if (bytes === null) return 'null'
  const text = bytes
    .toString('utf8', 0, SHOWN_CHARACTERS * 4)
    .replace(/[\p{Cc}\p{Bidi_Control}]/gu, '.')
  return text.length > SHOWN_CHARACTERS ? `${text.slice(0, SHOWN_CHARACTERS)}…` : text
}

export function groupText(group: GroupSnapshot | undefined): string {
  if (group === undefined) return 'there is no such group'
  return `it is ${group.state} with ${group.members.length} members`
}
