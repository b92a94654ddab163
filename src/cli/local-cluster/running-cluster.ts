import { ProtocolError } from '#protocol'
import { configuredServers, configuredVoters } from '../../broker/quorum/quorum-config.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { type Env, NetworkError } from '../../env/env.ts'
import { peersOf } from './join.ts'

/**
 * Returns the id of the running cluster whose voters include all configured controllers, if there is
 * one. A node with an empty disk derives an id from their list, which is wrong once that has changed.
 */
export async function runningClusterId(
  config: BrokerConfig,
  env: Env,
  readFile: (path: string) => Buffer,
): Promise<string | undefined> {
  const named = configuredVoters(config).map(({ endpoint }) => endpoint)
  const controllers = named.length > 0 ? named : configuredServers(config)
  const peers = peersOf({ config, env, readFile }, 'ofControllers', '')
  const timeoutMs = config.get('controller.quorum.request.timeout.ms')
  const ids = controllers.map(async (controller) => {
    try {
      const { quorumState } = await peers.to(controller).control({ quorumState: {} }, timeoutMs)
      const { clusterId, voters } = quorumState ?? {}
      const hasAll = controllers.every(({ host, port }) =>
        voters?.some(({ endpoint }) => endpoint?.host === host && endpoint.port === port),
      )
      return hasAll && clusterId ? clusterId : undefined
    } catch (error) {
      if (error instanceof NetworkError || error instanceof ProtocolError) return undefined
      throw error
    }
  })
  return (await Promise.all(ids).finally(() => peers.close())).find(Boolean)
}
