import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../internal-topics.ts'
import type { BrokerKey } from '../keys.ts'
import { hasStateConfigs } from '../own-topics.ts'
import { type NodeSettings, settingOf } from './node-settings.ts'

/** The number of replicas that the settings give an internal topic, or one of a service. */
export interface InternalReplicas {
  /** The number in a cluster that has enough brokers. */
  readonly usual: number
  /** The number that the user has asked for, and not merely a default. */
  readonly required: number
}

const USUAL = 3
const KEYS: ReadonlyMap<string, BrokerKey> = new Map([
  [OFFSETS_TOPIC, 'offsets.topic.replication.factor'],
  [TRANSACTIONS_TOPIC, 'transaction.state.log.replication.factor'],
  [SHARE_STATE_TOPIC, 'share.coordinator.state.topic.replication.factor'],
])

/** Returns undefined for a topic of the user's. */
export function internalReplicas(topic: string, node: NodeSettings): InternalReplicas | undefined {
  const hasSchemas = topic === settingOf(node, 'ottla.schema.registry.topic')
  const key = hasSchemas ? 'ottla.schema.registry.topic.replication.factor' : KEYS.get(topic)
  if (key === undefined && !hasStateConfigs(topic)) return undefined
  const given = key && node.given.get(key)
  if (given !== undefined) return { usual: Number(given), required: Number(given) }
  const ofOthers = Number(settingOf(node, 'default.replication.factor'))
  const usual = KEYS.has(topic) ? USUAL : Math.max(USUAL, ofOthers)
  return { usual, required: Math.min(usual, ofOthers) }
}

/**
 * Returns the number of replicas to which a topic grows on this many brokers. A default alone gives
 * it no second replica on two brokers: transactions would then stop whenever either is away.
 */
export function replicasOn(brokerCount: number, { usual, required }: InternalReplicas): number {
  return brokerCount >= usual ? usual : Math.min(brokerCount, required)
}
