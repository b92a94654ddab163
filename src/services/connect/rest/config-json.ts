/** Reads a connector's config from the JSON of a request or a file. */
import { type ExactJson, isExactObject, JsonNumber } from '../../../base/json/exact-json.ts'
import type { Config } from '../plugins/definition.ts'
import { shortenText } from '../plugins/values.ts'

/** Thrown for JSON that is not a config. The message quotes no value, as it may be secret. */
export class ConfigShapeError extends Error {
  override readonly name = 'ConfigShapeError'
}

const MAX_KEYS = 1_000

/** Reads changes to a config, where null removes a key. Numbers and booleans become text. */
export function patchIn(json: ExactJson | undefined): Record<string, string | null> {
  if (!isExactObject(json)) {
    throw new ConfigShapeError('a config is a JSON object, such as {"connector.class": "…"}')
  }
  const entries = Object.entries(json)
  if (entries.length > MAX_KEYS) throw new ConfigShapeError(`a config has at most ${MAX_KEYS} keys`)
  return Object.fromEntries(entries.map(([key, value]) => [key, textOf(key, value)]))
}

export function configIn(json: ExactJson | undefined): Config {
  const entries = Object.entries(patchIn(json)).map(([key, value]) => {
    if (value !== null) return [key, value] as const
    throw new ConfigShapeError(
      `Null value can not be supplied as the configuration value: leave ${shortenText(key)} out`,
    )
  })
  return Object.fromEntries(entries)
}

function textOf(key: string, value: ExactJson): string | null {
  if (value === null || typeof value === 'string') return value
  if (typeof value === 'boolean') return String(value)
  if (value instanceof JsonNumber) return value.text
  if (key === 'config') {
    throw new ConfigShapeError(
      'expected the config itself, without {"name": …, "config": …} around it',
    )
  }
  throw new ConfigShapeError(
    `the value of ${shortenText(key)} must be a string; separate the items of a list with commas`,
  )
}
