import type { BrokerConfig, BrokerKey, BrokerValue } from './broker-config.ts'

type NumberKey = { [Key in BrokerKey]: BrokerValue<Key> extends number ? Key : never }[BrokerKey]

/** The use of a limit on something that accumulates. */
export interface LimitUse {
  /** The key that sets the limit. A fixed limit has the name of what it counts. */
  readonly key: string
  readonly used: number
  readonly max: number
  /** The part of `used` that makes room for new entries at the limit. */
  readonly evictable?: number
}

/** Returns the use of the limit that a key sets. */
export function limitUse(
  config: BrokerConfig,
  key: NumberKey,
  used: number,
  evictable = 0,
): LimitUse {
  return { key, used, max: config.get(key), evictable }
}
