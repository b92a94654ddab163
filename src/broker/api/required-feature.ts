import { ErrorCode, KafkaError } from '#protocol'
import { levelIn } from '../controller/features.ts'
import { releaseFor } from './release.ts'
import type { RequestContext } from './request-context.ts'

/** Throws UNSUPPORTED_VERSION if the cluster has disabled this kind of group (KIP-584). */
export function requireFeature(
  context: RequestContext,
  feature: 'group.version' | 'share.version' | 'streams.version',
): void {
  const stored = context.broker.controller.finalizedFeatures().levels.get(feature)
  if (levelIn(releaseFor(context), feature, stored) >= 1) return
  if (stored) context.likeCauses?.add('feature')
  throw new KafkaError(ErrorCode.UNSUPPORTED_VERSION, `The feature ${feature} is at level 0.`)
}
