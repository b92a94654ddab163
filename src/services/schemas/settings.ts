import type { Json, JsonObject } from '../../base/json/json.ts'
import { type Contract, metadataIn, ruleSetIn } from './contract.ts'
import { COMPATIBILITY_LEVELS, type CompatibilityLevel } from './levels.ts'
import { notSupported, RegistryError, RegistryErrorCode, understood } from './registry-error.ts'

export const MODES = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'] as const
export type Mode = (typeof MODES)[number]

/** The settings of a subject or a context, as they are stored and returned. */
export interface Settings {
  readonly compatibilityLevel?: CompatibilityLevel | undefined
  /** Another subject, to which requests for this one go. */
  readonly alias?: string | undefined
  /**
   * Whether schemas that are only written differently count as the same, also if the client does
   * not ask for it.
   */
  readonly normalize?: boolean | undefined
  /** With false, new schemas are parsed as leniently as stored ones. */
  readonly validateNewSchemas?: boolean | undefined
  /** The name of a metadata property. Only schemas with the same value of it are compared. */
  readonly compatibilityGroup?: string | undefined
  readonly defaultMetadata?: Contract['metadata']
  readonly overrideMetadata?: Contract['metadata']
  readonly defaultRuleSet?: Contract['ruleSet']
  readonly overrideRuleSet?: Contract['ruleSet']
  readonly validateFields?: false | undefined
  readonly validateRules?: true | undefined
  readonly compatibilityPolicy?: 'STRICT' | undefined
  readonly aliasForDeks?: '' | undefined
}

export type SettingsInForce = Settings & { readonly compatibilityLevel: CompatibilityLevel }

/** Throws `RegistryError`. */
type Reader<Value> = (value: Json, field: string) => Value

const FIXED_READERS = {
  validateFields: only(false),
  validateRules: only(true),
  compatibilityPolicy: only('STRICT'),
  aliasForDeks: only(''),
}
const READERS: { readonly [Field in keyof Required<Settings>]: Reader<Settings[Field]> } = {
  compatibilityLevel: levelIn,
  alias: textIn,
  normalize: booleanIn,
  validateNewSchemas: booleanIn,
  compatibilityGroup: textIn,
  defaultMetadata: metadataIn,
  overrideMetadata: metadataIn,
  defaultRuleSet: ruleSetIn,
  overrideRuleSet: ruleSetIn,
  ...FIXED_READERS,
}
const READER_OF: ReadonlyMap<string, Reader<unknown>> = new Map(Object.entries(READERS))

/** Null removes a setting, and those that are not mentioned remain. Throws `RegistryError`. */
export function changedSettings(before: Settings, change: JsonObject): Settings {
  const changed = Object.entries(change).map(([field, value]) => {
    if (value === null) return [field, undefined]
    const read = READER_OF.get(field)
    if (read === undefined) throw notSupported(`The config field ${JSON.stringify(field)}`)
    return [field, read(value, field)]
  })
  return { ...before, ...Object.fromEntries(changed) }
}

/** Returns the fields to which a change gives a value that this registry does not obey. */
export function ignoredFieldsIn(change: JsonObject): string[] {
  return Object.entries(FIXED_READERS).flatMap(([field, read]) => {
    const value = change[field] ?? null
    return value !== null && read(value, field) === undefined ? field : []
  })
}

/** Leaves out each field that another registry has stored and this one would not obey. */
export function storedSettings(fields: JsonObject): Settings {
  return Object.entries(fields).reduce<Settings>(
    (settings, [field, value]) =>
      understood(() => changedSettings(settings, { [field]: value })) ?? settings,
    {},
  )
}

/** What is in force for a subject. Its own metadata and rules take the place of inherited ones. */
export function settingsInForce(
  own: Settings | undefined,
  { alias: _, ...inherited }: Settings,
  defaultLevel: CompatibilityLevel,
): SettingsInForce {
  const { compatibilityLevel = defaultLevel } = inherited
  if (own === undefined) return { ...inherited, compatibilityLevel }
  return {
    ...own,
    compatibilityLevel: own.compatibilityLevel ?? compatibilityLevel,
    normalize: own.normalize ?? inherited.normalize,
    validateNewSchemas: own.validateNewSchemas ?? inherited.validateNewSchemas,
    compatibilityGroup: own.compatibilityGroup ?? inherited.compatibilityGroup,
  }
}

function levelIn(value: Json): CompatibilityLevel {
  const level = COMPATIBILITY_LEVELS.find((each) => each === plainText(value)?.toUpperCase())
  if (level !== undefined) return level
  const names = COMPATIBILITY_LEVELS.join(', ').toLowerCase()
  const reason = `Invalid compatibility level. Valid values are ${names}`
  throw new RegistryError(RegistryErrorCode.INVALID_COMPATIBILITY_LEVEL, reason)
}

function textIn(value: Json, field: string): string {
  const text = plainText(value)
  if (text !== undefined) return text
  throw new RegistryError(RegistryErrorCode.INVALID_REQUEST, `${field} must be a string`)
}

function booleanIn(value: Json, field: string): boolean {
  const text = plainText(value)?.toLowerCase()
  if (text === 'true' || text === 'false') return text === 'true'
  throw new RegistryError(RegistryErrorCode.INVALID_REQUEST, `${field} must be true or false`)
}

/** Keeps only the value of a field that describes what this registry always does. */
function only<const Value extends string | boolean>(supported: Value): Reader<Value | undefined> {
  return (value) =>
    plainText(value)?.toUpperCase() === String(supported).toUpperCase() ? supported : undefined
}

function plainText(value: Json): string | undefined {
  return typeof value === 'object' ? undefined : String(value)
}
