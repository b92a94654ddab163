import { isLoopback } from '../../../../base/loopback.ts'
import type { BrokerConfig } from '../../../../config/broker-config.ts'
import { servedListeners } from '../../../../config/node-roles.ts'

/** What the operator lets connectors open. It is plain data, since their processes get it too. */
export interface Limits {
  readonly hosts: readonly string[]
  /** The allowed folders, or null if all are allowed. */
  readonly folders: readonly string[] | null
  /** The broker's log.dirs, which connectors must never use. */
  readonly dataFolders: readonly string[]
  readonly variables: readonly string[]
  readonly files: readonly string[]
  readonly lendsAwsCredentials: boolean
}

/** `host` is the address of the REST API. */
export function limitsOf(config: BrokerConfig, host: string, isStandalone: boolean): Limits {
  const listeners = isStandalone ? [] : servedListeners(config).ofClients
  // If all ports are on loopback, every user is local and can reach what a connector can.
  const isLocal = isLoopback(host) && listeners.every((listener) => isLoopback(listener.host))
  const usualHosts = isLocal ? ['public', 'private', 'loopback'] : ['public']
  return {
    hosts: config.get('ottla.connect.allowed.hosts') ?? usualHosts,
    folders: config.get('ottla.connect.allowed.folders') ?? (isLocal ? null : []),
    dataFolders: isStandalone ? [] : config.get('log.dirs'),
    variables: config.get('ottla.connect.allowed.variables'),
    files: config.get('ottla.connect.allowed.files'),
    lendsAwsCredentials: config.get('ottla.connect.lend.aws.credentials'),
  }
}
