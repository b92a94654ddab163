import { isObject, type Json, type JsonObject } from '../../base/json/json.ts'
import { RegistryError, RegistryErrorCode } from './registry-error.ts'

/**
 * What a schema promises beyond its types. Clients enforce it; the registry checks, merges and
 * stores it.
 */
export interface Contract {
  /** Tags of fields, properties of the schema, and which of these are secret. */
  readonly metadata?: JsonObject | undefined
  /** Conditions, conversions and encryption, which clients apply to records. */
  readonly ruleSet?: JsonObject | undefined
}

/** The lists of a rule set, and the modes that their rules may have. */
const PHASES = {
  migrationRules: ['UPGRADE', 'DOWNGRADE', 'UPDOWN'],
  domainRules: ['WRITE', 'READ', 'WRITEREAD'],
  encodingRules: ['WRITE', 'READ', 'WRITEREAD'],
} as const
const PHASE_NAMES = Object.keys(PHASES) as readonly (keyof typeof PHASES)[]
const RULE_NAME = /^[\p{L}_][\p{L}\p{Nd}_-]{0,255}$/u
/** The fields of a contract whose values are maps with user-chosen keys. */
const OWN_KEYS = ['tags', 'properties', 'params']
/** The property with the version number. Once a schema has it, each later version gets its own. */
const VERSION = 'confluent:version'

/**
 * Returns metadata with everything in order, so that equal ones have the same JSON. Throws
 * `RegistryError`.
 */
export function metadataIn(value: Json | undefined): JsonObject | undefined {
  if (value === undefined || value === null) return undefined
  const { tags, properties, sensitive } = objectIn(value)
  const ofFields = Object.entries(objectIn(tags)).map(([field, names]) => [field, textsIn(names)])
  return filled({
    tags: ordered(Object.fromEntries(ofFields)),
    properties: ordered(objectIn(properties)),
    sensitive: textsIn(sensitive),
  })
}

/** Returns a rule set in canonical form. Throws `RegistryError` if no client could apply a rule. */
export function ruleSetIn(value: Json | undefined): JsonObject | undefined {
  if (value === undefined || value === null) return undefined
  const given = objectIn(value)
  const lists = PHASE_NAMES.map((phase) => {
    const rules = listIn(given[phase]).map((each) => ruleIn(objectIn(each), PHASES[phase]))
    return [phase, rules] as const
  })
  const seen = new Set<Json | undefined>()
  for (const { name } of lists.flatMap(([, rules]) => rules)) {
    if (seen.has(name)) throw invalidRule(`Found rule with duplicate name '${name}'`)
    seen.add(name)
  }
  return filled({ ...Object.fromEntries(lists), enableAt: given['enableAt'] ?? '' })
}

function ruleIn(given: JsonObject, modes: readonly string[]): JsonObject {
  const { name, type, doc, expr, onSuccess, onFailure, disabled } = given
  const kind = given['kind'] ?? 'TRANSFORM'
  const mode = given['mode'] ?? 'WRITEREAD'
  if (typeof name !== 'string' || !RULE_NAME.test(name)) {
    throw invalidRule(`Illegal rule name ${JSON.stringify(name)}`)
  }
  if (typeof type !== 'string') throw invalidRule(`Missing rule type of '${name}'`)
  if (typeof mode !== 'string' || !modes.includes(mode)) {
    throw invalidRule(`The mode of '${name}' can only be ${modes.join(', ')}`)
  }
  const more = { tags: textsIn(given['tags']), params: ordered(objectIn(given['params'])) }
  const fields = { name, doc, kind, mode, type, ...more, expr, onSuccess, onFailure }
  return { ...filled(fields), disabled: disabled === true }
}

/** Later metadata and rules replace earlier ones of the same name. */
export function mergedContracts(earlier: Contract, later: Contract): Contract {
  return {
    metadata: merged(earlier.metadata, later.metadata, (one, other) =>
      metadataIn({
        tags: { ...objectIn(one['tags']), ...objectIn(other['tags']) },
        properties: { ...objectIn(one['properties']), ...objectIn(other['properties']) },
        sensitive: [...listIn(one['sensitive']), ...listIn(other['sensitive'])],
      }),
    ),
    ruleSet: merged(earlier.ruleSet, later.ruleSet, (one, other) => {
      const lists = PHASE_NAMES.map((phase) => {
        const added = listIn(other[phase])
        const names = new Set(added.map((rule) => objectIn(rule)['name']))
        const kept = listIn(one[phase]).filter((rule) => !names.has(objectIn(rule)['name']))
        return [phase, [...kept, ...added]]
      })
      return ruleSetIn({ ...one, ...other, ...Object.fromEntries(lists) })
    }),
  }
}

