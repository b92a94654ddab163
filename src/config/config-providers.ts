import { relative } from 'node:path'
import { errorText } from '../base/error-text.ts'
import { ConfigError, type Setting } from './config-error.ts'
import type { Variables } from './environment.ts'
import { lenientText, type ReadText } from './file-text.ts'
import { parseProperties } from './properties.ts'
import { splitList } from './value.ts'

/** Looks up a value by path and key. Returns undefined if there is none. */
type Provider = (path: string, key: string) => string | undefined

const PROVIDERS = 'config.providers'
/** Matches `${provider:key}` or `${provider:path:key}`. */
const REFERENCE = /\$\{([^{}:]+):(?:([^{}]*):)?([^{}:]*)\}/g

/**
 * Replaces references such as `${env:PASSWORD}` by what the providers of `config.providers` know
 * (KIP-297). Kafka leaves a reference without a value as it is, which would make the reference
 * itself a password; here it is an error.
 */
export function withProvidedValues(
  settings: readonly Setting[],
  variables: Variables,
  readFile: ReadText,
): Setting[] {
  // Only each key's last setting is resolved, so an overridden reference needs no value.
  const last = new Map(settings.map((setting) => [setting.key, setting]))
  const classes = new Map(
    splitList(last.get(PROVIDERS)?.value ?? '').map((name) => [
      name,
      last.get(`${PROVIDERS}.${name}.class`)?.value.trim() ?? '',
    ]),
  )
  const resolve = ({ key, source }: Setting, reference: string, parts: readonly string[]) => {
    const [name = '', path = '', wanted = ''] = parts
    const className = classes.get(name)
    if (className === undefined) return reference
    const refuse = (reason: string) => new ConfigError(key, '', reason, source)
    const provider = providerOf(className, variables, readFile)
    if (provider === undefined) {
      throw refuse(`needs ${reference}, and ${className || name} is not supported`)
    }
    let value: string | undefined
    try {
      requireAllowed(
        path,
        wanted,
        (param) => last.get(`${PROVIDERS}.${name}.param.${param}`)?.value,
      )
      value = provider(path, wanted)
    } catch (error) {
      throw refuse(`needs ${reference}, which cannot be read: ${errorText(error)}`)
    }
    if (value === undefined) throw refuse(`needs ${reference}, which does not exist`)
    return value
  }
  return [...last.values()]
    .filter(({ key }) => key !== PROVIDERS && !key.startsWith(`${PROVIDERS}.`))
    .map((setting) => {
      const value = setting.value.replace(REFERENCE, (reference, ...parts) =>
        resolve(setting, reference, parts),
      )
      // The result is trimmed as in Kafka, since files with a secret end with a line break.
      return value === setting.value ? setting : { ...setting, value: value.trim() }
    })
}

/** Throws if the parameters of a provider exclude the variable or the file (KIP-887, KIP-993). */
function requireAllowed(
  path: string,
  key: string,
  param: (name: string) => string | undefined,
): void {
  const pattern = param('allowlist.pattern')?.trim()
  if (pattern !== undefined && !new RegExp(`^(?:${pattern})$`).test(key)) {
    throw new Error('it does not match allowlist.pattern')
  }
  const allowed = splitList(param('allowed.paths') ?? '')
  const isInside = (folder: string) => !/^\.\.(\/|$)/.test(relative(folder, `${path}/${key}`))
  if (allowed.length > 0 && !allowed.some(isInside)) throw new Error('it is outside allowed.paths')
}

function providerOf(
  className: string,
  variables: Variables,
  readFile: ReadText,
): Provider | undefined {
  switch (className.replace('org.apache.kafka.common.config.provider.', '')) {
    case 'EnvVarConfigProvider':
      return (_, key) => variables[key]
    case 'DirectoryConfigProvider':
      return (path, key) => readFile(`${path}/${key}`)
    case 'FileConfigProvider':
      return (path, key) =>
        parseProperties(readFile(path, lenientText)).findLast((property) => property.key === key)
          ?.value
    default:
      return undefined
  }
}
