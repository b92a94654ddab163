import type { ConfigKey } from './definition.ts'

/** For a table of keys with one on each line. */
export const key = (
  name: string,
  type: ConfigKey['type'],
  defaultValue: string | null,
  documentation: string,
  more: Partial<ConfigKey> = {},
): ConfigKey => ({ name, type, defaultValue, documentation, ...more })

/** The same for a string, unless `more` has another type. */
export const textKey = (
  name: string,
  defaultValue: string | null,
  documentation: string,
  more: Partial<ConfigKey> = {},
): ConfigKey => ({ name, type: 'STRING', defaultValue, documentation, ...more })
