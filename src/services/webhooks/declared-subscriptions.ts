import { errorText } from '../../base/error-text.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { ConfigError } from '../../config/config-error.ts'
import { fileText } from '../../config/file-text.ts'
import { isInlineJson } from '../../config/value-forms.ts'
import { readConfigFile } from '../../env/node/disk/config-file.ts'
import { parseJson } from './subscription.ts'

/**
 * Returns the subscriptions that a key declares: as JSON, as the path of a file with it, or in a
 * short form, which `expand` turns into JSON. Throws `ConfigError`, which lacks the value, since
 * that may have secrets.
 */
export function declaredSubscriptions<Subscription extends { readonly name: string }>(
  config: BrokerConfig,
  key: 'ottla.webhooks.subscriptions' | 'ottla.pubsub.subscriptions',
  read: (json: unknown) => Subscription,
  expand?: (value: string) => unknown[] | undefined,
): readonly Subscription[] {
  const value = config.get(key)?.trim() ?? ''
  if (value === '') return []
  try {
    const json = isInlineJson(value)
      ? parseJson(value, 'it')
      : (expand?.(value) ?? parseJson(textOf(value), 'it'))
    const all = (Array.isArray(json) ? json : [json]).map((each, index) => {
      try {
        return read(each)
      } catch (error) {
        throw new Error(`in subscription ${index + 1}, ${errorText(error)}`)
      }
    })
    const names = new Set<string>()
    for (const { name } of all) {
      if (names.has(name)) throw new Error(`it has ${name} twice`)
      names.add(name)
    }
    return all
  } catch (error) {
    throw new ConfigError(key, '', `cannot be used: ${errorText(error)}`, config.sourceOf(key))
  }
}

function textOf(path: string): string {
  try {
    return fileText(readConfigFile(path))
  } catch (error) {
    throw new Error(`it is neither a JSON array nor a file that can be read (${errorText(error)})`)
  }
}
