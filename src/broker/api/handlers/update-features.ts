import { ErrorCode } from '#protocol'
import type { Handler } from '../request-context.ts'
import { outcomeOf } from '../responses.ts'

const UPGRADE = 1
const UNSAFE_DOWNGRADE = 3

// UpdateFeatures v0–2
// Finalizes feature levels (KIP-584): all updates of a request or none. v1: upgrade type and
// validateOnly (KIP-778); v0 has a flag that allows any downgrade. v2: no results for individual
// features. Earlier versions have none either if the whole request fails.
export const updateFeatures: Handler<'UpdateFeatures'> = async (context, request) => {
  const { featureUpdates, validateOnly } = request
  const updates = featureUpdates.map(
    ({ feature, maxVersionLevel, allowDowngrade, upgradeType }) => ({
      feature,
      level: maxVersionLevel,
      upgradeType:
        context.apiVersion > 0 ? upgradeType : allowDowngrade ? UNSAFE_DOWNGRADE : UPGRADE,
    }),
  )
  const outcome = await outcomeOf(context.broker.controller.updateFeatures(updates, validateOnly))
  const done = outcome.errorCode === ErrorCode.NONE ? updates : []
  const results = done.map(({ feature }) => ({ feature, ...outcome }))
  return { throttleTimeMs: 0, ...outcome, results }
}
