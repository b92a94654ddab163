import type { BrokerConfig } from '../../config/broker-config.ts'
import { routeOf } from '../../config/keys/mqtt-store.ts'

/**
 * `ottla.mqtt.device.topics` confines users to some MQTT topics. Only the MQTT port can tell these
 * apart, so on all other ports such users may not use the Kafka topics that have the messages.
 */
export interface Confinement {
  readonly topics: ReadonlySet<string>
  /** Reports whether a principal, such as `User:ann`, is confined. */
  appliesTo(principal: string): boolean
}

/** Returns undefined if nobody is confined. */
export function confinementOf(config: BrokerConfig): Confinement | undefined {
  if (config.get('ottla.mqtt.device.topics').length === 0) return undefined
  const lists = [config.get('ottla.mqtt.unconfined.users'), config.get('super.users')]
  const unconfined = new Set(lists.flatMap(principalsIn))
  const routed = config.get('ottla.mqtt.routes').map((route) => routeOf(route).kafkaTopic)
  return {
    topics: new Set([config.get('ottla.mqtt.topic'), ...routed]),
    appliesTo: (principal) => !unconfined.has(principal),
  }
}

/** Splits a list such as `User:ann;User:CN=bob,O=x`. */
export function principalsIn(text: string): string[] {
  return text.split(';').flatMap((entry) => entry.trim() || [])
}
