import type { Setting } from './config-error.ts'
import { withProvidedValues } from './config-providers.ts'
import type { Variables } from './environment.ts'
import type { ReadText } from './file-text.ts'
import { parseProperties } from './properties.ts'

/** Parses the properties file of a client. `name` is for messages. Throws `PropertiesError`. */
export function clientFileSettings(text: string, name: string): Setting[] {
  return parseProperties(text).map(({ key, value, line }) => ({
    key,
    // Java's clients trim every value, passwords too.
    value: value.trim(),
    source: `${name} line ${line}`,
  }))
}

/** Returns each key's last value, with config providers resolved. Throws `ConfigError`. */
export function clientProperties(
  settings: readonly Setting[],
  variables: Variables,
  readFile: ReadText,
): Map<string, string> {
  const provided = withProvidedValues(settings, variables, readFile)
  return new Map(provided.map(({ key, value }) => [key, value]))
}
