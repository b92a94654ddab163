import type { ConfigKey } from './definition.ts'

/** Builds a `ConfigKey` from arguments, so that a table of keys needs one line for each. */
export const key = (
  name: string,
  type: ConfigKey['type'],
  defaultValue: string | null,
  documentation: string,
  more: Partial<ConfigKey> = {},
): ConfigKey => ({ name, type, defaultValue, documentation, ...more })

/** Builds a key of the type STRING, unless `more` has another type. */
export const textKey = (
  name: string,
  defaultValue: string | null,
  documentation: string,
  more: Partial<ConfigKey> = {},
): ConfigKey => key(name, 'STRING', defaultValue, documentation, more)

/** A key that takes one of `values`. The first of them is the default. */
export const choice = (name: string, values: readonly string[], documentation: string): ConfigKey =>
  key(name, 'STRING', values[0] ?? null, documentation, { values })

export const flag = (name: string, defaultValue: boolean, documentation: string): ConfigKey =>
  key(name, 'BOOLEAN', String(defaultValue), documentation)

/** A key that has no default, and may be left out. */
export const optional = (name: string, type: ConfigKey['type'], documentation: string): ConfigKey =>
  key(name, type, null, documentation)

/** A key that must be given. It is a string, unless `more` has another type. */
export const required = (
  name: string,
  documentation: string,
  more: Partial<ConfigKey> = {},
): ConfigKey => ({ name, type: 'STRING', documentation, ...more })
