import { ErrorCode, KafkaError } from '#protocol'
import type { BrokerContext } from './request-context.ts'

/** Throws UNSUPPORTED_VERSION if the cluster has disabled this kind of group (KIP-584). */
export function requireFeature(
  { controller }: BrokerContext,
  feature: 'group.version' | 'share.version' | 'streams.version',
): void {
  if ((controller.finalizedFeatures().levels.get(feature) ?? 0) >= 1) return
  throw new KafkaError(ErrorCode.UNSUPPORTED_VERSION, `The feature ${feature} is at level 0.`)
}
