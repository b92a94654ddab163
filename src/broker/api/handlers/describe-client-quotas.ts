import {
  type DescribeClientQuotasRequest,
  ErrorCode,
  KafkaError,
  type QuotaEntityPart,
} from '#protocol'
import type { Handler } from '../request-context.ts'
import { errorFields, inKafkaOrder } from '../responses.ts'

type Component = DescribeClientQuotasRequest['components'][number]

const EXACT = 0
const DEFAULT = 1
const SPECIFIED = 2

/** The order in which Kafka lists these quotas. Tests of @platformatic/kafka rely on it. */
const KEY_ORDER = ['consumer_byte_rate', 'request_percentage', 'producer_byte_rate']

// DescribeClientQuotas v0–1
// Returns the quotas of all entities that match the filter (KIP-546). With `strict`, an entity must
// have no other components than the filter.
// v1: flexible.
export const describeClientQuotas: Handler<'DescribeClientQuotas'> = (context, request) => {
  const { components, strict } = request
  const refusal = refusalOf(components)
  if (refusal !== undefined) return { throttleTimeMs: 0, ...errorFields(refusal), entries: null }
  const found = [...context.broker.metadata.current.clientQuotas.values()].filter(
    ({ entity }) =>
      (!strict || entity.length === components.length) &&
      components.every((component) => entity.some((part) => matches(component, part))),
  )
  return {
    throttleTimeMs: 0,
    ...errorFields(undefined),
    entries: found.map(({ entity, limits }) => ({
      entity: inKafkaOrder(
        entity.map(({ type, name }) => ({ entityType: type, entityName: name })),
      ),
      values: [...limits]
        .map(([key, value]) => ({ key, value }))
        .sort((one, other) => KEY_ORDER.indexOf(one.key) - KEY_ORDER.indexOf(other.key)),
    })),
  }
}

function matches({ entityType, matchType, match }: Component, part: QuotaEntityPart): boolean {
  if (part.type !== entityType) return false
  return matchType === SPECIFIED || part.name === match
}

function refusalOf(components: readonly Component[]): KafkaError | undefined {
  const types = new Set<string>()
  for (const { entityType, matchType, match } of components) {
    if (entityType === '') return invalid('an entity type is empty')
    if (types.has(entityType)) return invalid(`${entityType} appears twice in the filter`)
    types.add(entityType)
    if (entityType !== 'user' && entityType !== 'client-id' && entityType !== 'ip') {
      return new KafkaError(ErrorCode.UNSUPPORTED_VERSION, `unknown entity type ${entityType}`)
    }
    if (matchType !== EXACT && matchType !== DEFAULT && matchType !== SPECIFIED) {
      return invalid(`unknown match type ${matchType}`)
    }
    if ((match === null) === (matchType === EXACT)) {
      return invalid('an exact match needs a name, and the other match types take none')
    }
  }
  if (!types.has('ip') || types.size === 1) return undefined
  return invalid('the entity type ip cannot be combined with others')
}

function invalid(why: string): KafkaError {
  return new KafkaError(ErrorCode.INVALID_REQUEST, why)
}
