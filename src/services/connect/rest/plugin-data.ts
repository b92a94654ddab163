/** Converts the keys of plugins and the results of validation to the REST API's answers. */
import { shownValue } from '../../../base/secrets.ts'
import type { Config, ConfigKey, PluginDefinition } from '../plugins/definition.ts'
import { COMMON_KEYS } from '../validation/common-keys.ts'
import { OF_DEFAULT_GROUP } from '../validation/topic-groups.ts'
import type { Validation } from '../validation/validate.ts'
import type { KeyData, ValidationData } from './data.ts'

export function keysData({ type, keys }: PluginDefinition): KeyData[] {
  if (type !== 'source' && type !== 'sink') return keys.map((key) => keyData(key, null, -1))
  const common = [...COMMON_KEYS[type].keys, ...(type === 'source' ? OF_DEFAULT_GROUP : [])]
  const all = new Map([...common, ...keys].map((key) => [key.name, key]))
  return grouped([...all.values()])
}

export function validationData(
  className: string,
  config: Config,
  { keys, problems }: Pick<Validation, 'keys' | 'problems'>,
): ValidationData {
  const problemsOf = Map.groupBy(problems, ({ key }) => key)
  const known = new Map(keys.map((key) => [key.name, key]))
  // Unknown keys are listed to carry their errors, as passwords, since they may be one.
  for (const name of problemsOf.keys()) {
    if (known.has(name)) continue
    known.set(name, { name, type: 'PASSWORD', defaultValue: null, documentation: 'Not supported.' })
  }
  const configs = grouped([...known.values()]).map((definition) => {
    const { name, type, default_value: defaultValue } = definition
    const given = Object.hasOwn(config, name) ? config[name] : undefined
    const value = {
      name,
      value: given === undefined ? defaultValue : shownValue(name, given, type === 'PASSWORD'),
      recommended_values: known.get(name)?.values ?? [],
      errors: (problemsOf.get(name) ?? []).map(({ message }) => message),
      visible: true,
    }
    return { definition, value }
  })
  return {
    name: className,
    error_count: problems.length,
    groups: [...new Set(configs.flatMap(({ definition }) => definition.group ?? []))],
    configs,
  }
}

function grouped(keys: readonly ConfigKey[]): KeyData[] {
  return [...Map.groupBy(keys, groupOf)].flatMap(([group, members]) =>
    members.map((key, at) => keyData(key, group, at + 1)),
  )
}

function groupOf({ name }: ConfigKey): string {
  if (name.startsWith('errors.')) return 'Error Handling'
  if (/^transforms(\.|$)/.test(name)) return 'Transforms'
  if (/^predicates(\.|$)/.test(name)) return 'Predicates'
  if (name.startsWith('topic.creation.')) return 'Topic Creation'
  const isCommon = Object.values(COMMON_KEYS).some(({ keys }) =>
    keys.some((it) => it.name === name),
  )
  return isCommon || /^(key|value)\.converter\./.test(name) ? 'Common' : 'Connector'
}

function keyData(key: ConfigKey, group: string | null, order: number): KeyData {
  const { name, type, defaultValue, documentation, values } = key
  const required = defaultValue === undefined
  return {
    name,
    type,
    required,
    default_value: defaultValue ?? null,
    importance: required ? 'HIGH' : 'MEDIUM',
    documentation: values ? `${documentation} One of: ${values.join(', ')}.` : documentation,
    group,
    order_in_group: order,
    width: 'NONE',
    display_name: name,
    dependents: [],
  }
}
