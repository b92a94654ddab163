import { type Contract, metadataIn, ruleSetIn } from './contract.ts'
import type { Json, JsonObject } from './json.ts'
import { COMPATIBILITY_LEVELS, type CompatibilityLevel } from './levels.ts'
import { RegistryError, RegistryErrorCode } from './registry-error.ts'

/** The settings of a subject, or those for all others, as they are stored and returned. */
export interface Settings {
  readonly compatibilityLevel?: CompatibilityLevel | undefined
  /**
   * Whether schemas that are only written differently count as the same, also if the client does
   * not ask for it.
   */
  readonly normalize?: boolean | undefined
  /** A property of schemas. Only those with the same value of it are compared. */
  readonly compatibilityGroup?: string | undefined
  readonly defaultMetadata?: Contract['metadata']
  readonly overrideMetadata?: Contract['metadata']
  readonly defaultRuleSet?: Contract['ruleSet']
  readonly overrideRuleSet?: Contract['ruleSet']
}

/** Null removes a setting, and those that are not mentioned remain. Throws `RegistryError`. */
export function changedSettings(before: Settings, change: JsonObject): Settings {
  const value = <Value>(
    key: keyof Settings,
    read: (json: Json) => Value,
    old: Value | undefined,
  ) => (change[key] === undefined ? old : change[key] === null ? undefined : read(change[key]))
  return {
    compatibilityLevel: value('compatibilityLevel', levelIn, before.compatibilityLevel),
    normalize: value('normalize', (json) => String(json) === 'true', before.normalize),
    compatibilityGroup: value('compatibilityGroup', String, before.compatibilityGroup),
    defaultMetadata: value('defaultMetadata', metadataIn, before.defaultMetadata),
    overrideMetadata: value('overrideMetadata', metadataIn, before.overrideMetadata),
    defaultRuleSet: value('defaultRuleSet', ruleSetIn, before.defaultRuleSet),
    overrideRuleSet: value('overrideRuleSet', ruleSetIn, before.overrideRuleSet),
  }
}

/**
 * What is in force for a subject. Its own metadata and rules take the place of those for all
 * subjects.
 */
export function settingsInForce(
  own: Settings | undefined,
  ofAll: Settings | undefined = {},
  defaultLevel: CompatibilityLevel,
) {
  const { compatibilityLevel = defaultLevel, normalize, compatibilityGroup } = ofAll
  if (own === undefined) return { ...ofAll, compatibilityLevel }
  return {
    ...own,
    compatibilityLevel: own.compatibilityLevel ?? compatibilityLevel,
    normalize: own.normalize ?? normalize,
    compatibilityGroup: own.compatibilityGroup ?? compatibilityGroup,
  }
}

function levelIn(value: Json): CompatibilityLevel {
  const level = COMPATIBILITY_LEVELS.find((each) => each === String(value).toUpperCase())
  if (level !== undefined) return level
  const names = COMPATIBILITY_LEVELS.join(', ').toLowerCase()
  const reason = `Invalid compatibility level. Valid values are ${names}`
  throw new RegistryError(RegistryErrorCode.INVALID_COMPATIBILITY_LEVEL, reason)
}
