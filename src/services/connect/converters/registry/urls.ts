import { parseHttpUrl } from '../../../../base/http-url.ts'
import type { Config } from '../../plugins/definition.ts'

/** Parses `schema.registry.url`. Returns undefined if it is empty or has an invalid URL. */
export function registryUrls(config: Config): URL[] | undefined {
  const texts = (config['schema.registry.url'] ?? '').split(',').map((text) => text.trim())
  const given = texts.filter((text) => text !== '')
  const areValid = given.every((text) => /^https?:\/\//i.test(text) && parseHttpUrl(text))
  return areValid && given.length > 0 ? given.map((text) => new URL(text)) : undefined
}
