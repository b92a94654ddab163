// The APIs to which the fields `scope` and `group` of a fault rule can apply.
import type { ApiName } from '#protocol'
import type { FaultRule } from '../contract/contract.ts'
import { GROUP_READERS } from './named-groups.ts'

/** The APIs whose handlers ask `faultOf` for each partition. */
export const PARTITION_APIS: ReadonlySet<string> = new Set<ApiName>([
  'Produce',
  'Fetch',
  'ListOffsets',
  'OffsetForLeaderEpoch',
  'OffsetCommit',
  'TxnOffsetCommit',
  'OffsetFetch',
  'OffsetDelete',
  'ShareFetch',
  'ShareAcknowledge',
  'DeleteRecords',
  'DescribeProducers',
])

/** Throws `RangeError` for a rule that would never fire, so that a test would pass without it. */
export function requireEffective(rule: FaultRule, apis: readonly string[] | undefined): void {
  const groupless = apis?.find((api) => !Object.hasOwn(GROUP_READERS, api))
  if (rule.group !== undefined && groupless !== undefined) {
    throw new RangeError(`a request of ${groupless} names no group, so select it by clientId`)
  }
  if (rule.scope !== 'partition') return
  if (!('error' in rule.action)) {
    throw new RangeError("a fault rule with scope 'partition' needs the action { error }")
  }
  if (apis?.every((api) => PARTITION_APIS.has(api))) return
  const names = [...PARTITION_APIS].join(', ')
  throw new RangeError(`a fault rule with scope 'partition' needs an api among ${names}`)
}
