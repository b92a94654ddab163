import type { BrokerConfig } from './broker-config.ts'
import { GROUP_KINDS } from './consistency.ts'
import type { GroupConfig } from './keys.ts'
import { parseValue } from './value.ts'

export type { GroupConfig } from './keys.ts'

/** Returns why `name` cannot be set to `value` on a group, or undefined if it can. */
export function validateGroupConfig(
  { groupRows }: BrokerConfig,
  name: string,
  value: string,
): string | undefined {
  const row = groupRows.get(name)
  if (row === undefined) return 'is not a group configuration'
  const parsed = parseValue(row, value)
  return 'reason' in parsed ? parsed.reason : undefined
}

/**
 * Returns the session timeout key whose value is not above the heartbeat interval, so that members
 * would expire between two heartbeats; undefined if there is none. Considers only pairs with a
 * changed key.
 */
export function tooShortSession(
  config: GroupConfig,
  changed: readonly string[],
): string | undefined {
  return GROUP_KINDS.map(
    (kind) => [`${kind}.session.timeout.ms`, `${kind}.heartbeat.interval.ms`] as const,
  )
    .filter((pair) => pair.some((key) => changed.includes(key)))
    .find(([session, heartbeat]) => config[session] <= config[heartbeat])?.[0]
}
