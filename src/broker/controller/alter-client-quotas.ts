import { ErrorCode, KafkaError, type MetadataRecord, type QuotaEntityPart } from '#protocol'
import { canonicalAddress } from '../../base/ip-address.ts'
import { quotaKey } from '../metadata/image.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import { type Decision, type Outcome, outcomeOf, repeatedIn } from './decision.ts'
import { MAX_CHANGES_PER_REQUEST, requireFewChanges } from './limits.ts'

export interface QuotaAlteration {
  readonly entity: readonly QuotaEntityPart[]
  /** The quotas to change. A null value removes a quota. */
  readonly changes: readonly { readonly key: string; readonly value: number | null }[]
}

export interface QuotaRules {
  /** Maximum number of entities with quotas. Kafka has no limit. */
  readonly maxQuotas: number
  readonly validateOnly: boolean
}

const MAX_NAME_LENGTH = 4_096
const INT_MAX = 2 ** 31 - 1
const LONG_MAX = 2 ** 63
/** Limits on whole numbers may be off by a rounding error, as in Kafka. */
const ROUNDING = 1e-6

/** The maximum of each quota key for users and clients, and whether it is a whole number. */
const CLIENT_LIMITS = new Map([
  ['producer_byte_rate', { max: LONG_MAX, isWhole: true }],
  ['consumer_byte_rate', { max: LONG_MAX, isWhole: true }],
  ['request_percentage', { max: Infinity, isWhole: false }],
  ['controller_mutation_rate', { max: Infinity, isWhole: false }],
])
const ADDRESS_LIMITS = new Map([['connection_creation_rate', { max: INT_MAX, isWhole: true }]])

/** Alters quotas. Returns one outcome per alteration, which succeeds or fails as a whole. */
export function decideAlterClientQuotas(
  image: MetadataImage,
  alterations: readonly QuotaAlteration[],
  { maxQuotas, validateOnly }: QuotaRules,
): Decision<readonly Outcome<undefined>[]> {
  requireFewChanges(alterations.length, 'quotas')
  const records: MetadataRecord[] = []
  const keys = new Set(image.clientQuotas.keys())
  const names = alterations.map(({ entity }) => quotaKey(entity))
  const repeated = repeatedIn(names)
  const response = alterations.map(({ entity, changes }, index) =>
    outcomeOf(() => {
      const limits = limitsOf(entity)
      const name = names[index]!
      if (repeated.has(name)) throw invalid('the entity appears twice in the request')
      for (const { key, value } of changes) refuseLimit(limits, key, value)
      const [twice] = repeatedIn(changes.map(({ key }) => key))
      if (twice !== undefined) throw invalid(`${twice} appears twice for the entity`)
      if (records.length + changes.length > MAX_CHANGES_PER_REQUEST) {
        const reason = `one request changes at most ${MAX_CHANGES_PER_REQUEST} quotas`
        throw new KafkaError(ErrorCode.POLICY_VIOLATION, reason)
      }
      const before = image.clientQuotas.get(name)?.limits
      const changed = changes.filter(({ key, value }) => (before?.get(key) ?? null) !== value)
      if (changed.some(({ value }) => value !== null)) keys.add(name)
      if (keys.size > Math.max(maxQuotas, image.clientQuotas.size)) {
        keys.delete(name)
        const reason = `there are quotas for at most ${maxQuotas} users, clients and addresses`
        throw new KafkaError(ErrorCode.POLICY_VIOLATION, reason)
      }
      for (const { key, value } of changed) {
        records.push({ type: 'ClientQuotaRecord', entity, key, value })
      }
      return undefined
    }),
  )
  return { records: validateOnly ? [] : records, response }
}

export function limitsOf(entity: readonly QuotaEntityPart[]): typeof CLIENT_LIMITS {
  if (entity.length === 0) throw invalid('the entity is empty')
  const types = new Set<string>()
  for (const { type, name } of entity) {
    if (types.has(type)) throw invalid(`the entity contains ${type} twice`)
    types.add(type)
    if (type !== 'user' && type !== 'client-id' && type !== 'ip') {
      throw invalid(`unknown entity type ${type}`)
    }
    if (name === '') throw invalid(`the ${type} is empty`)
    if (name !== null && name.length > MAX_NAME_LENGTH) throw invalid(`the ${type} is too long`)
    if (type === 'ip' && name !== null && canonicalAddress(name) === undefined) {
      throw invalid(`${name} is not an IP address`)
    }
  }
  if (!types.has('ip')) return CLIENT_LIMITS
  if (types.size > 1) throw invalid('the entity type ip cannot be combined with others')
  return ADDRESS_LIMITS
}

export function refuseLimit(limits: typeof CLIENT_LIMITS, key: string, value: number | null): void {
  const limit = limits.get(key)
  if (limit === undefined) throw invalid(`${key} is not a quota for this entity type`)
  if (value === null) return
  if (!(value > 0)) throw invalid(`${key} must be above 0`)
  if (value > limit.max) throw invalid(`${key} is too large`)
  if (limit.isWhole && value % 1 > ROUNDING) throw invalid(`${key} must be a whole number`)
}

function invalid(why: string): KafkaError {
  return new KafkaError(ErrorCode.INVALID_REQUEST, why)
}
