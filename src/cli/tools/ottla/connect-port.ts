/** Where the port of `ottla connect` listens, and who may use it. */

import { lenientText } from '../../../config/file-text.ts'
import { PropertiesError, parseProperties } from '../../../config/properties.ts'
import type { Standalone } from '../../../launch/standalone.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { hostOptions, listeningHost } from './standalone.ts'

const DEFAULT_PORT = 8083

export const portOptions: OptionTable = {
  port: { argument: 'PORT', doc: `port of the REST API, 0 for any (default: ${DEFAULT_PORT})` },
  ...hostOptions,
  users: { argument: 'FILE', doc: 'require authentication; each line is NAME=PASSWORD' },
  tls: { doc: 'serve HTTPS, with --set ssl.keystore.location=FILE' },
}

/** Returns the address, TLS and users of the REST port. Throws `UsageError` and `ToolFailure`. */
export function portOf(
  options: ParsedOptions,
  keys: ReadonlyMap<string, string>,
  context: ToolContext,
): Pick<Standalone, 'host' | 'port' | 'hasTls' | 'users'> {
  const path = options.one('users')
  const hasTls = options.has('tls')
  const asksCertificates = hasTls && keys.get('ssl.client.auth') === 'required'
  const risk = 'read the passwords of connectors, and use this cluster'
  const host = listeningHost(options, path === undefined && !asksCertificates ? risk : undefined, [
    '--users FILE                            for a login, best with --tls',
    '--tls --set ssl.client.auth=required    for client certificates',
  ])
  const tlsKey = [...keys.keys()].find((key) => key.startsWith('ssl.'))
  if (tlsKey !== undefined && !hasTls) {
    throw new UsageError(`--set ${tlsKey} is for the port, and needs --tls; -X is for the cluster`)
  }
  const users = path === undefined ? undefined : usersIn(path, context)
  return { host, port: options.number('port') ?? DEFAULT_PORT, hasTls, users }
}

/** Reads users from a file in the format of Kafka Connect's `PropertyFileLoginModule`. */
function usersIn(path: string, context: ToolContext): Map<string, string> {
  try {
    const lines = parseProperties(context.textIn(path, lenientText))
    const wrong = lines.find(({ key, value }) => !/^[\w.@+-]+$/.test(key) || value.trim() === '')
    if (wrong !== undefined) throw new PropertiesError(`line ${wrong.line} is not NAME=PASSWORD`)
    const quoted = lines.find(({ value }) => /^(["']).*\1\s*$/.test(value))
    if (quoted !== undefined) {
      throw new PropertiesError(
        `line ${quoted.line} has quotes, which would be part of the password`,
      )
    }
    if (lines.length === 0) throw new PropertiesError('has no line NAME=PASSWORD')
    return new Map(lines.map(({ key, value }) => [key, value.trim()]))
  } catch (error) {
    throw error instanceof PropertiesError ? new UsageError(`${path} ${error.message}`) : error
  }
}
