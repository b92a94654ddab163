import { parsedJson } from '../../base/json/json.ts'
import type { RecordHeader } from '../../records/record-cursor.ts'

/** Marks records of a snapshot that a source has sent to a topic with older records. */
export const SNAPSHOT_HEADER = '__ottla.snapshot'

/** `starts` has the end offset that each partition had when the snapshot began. */
export function snapshotHeader(starts: readonly number[]): RecordHeader {
  return { key: SNAPSHOT_HEADER, value: Buffer.from(JSON.stringify(starts)) }
}

/** Returns the offsets in that header, or undefined for a record without it. */
export function snapshotStartsOf(headers: readonly RecordHeader[]): number[] | undefined {
  const value = headers.find(({ key }) => key === SNAPSHOT_HEADER)?.value
  const json = value ? parsedJson(value.toString()) : undefined
  return Array.isArray(json) ? json.map(Number) : undefined
}
