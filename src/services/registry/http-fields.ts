import { metadataIn, ruleSetIn } from './contract.ts'
import { SCHEMA_TYPES } from './formats/format.ts'
import type { JsonObject } from './json.ts'
import type { NewSchema, VersionName, Writing } from './registry.ts'
import { RegistryError, RegistryErrorCode } from './registry-error.ts'
import { oneOf, referencesIn, type Schema, type StoredSchema } from './stored-schemas.ts'

const MAX_VERSIONS = 2 ** 31 - 1

export function versionNamed(name: string): VersionName {
  if (name === 'latest' || name === '-1') return 'latest'
  const number = Number(name)
  if (/^\d+$/.test(name) && number >= 1 && number <= MAX_VERSIONS) return number
  const reason = `The specified version '${name}' is not a valid version id. Allowed values are between [1, 2^31-1] and the string "latest"`
  throw new RegistryError(RegistryErrorCode.INVALID_VERSION, reason)
}

export function schemaIn(body: JsonObject): Schema {
  const { schema = '' } = body
  const schemaType = oneOf(SCHEMA_TYPES, body['schemaType'] ?? 'AVRO')
  const references = referencesIn(body['references'])
  if (typeof schema !== 'string') {
    throw new RegistryError(RegistryErrorCode.INVALID_SCHEMA, 'The schema is not a text')
  }
  if (schemaType === undefined) {
    const reason = `Invalid schema type ${JSON.stringify(body['schemaType'])}`
    throw new RegistryError(RegistryErrorCode.INVALID_SCHEMA, reason)
  }
  if (references === undefined) {
    throw new RegistryError(RegistryErrorCode.INVALID_REQUEST, 'Invalid references')
  }
  const contract = {
    metadata: metadataIn(body['metadata']),
    ruleSet: ruleSetIn(body['ruleSet']),
  }
  return { schema, schemaType, references, ...contract }
}

export function writingIn(query: URLSearchParams): Writing {
  return { normalize: isSet(query, 'normalize') }
}

export function newSchemaIn(body: JsonObject): NewSchema {
  return {
    ...schemaIn(body),
    id: positiveIn(body, 'id'),
    version: positiveIn(body, 'version'),
  }
}

/** Clients also send 0, -1 or null for what they leave to the registry. */
function positiveIn(body: JsonObject, field: string): number | undefined {
  const value = body[field]
  const isGiven = typeof value === 'number' && Number.isInteger(value) && value > 0
  return isGiven && value <= MAX_VERSIONS ? value : undefined
}

/** The prefix of subjects in all contexts begins with `:*:`. There is only one context. */
export function prefixIn(query: URLSearchParams): string {
  return (query.get('subjectPrefix') ?? '').replace(/^:[*.]:/, '')
}

export function isSet(query: URLSearchParams, name: string): boolean {
  return query.get(name)?.toLowerCase() === 'true'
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
