import type { BrokerConfig } from '../../../config/broker-config.ts'

const KEYS = [
  'ottla.mqtt.sessions.max.bytes',
  'ottla.mqtt.subscriptions.max.bytes',
  'ottla.mqtt.retained.max.bytes',
] as const
export type MemoryKey = (typeof KEYS)[number]

/** The share of the common budget that each kind gets whatever the others have taken. */
const RESERVE = 1 / 4

/** Returns the limit of each kind. In little memory they share one budget, unless a key is set. */
export function memoryLimits(
  config: BrokerConfig,
  usedBytes: (key: MemoryKey) => number,
): (key: MemoryKey) => number {
  return (key) => {
    const budget = config.memory.budgets.keys.get(key)?.value ?? Infinity
    if (budget === Infinity || config.isSet(key)) return config.get(key)
    const left = KEYS.reduce((rest, other) => rest - (other === key ? 0 : usedBytes(other)), budget)
    return Math.min(config.get(key), Math.max(Math.floor(RESERVE * budget), left))
  }
}
