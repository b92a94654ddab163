import type { JsonObject } from '../../base/json/json.ts'
import { metadataIn, ruleSetIn } from '../schemas/contract.ts'
import { SCHEMA_TYPES } from '../schemas/formats/format.ts'
import { notSupported, RegistryError, RegistryErrorCode } from '../schemas/registry-error.ts'
import { MAX_NUMBER, type Schema, type StoredSchema, type VersionName } from '../schemas/schema.ts'
import { oneOf, referencesIn } from '../schemas/schema-records.ts'
import type { NewSchema } from './registration.ts'

/** These fields edit the tags inside a schema. */
const UNSUPPORTED_FIELDS = ['schemaTagsToAdd', 'schemaTagsToRemove', 'propagateSchemaTags']
/** These parameters search by tags inside a schema, and by associations with other resources. */
const UNSUPPORTED_PARAMETERS = ['findTags', 'resourceType', 'associationType', 'lifecycle']

export function versionNamed(name: string): VersionName {
  if (name === 'latest' || name === '-1') return 'latest'
  const number = Number(name)
  if (/^\d+$/.test(name) && number >= 1 && number <= MAX_NUMBER) return number
  const reason = `The specified version '${name}' is not a valid version id. Allowed values are between [1, 2^31-1] and the string "latest"`
  throw new RegistryError(RegistryErrorCode.INVALID_VERSION, reason)
}

export function schemaIn(body: JsonObject): Schema {
  const schema = body['schema'] ?? ''
  const schemaType = oneOf(SCHEMA_TYPES, body['schemaType'] ?? 'AVRO')
  const references = referencesIn(body['references'])
  if (typeof schema !== 'string') {
    const reason = 'The field "schema" is not a string; a schema in JSON must be quoted as one'
    throw new RegistryError(RegistryErrorCode.INVALID_SCHEMA, reason)
  }
  if (schemaType === undefined) {
    const reason = `Invalid schema type ${JSON.stringify(body['schemaType'])}. Valid values are ${SCHEMA_TYPES.join(', ')}`
    throw new RegistryError(RegistryErrorCode.INVALID_SCHEMA, reason)
  }
  if (references === undefined) {
    const reason = 'Invalid references: each needs "name", "subject" and a number as "version"'
    throw new RegistryError(RegistryErrorCode.INVALID_REQUEST, reason)
  }
  for (const field of UNSUPPORTED_FIELDS) {
    const value = body[field]
    if (Array.isArray(value) ? value.length > 0 : value) throw notSupported(`The field ${field}`)
  }
  const contract = {
    metadata: metadataIn(body['metadata']),
    ruleSet: ruleSetIn(body['ruleSet']),
  }
  return { schema, schemaType, references, ...contract }
}

export function newSchemaIn(body: JsonObject): NewSchema {
  return {
    ...schemaIn(body),
    id: positiveIn(body, 'id'),
    version: positiveIn(body, 'version'),
  }
}

/** Returns undefined for 0, -1 and null, which clients send to let the registry choose. */
function positiveIn(body: JsonObject, field: string): number | undefined {
  const value = body[field] ?? 0
  const number = typeof value === 'string' ? Number(value) : value
  if (typeof number === 'number' && Number.isInteger(number) && number <= MAX_NUMBER) {
    return number > 0 ? number : undefined
  }
  const reason = `The field "${field}" must be a whole number up to ${MAX_NUMBER}`
  throw new RegistryError(RegistryErrorCode.INVALID_REQUEST, reason)
}

export function mustBeSupported(query: URLSearchParams): void {
  const name = UNSUPPORTED_PARAMETERS.find((each) => query.get(each))
  if (name !== undefined) throw notSupported(`The query parameter ${name}`)
}

export function isSet(query: URLSearchParams, name: string): boolean {
  return query.get(name)?.toLowerCase() === 'true'
}

/** Returns the part of a list that `offset` and `limit` select. A negative limit means all. */
export function pageOf<Item>(list: readonly Item[], query: URLSearchParams): readonly Item[] {
  const offset = integerIn(query, 'offset', /^\d+$/) ?? 0
  const limit = integerIn(query, 'limit', /^-?\d+$/) ?? -1
  return limit < 0 ? list.slice(offset) : list.slice(offset, offset + limit)
}

function integerIn(query: URLSearchParams, name: string, valid: RegExp): number | undefined {
  const text = query.get(name)
  if (!text) return undefined
  if (valid.test(text)) return Number(text)
  const reason = `The query parameter ${name} is not a number of items: ${JSON.stringify(text)}`
  throw new RegistryError(RegistryErrorCode.BAD_REQUEST, reason)
}

export function textFields({ schema, schemaType, references, metadata, ruleSet }: Schema) {
  return {
    ...(schemaType === 'AVRO' ? {} : { schemaType }),
    schema,
    ...(references.length === 0 ? {} : { references }),
    metadata,
    ruleSet,
  }
}

export function versionFields(stored: StoredSchema) {
  const { subject, version: number, id, guid, deleted } = stored
  return {
    subject,
    version: number,
    id,
    guid,
    ...textFields(stored),
    ...(deleted ? { deleted } : {}),
  }
}
