import type { StoredRecord } from './contract.ts'

export type Part = 'key' | 'value'

/** Returns a key or value as JSON or decoded by its schema; undefined if it is neither. */
export function jsonOf(record: StoredRecord, part: Part): unknown {
  try {
    return record.json(part)
  } catch {
    return undefined
  }
}

/** Like `jsonOf`, but only for what was written with a schema, which begins with a zero byte. */
export function decodedOf(record: StoredRecord, part: Part): unknown {
  return record[part]?.[0] === 0 ? jsonOf(record, part) : undefined
}
