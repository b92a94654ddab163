import type { BrokerConfig } from './broker-config.ts'
import { ConfigError } from './config-error.ts'
import { type BrokerKey, boundOf, type GroupConfig, groupKeyRows } from './keys.ts'
import { parseValue } from './value.ts'

export type { GroupConfig } from './keys.ts'

const KINDS = ['consumer', 'share', 'streams'] as const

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
  return KINDS.map(
    (kind) => [`${kind}.session.timeout.ms`, `${kind}.heartbeat.interval.ms`] as const,
  )
    .filter((pair) => pair.some((key) => changed.includes(key)))
    .find(([session, heartbeat]) => config[session] <= config[heartbeat])?.[0]
}

/**
 * Throws `ConfigError` if the broker's settings for groups contradict each other: a value outside
 * the bounds that are set for it, or a session timeout that is not above the heartbeat interval.
 * Kafka also refuses values outside its default bounds, which yield here.
 */
export function requireConsistentGroups(config: BrokerConfig): void {
  for (const row of groupKeyRows.values()) {
    if (row.brokerKey === undefined) continue
    const [min, max] = [boundOf(row, 'min'), boundOf(row, 'max')]
    if (min !== undefined && config.isSet(min)) requireOrder(config, min, row.brokerKey, 0)
    if (max !== undefined && config.isSet(max)) requireOrder(config, row.brokerKey, max, 0)
  }
  for (const kind of KINDS) {
    const [heartbeat, session] = ['heartbeat.interval.ms', 'session.timeout.ms'] as const
    requireOrder(config, `group.${kind}.${heartbeat}`, `group.${kind}.${session}`, 1)
  }
}

/** Throws unless the value of `upper` exceeds that of `lower` by at least `distance`. */
function requireOrder(
  config: BrokerConfig,
  lower: BrokerKey,
  upper: BrokerKey,
  distance: 0 | 1,
): void {
  const [low, high] = [Number(config.get(lower)), Number(config.get(upper))]
  if (low + distance <= high) return
  const [key, relation, other] = config.isSet(upper)
    ? ([upper, distance === 0 ? 'at least' : 'above', lower] as const)
    : ([lower, distance === 0 ? 'at most' : 'below', upper] as const)
  const reason = `must be ${relation} ${other}, which is ${config.get(other)}`
  throw new ConfigError(key, String(config.get(key)), reason, config.sourceOf(key))
}
