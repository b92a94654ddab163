// Plans the clusters of a command, from its flags or from Compose files.
import type { Init } from '../../embed/init/init-host.ts'
import type { EarlyPorts } from '../../env/node/net/early-ports.ts'
import { type ClusterPlan, planCluster } from '../../launch/plan-cluster.ts'
import type { Registry } from '../compose/registry-service.ts'
import type { Configuration } from './configuration.ts'
import { type Audience, readInitFile } from './read-init.ts'

export interface Planned extends Configuration {
  readonly plan: ClusterPlan
  readonly init: Init | undefined
  /** The registries of a Compose file, which run apart from the nodes. */
  readonly registries: readonly Registry[]
}

export async function planOf(
  configuration: Configuration,
  audience: Audience,
  earlyPorts?: EarlyPorts,
): Promise<Planned> {
  const init = await readInitFile(configuration.initFile, audience)
  const spec = { ...configuration.spec, init }
  const plan = await planCluster(spec, earlyPorts)
  const { withoutEffect, moot } = configuration.unused()
  if (withoutEffect.length > 0) {
    audience.logger.warn({ variables: withoutEffect }, 'environment variables have no effect')
  }
  if (moot.length > 0) {
    audience.logger.info({ variables: moot }, 'variables for Java and for scripts are not needed')
  }
  return { ...configuration, spec, plan, init, registries: [] }
}
