import type { Outcome } from '../../controller/decision.ts'
import { quotaKey } from '../../metadata/image.ts'
import { areTooMany, inChunks } from '../in-chunks.ts'
import type { Handler } from '../request-context.ts'
import { errorFields, inKafkaOrder } from '../responses.ts'

// AlterClientQuotas v0–1
// Sets and removes quotas of users, client ids and IP addresses (KIP-546). Each entry is applied
// completely or not at all.
// v1: flexible.
export const alterClientQuotas: Handler<'AlterClientQuotas'> = async (context, request) => {
  const { clock, controller } = context.broker
  const { entries, validateOnly } = request
  const alterations = entries.map(({ entity: parts, ops }) => {
    const entity = parts.map(({ entityType, entityName }) => ({
      type: entityType,
      name: entityName,
    }))
    const changes = ops.map(({ key, value, remove }) => ({ key, value: remove ? null : value }))
    return { key: quotaKey(entity), size: ops.length, entity, changes }
  })
  const outcomes = await inChunks(
    { clock, controller, whole: validateOnly || areTooMany(alterations) },
    alterations,
    (chunk) => controller.alterClientQuotas(chunk, validateOnly),
    (_alteration, error): Outcome<undefined> => ({ error }),
  )
  return {
    throttleTimeMs: 0,
    entries: entries.map(({ entity }, index) => ({
      entity: inKafkaOrder(entity),
      ...errorFields(outcomes[index]?.error),
    })),
  }
}
