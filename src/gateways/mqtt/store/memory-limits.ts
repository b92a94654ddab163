import type { BrokerConfig } from '../../../config/broker-config.ts'
import { accountBytesOf } from '../../../config/memory-account.ts'
import { MQTT_KEYS, MQTT_SHARE, mqttBytesIn } from '../../../config/memory-budgets.ts'

export type MemoryKey = (typeof MQTT_KEYS)[number]

/** The part of its least share that a kind keeps when the broker has taken half of the account. */
const RESERVE = 1 / 8

/**
 * Returns the limit of each kind. In little memory they share what the broker leaves to the services,
 * unless a key is set.
 */
export function memoryLimits(
  config: BrokerConfig,
  usedBytes: (key: MemoryKey) => number,
): (key: MemoryKey) => number {
  const { memory } = config
  const boundBytes = memory.bound?.bytes ?? Infinity
  const accountBytes = accountBytesOf(boundBytes)
  return (key) => {
    const isFixed = accountBytes === Infinity || !memory.budgets.keys.has(key) || config.isSet(key)
    if (isFixed) return config.get(key)
    const roomBytes = memory.roomForServices
    const others = MQTT_KEYS.reduce((sum, other) => sum + (other === key ? 0 : usedBytes(other)), 0)
    const least = MQTT_SHARE * boundBytes * (roomBytes > accountBytes / 2 ? 1 : RESERVE)
    const ownBytes = Math.min(least, MQTT_KEYS.length * least - others)
    return Math.floor(
      Math.min(config.get(key), Math.max(ownBytes, mqttBytesIn(roomBytes) - others, 1)),
    )
  }
}
