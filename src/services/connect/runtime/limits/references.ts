/** The references to variables and files in a config, which stand for secrets (KIP-297). */

import { errorText } from '../../../../base/error-text.ts'
import { lenientText } from '../../../../config/file-text.ts'
import { parseProperties } from '../../../../config/properties.ts'
import { readConfigFile } from '../../../../env/node/disk/config-file.ts'
import { realPath } from '../../../../env/node/disk/real-path.ts'
import { environmentVariables } from '../../../../env/node/process/variables.ts'
import { ConnectError } from '../../errors.ts'
import type { Config, Problem } from '../../plugins/definition.ts'
import { matchesWildcard, shortenText } from '../../plugins/values.ts'
import { isAmong } from './folders.ts'
import { LIMIT_KEYS } from './keys.ts'
import type { Limits } from './limits.ts'
import type { Secrets } from './redact.ts'

export interface Resolved {
  /** The config with the values of its references. One that cannot be resolved stays. */
  readonly config: Config
  readonly secrets: Secrets
  readonly problems: readonly Problem[]
}

type Allowed = Pick<Limits, 'variables' | 'files'>

/** Matches `${provider:key}` and `${provider:path:key}`. */
const REFERENCE = /\$\{([^{}:]+):(?:([^{}]*):)?([^{}:]*)\}/g
/** References are limited because each may read a file. */
const MAX_REFERENCES = 100

/** Returns the variables and files that a config names, so that `ottla connect` allows them. */
export function referencesIn(config: Config): Allowed {
  const all = Object.values(config).flatMap((value) => [...value.matchAll(REFERENCE)])
  return {
    variables: all.flatMap(([, provider, , key]) => (provider === 'env' && key) || []),
    files: all.flatMap(([, provider, path]) => (provider === 'file' && path) || []),
  }
}

export function resolve(config: Config, allowed: Allowed): Resolved {
  const secrets = new Map<string, string>()
  const problems: Problem[] = []
  let count = 0
  const resolved = Object.entries(config).map(([key, text]) => [
    key,
    text.replace(REFERENCE, (reference, provider: string, path = '', name: string) => {
      if (++count > MAX_REFERENCES) return reference
      try {
        const value = provided(provider, path, name, allowed)
        secrets.set(reference, value)
        return value
      } catch (error) {
        problems.push({
          key,
          message: `${key} needs ${shortenText(reference)}: ${errorText(error)}`,
        })
        return reference
      }
    }),
  ])
  if (count > MAX_REFERENCES) {
    const message = `A config may have at most ${MAX_REFERENCES} references to variables and files`
    problems.push({ key: 'name', message })
  }
  return { config: Object.fromEntries(resolved), secrets: [...secrets], problems }
}

function provided(provider: string, path: string, name: string, allowed: Allowed): string {
  if (provider === 'env') return variable(name, allowed)
  if (provider === 'file') return property(path, name, allowed)
  throw new ConnectError('the only providers are env and file')
}

function variable(name: string, { variables }: Allowed): string {
  if (!variables.some((pattern) => matchesWildcard(pattern, name))) {
    throw new ConnectError(`${LIMIT_KEYS.variables} of the worker does not list it`)
  }
  const value = environmentVariables()[name]
  if (typeof value !== 'string') throw new ConnectError('the worker has no such variable')
  return value
}

function property(path: string, name: string, { files }: Allowed): string {
  if (!isAmong(files, path)) {
    throw new ConnectError(`${LIMIT_KEYS.files} of the worker does not list that file`)
  }
  const properties = parseProperties(lenientText(readConfigFile(realPath(path))))
  const found = properties.findLast(({ key }) => key === name)
  if (found === undefined) throw new ConnectError(`the file has no line ${shortenText(name)}=…`)
  return found.value.trim()
}