function merged(
  earlier: JsonObject | undefined,
  later: JsonObject | undefined,
  merge: (earlier: JsonObject, later: JsonObject) => JsonObject | undefined,
): JsonObject | undefined {
  return earlier === undefined || later === undefined ? (later ?? earlier) : merge(earlier, later)
}

export function propertyOf({ metadata }: Contract, name: string): Json | undefined {
  const properties = objectIn(metadata?.['properties'])
  return Object.hasOwn(properties, name) ? properties[name] : undefined
}

export function hasRuleOfType({ ruleSet }: Contract, type: string): boolean {
  return PHASE_NAMES.some((phase) =>
    listIn(ruleSet?.[phase]).some((rule) => objectIn(rule)['type'] === type),
  )
}

/** Sets the version number in a contract that has one. */
export function setVersionNumber(contract: Contract, version: number): Contract {
  if (propertyOf(contract, VERSION) === undefined) return contract
  return mergedContracts(contract, { metadata: { properties: { [VERSION]: String(version) } } })
}

/**
 * Compares two contracts. `confluent:version` counts only if both have it, because clients look up
 * schemas without the version number that the registry has added.
 */
export function isSameContract(left: Contract, right: Contract): boolean {
  const [one, other] = [propertyOf(left, VERSION), propertyOf(right, VERSION)]
  const isSameNumber = one === undefined || other === undefined || one === other
  return isSameNumber && unnumberedText(left) === unnumberedText(right)
}

/** Returns a text that is equal for contracts that differ only in `confluent:version`. */
export function unnumberedText({ metadata = {}, ruleSet = {} }: Contract): string {
  const { [VERSION]: _, ...properties } = objectIn(metadata['properties'])
  return JSON.stringify([filled({ ...metadata, properties }), ruleSet])
}

/** The texts that identify a contract, in the order in which Confluent's registry hashes them. */
export function* hashedTexts({ metadata, ruleSet }: Contract): Generator<string> {
  for (const part of [metadata, ruleSet]) {
    if (part === undefined) continue
    yield '\u0001'
    yield* textsOf(part, false)
  }
}

function* textsOf(json: Json, hasOwnKeys: boolean): Generator<string> {
  if (typeof json === 'string') yield json
  if (json === true) yield '\u0001'
  if (typeof json !== 'object' || json === null) return
  for (const [key, value] of Object.entries(json)) {
    if (hasOwnKeys) yield key
    yield* textsOf(value, OWN_KEYS.includes(key) && isObject(value))
  }
}

function objectIn(value: Json | undefined): JsonObject {
  if (value === undefined || value === null) return {}
  if (isObject(value)) return value
  throw invalid(value, 'an object')
}

function listIn(value: Json | undefined): readonly Json[] {
  if (value === undefined || value === null) return []
  if (Array.isArray(value)) return value
  throw invalid(value, 'a list')
}

/** Returns the texts of a list in order, and each once. */
function textsIn(value: Json | undefined): readonly string[] {
  const texts = listIn(value).map((each) => {
    if (typeof each === 'object' && each !== null) throw invalid(each, 'a string')
    return String(each)
  })
  return [...new Set(texts)].sort()
}

function ordered(map: JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(map).sort(([left], [right]) => (left < right ? -1 : 1)))
}

/** Returns the fields that are not empty. */
function filled(fields: { readonly [key: string]: Json | undefined }): JsonObject {
  const entries = Object.entries(fields).flatMap(([key, value]) => {
    const isEmpty = value === undefined || value === null || value === ''
    return isEmpty || (typeof value === 'object' && Object.keys(value).length === 0)
      ? []
      : [[key, value] as const]
  })
  return Object.fromEntries(entries)
}

function invalid(value: Json, expected: string): RegistryError {
  const given = JSON.stringify(value).slice(0, 200)
  const reason = `Invalid metadata or rules: ${given} is not ${expected}`
  return new RegistryError(RegistryErrorCode.INVALID_REQUEST, reason)
}

function invalidRule(reason: string): RegistryError {
  return new RegistryError(RegistryErrorCode.INVALID_RULES, reason)
}
