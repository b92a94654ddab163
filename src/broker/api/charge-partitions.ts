import type { ChargePartitions } from '../controller/decision.ts'
import type { RequestContext } from './request-context.ts'

/**
 * Returns the function that charges created and deleted partitions to the caller's quota (KIP-599);
 * undefined if no quota applies. Clients of versions before `strictFrom` do not know
 * THROTTLING_QUOTA_EXCEEDED: their request succeeds, with a longer throttle time.
 */
export function chargePartitions(
  { usage, apiVersion }: RequestContext,
  strictFrom: number,
): ChargePartitions | undefined {
  if (usage === undefined) return undefined
  return (partitions) => usage.changed(partitions, apiVersion >= strictFrom)
}
