import { isLoopback } from '../../base/loopback.ts'
import type { MetaProperties } from '../../broker/log/directories/meta-properties.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Variables } from '../../config/environment.ts'
import { type ListenerConfig, listenersOf, printEndpoint } from '../../config/listeners.ts'
import type { JoinOptions } from '../local-cluster/join.ts'

/** A broker in the container image whose settings would make it a single-node cluster. */
export interface ImageNode extends Omit<JoinOptions, 'addresses'> {
  readonly variables: Variables
  /** Returns the `meta.properties` of the log directories, or undefined while they are new. */
  readonly stored: () => MetaProperties | undefined
  /** Returns the IP addresses of a host; for all interfaces, those of this machine. */
  readonly addressesOf: (host: string) => Promise<readonly string[]>
}

/** The controller port in hints. It is far from the ports that Compose files usually have. */
export const SUGGESTED_PORT = 29_999
const EXAMPLE_VOTERS = [1, 2, 3].map((id) => `${id}@kafka-${id}:${SUGGESTED_PORT}`)

/** Returns the listeners without the one for Event Hubs, which is not part of `listeners`. */
export function configuredListeners(config: BrokerConfig): ListenerConfig[] {
  return listenersOf(config).filter(({ lender }) => lender === undefined)
}

/** Returns the advertised hosts other than loopback, with the inter-broker listener's first. */
export function advertisedHosts(config: BrokerConfig): string[] {
  return configuredListeners(config)
    .sort((a, b) => Number(b.acceptsNodes) - Number(a.acceptsNodes))
    .flatMap(({ advertised }) => advertised?.host ?? [])
    .filter((host) => !isLoopback(host))
}

/** Returns the lines of a Compose file that make this node part of a quorum. */
export function quorumLines(config: BrokerConfig, prefix: string, voters = EXAMPLE_VOTERS): string {
  const listeners = configuredListeners(config).map(printEndpoint)
  return [
    `${prefix}NODE_ID: ${config.get('node.id')} # another one for each service`,
    `${prefix}CONTROLLER_QUORUM_VOTERS: ${voters.join(',')} # ID@SERVICE:PORT of all of them`,
    `${prefix}CONTROLLER_LISTENER_NAMES: CONTROLLER # in plain text, unless you secure it`,
    `${prefix}LISTENERS: ${listeners.join(',')},CONTROLLER://:${SUGGESTED_PORT}`,
  ]
    .map((line) => `\n  ${line}`)
    .join('')
}
