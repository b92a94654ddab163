import { coalesceCalls } from '../base/coalesced.ts'
import { hostPort } from '../base/host-port.ts'
import type { Broker } from '../broker/broker.ts'
import { formatStoredSettings, MEMBERSHIP } from '../config/stored-settings.ts'
import { DiskError, type Env } from '../env/env.ts'

const KEYS = [
  'node.id',
  'process.roles',
  'controller.listener.names',
  'controller.quorum.auto.join.enable',
  'ottla.joinable.enable',
] as const

/**
 * Keeps a file in each data directory with which the node finds its cluster again, without --join
 * or --joinable. A node that nobody has joined yet writes none, so it can go back to being alone.
 */
export function storeMembership(
  { disk, logger }: Env,
  dataDirs: readonly string[],
  { config, metadata, quorum, brokerId }: Broker['context'],
): Promise<void> {
  let stored: string | undefined
  const store = coalesceCalls(async () => {
    const servers = quorum.controllers.endpoints
      .filter(({ nodeId }) => nodeId !== brokerId)
      .map(({ endpoint }) => hostPort(endpoint.host, endpoint.port))
      .join(',')
    if (servers === stored || (servers === '' && metadata.current.brokers.size < 2)) return
    stored = servers
    const content = formatStoredSettings('serve', [
      ...KEYS.filter((key) => config.isSet(key)).map(
        (key) => [key, String(config.get(key))] as const,
      ),
      ['controller.quorum.bootstrap.servers', servers],
      // The id comes last, so that a file which has lost its end does not count.
      ['ottla.cluster.id', metadata.current.clusterId],
    ])
    for (const path of dataDirs.map((directory) => `${directory}/${MEMBERSHIP}`)) {
      try {
        if (!disk.readWhole(path)?.equals(content)) await disk.replaceWhole(path, content)
      } catch (error) {
        if (!(error instanceof DiskError)) throw error
        logger.warn({ reason: error.message }, 'the next start of this node may need --join')
      }
    }
  })
  metadata.subscribe(() => void store())
  return store()
}
