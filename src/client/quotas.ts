import { throwIfError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'

const QUOTA_ENTITIES = ['user', 'client-id', 'ip'] as const
export type QuotaEntityType = (typeof QUOTA_ENTITIES)[number]

/** The entity of a quota: names by type. A null name stands for the default of the type. */
export type QuotaEntity = ReadonlyMap<QuotaEntityType, string | null>

export interface Quota {
  readonly entity: QuotaEntity
  readonly limits: ReadonlyMap<string, number>
}

const MATCH = { exact: 0, default: 1, any: 2 } as const

/** Returns quotas whose entity has exactly these types. An undefined name matches every name. */
export async function describeQuotas(
  client: KafkaClient,
  wanted: ReadonlyMap<QuotaEntityType, string | null | undefined>,
): Promise<Quota[]> {
  const components = [...wanted].map(([entityType, name]) => ({
    entityType,
    matchType: name === undefined ? MATCH.any : name === null ? MATCH.default : MATCH.exact,
    match: name ?? null,
  }))
  return client.withRetries(async () => {
    const response = await client.send('DescribeClientQuotas', { components, strict: true })
    throwIfError(response)
    return (response.entries ?? []).map(({ entity, values }) => ({
      entity: new Map(
        QUOTA_ENTITIES.flatMap((type): [QuotaEntityType, string | null][] => {
          const part = entity.find(({ entityType }) => entityType === type)
          return part === undefined ? [] : [[type, part.entityName]]
        }),
      ),
      limits: new Map(values.map(({ key, value }) => [key, value])),
    }))
  })
}

/** Sets the limits of an entity. An undefined value removes that limit. */
export async function alterQuota(
  client: KafkaClient,
  entity: QuotaEntity,
  limits: ReadonlyMap<string, number | undefined>,
): Promise<void> {
  const entry = {
    entity: [...entity].map(([entityType, entityName]) => ({ entityType, entityName })),
    ops: [...limits].map(([key, value]) => ({
      key,
      value: value ?? 0,
      remove: value === undefined,
    })),
  }
  await client.withRetries(async () => {
    const request = { entries: [entry], validateOnly: false }
    const { entries } = await client.send('AlterClientQuotas', request)
    for (const result of entries) throwIfError(result)
  })
}
