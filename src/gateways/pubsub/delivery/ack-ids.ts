import type { Lease } from '../../../client/leases.ts'

export interface AckId extends Lease {
  /** The id of the subscription's backlog. A seek makes a new backlog, and so voids the ack id. */
  readonly backlogId: string
  /** Whether the message came by StreamingPull, which the client libraries use. */
  readonly isStreamed: boolean
}

const FORM = /^([\da-f]{1,32})-(\d{1,9})-(\d{1,15})-(\d{1,9})-(\d{1,10})(-s)?$/

export function ackIdOf(backlogId: string, lease: Lease, isStreamed = false): string {
  const { partition, offset, deliveryCount, leaseEpoch } = lease
  return `${backlogId}-${partition}-${offset}-${deliveryCount}-${leaseEpoch}${isStreamed ? '-s' : ''}`
}

export function parseAckId(text: string): AckId | undefined {
  const parts = FORM.exec(text)
  if (parts === null) return undefined
  return {
    backlogId: parts[1] ?? '',
    partition: Number(parts[2]),
    offset: Number(parts[3]),
    deliveryCount: Number(parts[4]),
    leaseEpoch: Number(parts[5]),
    isStreamed: parts[6] !== undefined,
  }
}
