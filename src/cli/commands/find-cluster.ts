// A single node may have to look for its cluster before it starts: with --join, in the container
// image, or when its disk is empty.
import { lookup } from 'node:dns/promises'
import { existsSync } from 'node:fs'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { isAllInterfaces } from '../../base/host-port.ts'
import { readMetaProperties } from '../../broker/log/directories/meta-properties.ts'
import { ONE_OF_SEVERAL } from '../../broker/quorum/quorum-config.ts'
import { BrokerConfig } from '../../config/broker-config.ts'
import type { Setting } from '../../config/config-error.ts'
import { isAlone } from '../../config/node-roles.ts'
import { commandLineSetting } from '../../config/settings.ts'
import type { Env } from '../../env/env.ts'
import { readConfigFile as readFile } from '../../env/node/disk/config-file.ts'
import { checkAccessRule } from '../../launch/access-rule.ts'
import { type NodePlan, planSingle } from '../../launch/plan-cluster.ts'
import type { Readiness } from '../../launch/readiness.ts'
import { nameTakenSettings } from '../local-cluster/inherit-settings.ts'
import { UsageError } from '../usage-error.ts'
import { type Configuration, hasSeeds } from './configuration.ts'

/** Resolves to the node's new settings, or to undefined if they stay. Rejects with `UsageError`. */
export async function findCluster(
  configuration: Configuration,
  { settings, dataDirs, joined }: NodePlan,
  env: Env,
  readiness: Readiness,
): Promise<readonly Setting[] | undefined> {
  const { flags, spec, ofImage: variables } = configuration
  const config = new BrokerConfig(settings)
  const node = { config, env, dataDirs, readFile }
  const planned = (found: readonly Setting[], on = spec) => planSingle(on, found).nodes[0]!.settings
  nameTakenSettings(joined ?? [], env.logger)
  if (flags.join.length > 0) {
    readiness.starting(`looking for the cluster at ${flags.join.join(', ')}`)
    const { settingsToJoin } = await import('../local-cluster/join.ts')
    const options = { ...node, hasTakenOver: joined !== undefined, addresses: flags.join }
    const found = planned(await settingsToJoin(options))
    checkAccessRule(new BrokerConfig(found))
    return found
  }
  if (isAlone(config)) {
    if (joined !== undefined && !hasSeeds(configuration)) requireOwnId(config, env, dataDirs)
    if (variables === undefined) return undefined
    readiness.starting('looking for other nodes')
    const stored = () => dataDirs.map((path) => readMetaProperties(env.disk, path)).find(Boolean)
    const inImage = { ...node, variables, stored, addressesOf }
    if (!hasSeeds(configuration)) {
      await (await import('../image/shared-zookeeper.ts')).requireOwnZooKeeper(inImage)
      return undefined
    }
    const values = await (await import('../image/seeds.ts')).settingsOfSeeds(inImage)
    const added = Object.entries(values).map((pair) => commandLineSetting(pair.join('=')))
    return planned([], { ...spec, settings: [...spec.settings, ...added] })
  }
  // A node that has no cluster id yet takes that of its cluster, if the cluster already runs.
  const key = 'ottla.new.cluster.id'
  if (config.get('ottla.cluster.id') ?? config.get(key)) return undefined
  if (dataDirs.some((path) => existsSync(join(path, 'meta.properties')))) return undefined
  const { runningClusterId } = await import('../local-cluster/running-cluster.ts')
  const value = await runningClusterId(config, env, readFile)
  return value ? planned([{ key, value, source: 'the controllers' }]) : undefined
}

/** Explains the directory of a joined node that lacks the file with its membership. */
function requireOwnId(config: BrokerConfig, { disk }: Env, dataDirs: readonly string[]): void {
  const id = dataDirs.map((path) => readMetaProperties(disk, path)).find(Boolean)?.nodeId
  if (id === config.get('node.id')) return
  throw new UsageError(`${dataDirs.join(', ')} ${ONE_OF_SEVERAL}`)
}

async function addressesOf(host: string): Promise<string[]> {
  const found = isAllInterfaces(host)
    ? Object.values(networkInterfaces()).flatMap((each) => each ?? [])
    : await lookup(host, { all: true }).catch(() => [])
  return found.map(({ address }) => address)
}
