import { lookup } from 'node:dns/promises'
import { networkInterfaces } from 'node:os'
import { isAllInterfaces } from '../../base/host-port.ts'
import { readMetaProperties } from '../../broker/log/directories/meta-properties.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Env } from '../../env/env.ts'
import { readConfigFile } from '../../env/node/config-file.ts'
import type { ImageNode } from '../image/image-node.ts'
import { settingsOfSeeds } from '../image/seeds.ts'
import { requireOwnZooKeeper } from '../image/shared-zookeeper.ts'
import { type Configuration, hasSeeds } from './configuration.ts'

/** Returns the configuration of a container that may be one of several. Rejects with `UsageError`. */
export async function configInImage(
  configuration: Configuration,
  env: Env,
  dataDirs: readonly string[],
): Promise<BrokerConfig> {
  const { config, ofImage: variables = {}, withValues } = configuration
  const stored = () => dataDirs.map((path) => readMetaProperties(env.disk, path)).find(Boolean)
  const readFile = readConfigFile
  const node: ImageNode = { config, variables, env, dataDirs, readFile, stored, addressesOf }
  if (hasSeeds(configuration)) return withValues(await settingsOfSeeds(node))
  await requireOwnZooKeeper(node)
  return config
}

async function addressesOf(host: string): Promise<string[]> {
  const found = isAllInterfaces(host)
    ? Object.values(networkInterfaces()).flatMap((each) => each ?? [])
    : await lookup(host, { all: true }).catch(() => [])
  return found.map(({ address }) => address)
}
