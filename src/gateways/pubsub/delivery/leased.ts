import type { Lease } from '../../../client/leases.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import { dateAt } from '../../../env/node/date-at.ts'
import { MAX_SECONDS } from '../messages/time.ts'

/** A message that is leased for a delivery. */
export interface Leased extends Lease {
  readonly record: ReceivedRecord
  /** The size of the message's data, key and attributes. */
  readonly bytes: number
}

const MAX_DATE_MS = MAX_SECONDS * 1_000 + 999

/** Returns the publish time in RFC 3339, capped at the year 9999. */
export function publishTimeOf({ record }: Leased): string {
  return dateAt(Math.min(MAX_DATE_MS, Math.max(0, record.timestampMs))).toISOString()
}
