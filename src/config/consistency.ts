import { ConfigError } from './config-error.ts'
import { type BrokerKey, type BrokerValue, boundOf, groupKeyRows } from './keys.ts'

/** A configuration whose keys are checked against each other. */
export interface CheckedConfig {
  get<K extends BrokerKey>(key: K): BrokerValue<K>
  isSet(key: BrokerKey): boolean
  sourceOf(key: BrokerKey): string
}

export const GROUP_KINDS = ['consumer', 'share', 'streams'] as const

/** Throws `ConfigError` if no client could ever connect. */
export function requireReachable(config: CheckedConfig): void {
  const key = 'max.connections.per.ip'
  const overrides = 'max.connections.per.ip.overrides'
  if (config.get(key) > 0 || config.get(overrides) !== '') return
  throw new ConfigError(key, '0', `can only be 0 if ${overrides} is set`, config.sourceOf(key))
}

/** Throws `ConfigError` for a setting of chaos or of the check that would have no effect. */
export function requireChaosAndCheck(config: CheckedConfig): void {
  const details = [
    ['ottla.chaos', ['ottla.chaos.seed', 'ottla.chaos.without']],
    [
      'ottla.check',
      ['ottla.check.allow', 'ottla.check.fail', 'ottla.check.json', 'ottla.check.acls'],
    ],
  ] as const
  for (const [main, keys] of details) {
    // A CI matrix may switch the main key off, and leave the others in place.
    const key = config.isSet(main) ? undefined : keys.find((each) => config.isSet(each))
    if (key === undefined) continue
    const reason = `needs --${main.slice('ottla.'.length)}, or ${main}=true`
    throw new ConfigError(key, String(config.get(key)), reason, config.sourceOf(key))
  }
}

/**
 * Throws `ConfigError` if the broker's settings for groups contradict each other: a value outside
 * the bounds that are set for it, or a session timeout that is not above the heartbeat interval.
 * Unlike in Kafka, a value outside a default bound widens that bound.
 */
export function requireConsistentGroups(config: CheckedConfig): void {
  for (const row of groupKeyRows.values()) {
    if (row.brokerKey === undefined) continue
    const [min, max] = [boundOf(row, 'min'), boundOf(row, 'max')]
    if (min !== undefined && config.isSet(min)) requireOrder(config, min, row.brokerKey, 0)
    if (max !== undefined && config.isSet(max)) requireOrder(config, row.brokerKey, max, 0)
  }
  for (const kind of GROUP_KINDS) {
    const [heartbeat, session] = ['heartbeat.interval.ms', 'session.timeout.ms'] as const
    requireOrder(config, `group.${kind}.${heartbeat}`, `group.${kind}.${session}`, 1)
  }
}

/** Throws unless the value of `upper` exceeds that of `lower` by at least `distance`. */
function requireOrder(
  config: CheckedConfig,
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
