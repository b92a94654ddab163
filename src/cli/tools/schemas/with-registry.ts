import type { KafkaClient } from '../../../client/kafka-client.ts'
import { RegistryError, RegistryErrorCode } from '../../../services/schemas/registry-error.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { RegistryConnection } from './registry-call.ts'
import { RegistryClient } from './registry-client.ts'

export const registryOptions = {
  registry: {
    argument: 'URL',
    doc: 'any Schema Registry (default: SCHEMA_REGISTRY_URL; without it, or with --brokers, the schemas in the cluster)',
  },
} as const satisfies OptionTable

export interface RegistryUse {
  readonly client: KafkaClient
  readonly options: ParsedOptions
  readonly context: ToolContext
  readonly isWriting: boolean
}

/** Runs `run` with a registry client. A refusal by the registry becomes a `ToolFailure`. */
export async function withRegistry<Result>(
  use: RegistryUse,
  run: (registry: RegistryClient) => Promise<Result>,
): Promise<Result> {
  const connection = await connectionFor(use)
  const registry = new RegistryClient(connection)
  try {
    return await run(registry)
  } catch (error) {
    if (!(error instanceof RegistryError)) throw error
    if (error.code !== RegistryErrorCode.SUBJECT_NOT_FOUND) throw new ToolFailure(error.message)
    const [subject = ''] = use.options.words
    throw new ToolFailure(`there is no subject ${subject}${await registry.hintFor(subject)}`)
  } finally {
    connection.close()
  }
}

async function connectionFor(use: RegistryUse): Promise<RegistryConnection> {
  const { client, options, context, isWriting } = use
  const named = await registryAtUrl(options, context)
  return named ?? (await import('./over-brokers.ts')).overBrokers(client, isWriting)
}

/** Resolves to undefined if no option, property or variable names a registry. */
export async function registryAtUrl(
  options: ParsedOptions,
  context: ToolContext,
): Promise<RegistryConnection | undefined> {
  const properties = context.properties(options.one('command-config'), options.all('property'))
  const ambient = options.has('brokers') ? '' : context.terminal.variables['SCHEMA_REGISTRY_URL']
  const url =
    options.one('registry') ?? properties.get('schema.registry.url') ?? (ambient || undefined)
  if (url === undefined) return undefined
  const userInfo =
    properties.get('basic.auth.user.info') ?? properties.get('schema.registry.basic.auth.user.info')
  return (await import('./over-http.ts')).overHttp(url, userInfo)
}
