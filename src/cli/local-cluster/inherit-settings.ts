import { makeLogDirectory } from '../../broker/log/directories/make-directory.ts'
import type { DescribedNode } from '../../broker/peer/describe-node.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { takeoverOf } from '../../config/cluster/inherited-settings.ts'
import type { Setting } from '../../config/config-error.ts'
import { servedListeners } from '../../config/node-roles.ts'
import {
  applyingSettings,
  formatStoredSettings,
  JOINED_SETTINGS,
} from '../../config/stored-settings.ts'
import { DiskError, type Env, type Logger } from '../../env/env.ts'
import { UsageError } from '../usage-error.ts'

interface JoiningNode {
  readonly config: BrokerConfig
  readonly env: Env
  readonly dataDirs: readonly string[]
}

/**
 * Stores the cluster-wide settings of `nodes` in the data directories, and returns those that the
 * user has not overridden. Rejects with `UsageError` if a new node lacks one that it cannot take
 * over. A node that `hasData` starts anyway, and says that it differs.
 */
export async function takeOver(
  { config, env: { disk, logger }, dataDirs }: JoiningNode,
  clusterId: string,
  nodes: readonly DescribedNode[],
  hasData: boolean,
): Promise<Setting[]> {
  const { settings, missing: lacking } = takeoverOf(nodes, config, hasData)
  const missing = [...lacking, ...missingListeners(nodes, config, logger)]
  if (missing.length > 0 && !hasData) {
    throw new UsageError(
      `cannot take over these settings of the cluster, so give them to this node with --set or --config: ${missing.join(', ')}`,
    )
  }
  const pairs = settings.map(({ key, value }) => [key, value] as const)
  // The id comes last, so that a file which has lost its end does not count.
  const content = formatStoredSettings('serve --join', [...pairs, ['ottla.cluster.id', clusterId]])
  for (const directory of dataDirs) {
    try {
      await makeLogDirectory(disk, directory)
      await disk.replaceWhole(`${directory}/${JOINED_SETTINGS}`, content)
    } catch (error) {
      // The node must start on a full disk. Without the file, its next start asks again.
      if (!(error instanceof DiskError)) throw error
      logger.warn({ directory, reason: error.message }, "the cluster's settings cannot be stored")
    }
  }
  const taken = applyingSettings(settings, config)
  nameTakenSettings(taken, logger)
  return taken
}

/**
 * Names the key `listeners` if no listener of this broker has a name that the others use. Neither
 * they nor their clients would find it, though it gets partitions. It warns if some names are missing.
 */
function missingListeners(
  nodes: readonly DescribedNode[],
  config: BrokerConfig,
  logger: Logger,
): string[] {
  const own = servedListeners(config).ofClients.map(({ name }) => name)
  const used = new Set(nodes.flatMap(({ listeners }) => listeners.map(({ name }) => name)))
  const listeners = [...used].filter((name) => !own.includes(name))
  if (own.length === 0 || listeners.length === 0) return []
  logger.warn({ listeners }, 'this node lacks listeners, whose clients cannot reach its partitions')
  if (listeners.length < used.size) return []
  return [`listeners (the other brokers name theirs ${listeners.join(' and ')})`]
}

export function nameTakenSettings(taken: readonly Setting[], logger: Logger): void {
  const settings = taken.map(({ key, value }) => `${key}=${value}`)
  if (settings.length > 0) logger.info({ settings }, 'settings taken over from the cluster')
}
