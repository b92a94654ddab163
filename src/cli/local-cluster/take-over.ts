import { makeLogDirectory } from '../../broker/log/directories/make-directory.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { NodeSettings } from '../../config/cluster/node-settings.ts'
import { takeoverOf } from '../../config/cluster/takeover.ts'
import type { Setting } from '../../config/config-error.ts'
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
  nodes: readonly NodeSettings[],
  hasData: boolean,
): Promise<Setting[]> {
  const { settings, missing } = takeoverOf(nodes, config, hasData)
  if (missing.length > 0 && !hasData) {
    throw new UsageError(
      `cannot take over these settings of the cluster, so give them to this node with --set or --config: ${missing.join(', ')}`,
    )
  }
  const pairs = settings.map(({ key, value }) => [key, value] as const)
  const content = formatStoredSettings('serve --join', [['ottla.cluster.id', clusterId], ...pairs])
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

export function nameTakenSettings(taken: readonly Setting[], logger: Logger): void {
  const settings = taken.map(({ key, value }) => `${key}=${value}`)
  if (settings.length > 0) logger.info({ settings }, 'settings taken over from the cluster')
}
