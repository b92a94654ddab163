import { shownValue } from '../../../base/secrets.ts'
import type { Config, ConfigKey } from '../plugins/definition.ts'
import { validate } from './validate.ts'

/**
 * Returns a connector's config with `[hidden]` in place of its secrets. A key that its class does
 * not know may be a misspelled password. `declared` has the keys of a class of another worker.
 */
export function shownConfig(
  config: Config,
  defaults: Config = {},
  declared: readonly Pick<ConfigKey, 'name' | 'type'>[] = [],
): Config {
  const { definition, keys } = validate(config, { defaults })
  const all = [...keys, ...declared]
  const known = new Set(all.map(({ name }) => name))
  const passwords = new Set(all.flatMap(({ name, type }) => (type === 'PASSWORD' ? name : [])))
  const shown = Object.entries(config).map(([key, value]) => {
    const isPassword = passwords.has(key) || (definition !== undefined && !known.has(key))
    return [key, shownValue(key, value, isPassword)]
  })
  return Object.fromEntries(shown)
}
