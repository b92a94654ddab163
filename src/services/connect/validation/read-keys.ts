import { didYouMean } from '../../../base/nearest.ts'
import type { PatternBudget } from '../../../base/pattern-size.ts'
import { withoutPasswords } from '../../../base/secrets.ts'
import type {
  Config,
  ConfigKey,
  PluginDefinition,
  Problem,
  Unsupported,
} from '../plugins/definition.ts'
import { simpleName } from '../plugins/names.ts'
import { hasPlaceholder, matchesWildcard, readValue, shortenText } from '../plugins/values.ts'
import type { KeySet } from './common-keys.ts'

/** The keys of one plugin in the config of a connector. */
export interface Section {
  /** The prefix of the plugin's keys, such as `transforms.unwrap.`. */
  readonly prefix: string
  /** The keys that the user has set, without the prefix. */
  readonly given: ReadonlyMap<string, string>
  /** The definition is undefined for an unknown class, and then no key is refused. */
  readonly definition: PluginDefinition | undefined
  readonly common: KeySet
  readonly isSink: boolean
  /** True if placeholders such as `${env:…}` have been replaced with their values. */
  readonly isResolved: boolean
  readonly budget: PatternBudget | undefined
}

export interface ParsedKeys {
  /** The values of the common keys and of the plugin's own, with defaults. */
  readonly config: Config
  /** The names in `keys` and `problems` have the prefix. */
  readonly keys: readonly ConfigKey[]
  readonly problems: readonly Problem[]
  readonly warnings: readonly string[]
}

/** Hints are limited because each compares a key with all known ones, on the event loop. */
const MAX_HINTS = 20
const OWN_RETRIES =
  'in an outage, a task has timeouts of its own, and starts again without limit (docs/reference/limits.md)'

export function readKeys(section: Section): ParsedKeys {
  const { prefix, given, definition, common, isResolved, budget } = section
  const keys = new Map([...common.keys, ...(definition?.keys ?? [])].map((key) => [key.name, key]))
  // A key such as `column.mask.*` stands for all given keys that begin like it.
  for (const key of [...keys.values()].filter(({ name }) => name.endsWith('*'))) {
    keys.delete(key.name)
    for (const name of given.keys()) {
      if (matchesWildcard(key.name, name)) keys.set(name, { ...key, name })
    }
  }
  const values = new Map<string, string>()
  const problems: Problem[] = []
  const pending = new Set<string>()
  let isCheckable = true
  for (const [name, key] of keys) {
    const text = key.keepsBlanks ? given.get(name) : given.get(name)?.trim()
    const full = prefix + name
    if (
      text === undefined ||
      (text === '' && !key.mayBeEmpty && typeof key.defaultValue !== 'string')
    ) {
      if (typeof key.defaultValue === 'string') values.set(name, key.defaultValue)
      if (key.defaultValue !== undefined) continue
      const message = `Missing required configuration "${full}" which has no default value.`
      problems.push({ key: full, message })
    } else if (!isResolved && hasPlaceholder(text)) {
      values.set(name, text)
      pending.add(name)
      isCheckable &&= /^(STRING|PASSWORD|LIST)$/.test(key.type) && key.values === undefined
    } else {
      const value = readValue(key, text)
      if (typeof value === 'string') values.set(name, value)
      else problems.push(invalid(full, text, `Expected ${value.expected}`))
      const refusal = key.isPattern ? budget?.refusalOf(text) : undefined
      if (refusal !== undefined) problems.push(invalid(full, text, `Too large: ${refusal}`))
    }
  }
  const config = Object.fromEntries(values)
  if (problems.length === 0 && isCheckable) {
    for (const { key, message } of definition?.check?.(config) ?? []) {
      if (!pending.has(key)) problems.push({ key: prefix + key, message })
    }
  }
  for (const [name, text] of given) {
    if (keys.has(name)) continue
    const candidates = problems.length < MAX_HINTS ? [...keys.keys()] : []
    const message = refusalOf(section, name, text.trim(), candidates)
    if (message !== undefined) problems.push({ key: prefix + name, message })
  }
  const named = [...keys.values()].map((key) => ({ ...key, name: prefix + key.name }))
  const warnings = [common, definition]
    .flatMap((each) => each?.withoutEffect?.(config, section) ?? [])
    .flatMap(([names, condition, cause]) =>
      names
        .filter(
          (name) => condition && config[name] && config[name] !== keys.get(name)?.defaultValue,
        )
        .map((name) => `${prefix}${name} has no effect ${cause}`),
    )
  const ofOutages = [common, definition].flatMap((each) => each?.ofOutages ?? [])
  for (const name of given.keys()) {
    if (ofOutages.some((pattern) => matchesWildcard(pattern, name)))
      warnings.push(`${shortenText(prefix + name)} has no effect: ${OWN_RETRIES}`)
  }
  if (isResolved && problems.length === 0) warnings.push(...(definition?.warnings?.(config) ?? []))
  return { config, keys: named, problems, warnings }
}

/** Returns the problem of an invalid value, worded as in Kafka. */
export function invalid(key: string, value: string, reason: string): Problem {
  const shown = shortenText(withoutPasswords(value))
  return { key, message: `Invalid value ${shown} for configuration ${key}: ${reason}` }
}

/** Returns why an unlisted key is refused. It never quotes the value, a possible password. */
function refusalOf(
  { prefix, definition, common }: Section,
  name: string,
  text: string,
  candidates: readonly string[],
): string | undefined {
  // JSON has no comments, so people write them as keys.
  if (definition === undefined || name.startsWith('_comment')) return undefined
  const full = shortenText(prefix + name)
  for (const { ignored = [], ofOutages = [], unsupported = {} } of [definition, common]) {
    if ([...ignored, ...ofOutages].some((pattern) => matchesWildcard(pattern, name)))
      return undefined
    const rule = ruleFor(name, unsupported)
    if (rule === undefined) continue
    const { only, advice } = rule
    if (only?.toLowerCase() === text.toLowerCase()) return undefined
    const how = only ? `is supported only with the value ${only}` : 'is not supported'
    return `${full} ${how}${advice === undefined ? '' : `: ${advice}`}`
  }
  const hint = didYouMean(name, candidates).replace('mean ', () => `mean ${prefix}`)
  return `${full} is not supported by ${simpleName(definition.className)}${hint}`
}

function ruleFor(name: string, rules: Readonly<Record<string, Unsupported>>) {
  if (Object.hasOwn(rules, name)) return rules[name]
  return Object.entries(rules).find(([pattern]) => matchesWildcard(pattern, name))?.[1]
}
