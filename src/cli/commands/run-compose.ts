// Starts what Compose files offer to the host, for `ottla run` and `ottla cluster`.
import { join } from 'node:path'
import { errorText } from '../../base/error-text.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { readConfigFile } from '../../env/node/config-file.ts'
import { NodeNetwork } from '../../env/node/network.ts'
import { NodeRandom } from '../../env/node/random.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import { usualPortOfNode } from '../../launch/service-settings.ts'
import type { ClusterOptions } from '../cluster-options.ts'
import { type ComposeWorld, type PlannedCluster, planCompose } from '../compose/plan.ts'
import { type Composed, nodePlanOf } from '../local-cluster/composed.ts'
import type { RunCommand } from '../parse-serve.ts'
import { configure } from './configuration.ts'
import { ReadyFile } from './ready-file.ts'
import { type Nodes, startTogether } from './run-nodes.ts'

type Note = (text: string) => void

const WARM = { key: 'ottla.schema.registry.warm.up', value: 'true', source: 'ottla run' }

function realWorld(): ComposeWorld {
  return {
    readFile: readConfigFile,
    variables: process.env,
    network: new NodeNetwork({ logger: quietLogger }),
    random: new NodeRandom(),
    clock: new NodeClock(),
  }
}

/** Starts all nodes and registries in this process. The program is told of the first cluster. */
export async function startCompose(
  { options, composeFiles }: RunCommand,
  note: Note,
): Promise<Nodes> {
  const readyFile = new ReadyFile(options.readyFile)
  readyFile.clear()
  const request = { ...options, composeFiles, portOf: () => 0, isOneCluster: false }
  const { clusters, notes } = await planCompose(request, realWorld())
  notes.forEach(note)
  const startCluster = async (cluster: PlannedCluster) => {
    const configurations = cluster.nodes.map((node) => {
      const dataDir =
        options.dataDir === undefined ? undefined : join(options.dataDir, node.service)
      const initFile = node.isBroker ? cluster.initFile : undefined
      const own = { set: [], services: [], topics: [], port: undefined, readyFile: undefined }
      return configure(
        { ...options, ...own, dataDir, initFile },
        {},
        {},
        nodePlanOf(cluster, node.id),
      )
    })
    return startTogether(await Promise.all(configurations), note, () => storeUsers(cluster))
  }
  let hasRegistryHadClient = false
  const onRequest = () => {
    hasRegistryHadClient = true
  }
  const [registries, started] = await Promise.all([
    startRegistries(clusters, note, onRequest),
    Promise.all(clusters.map(startCluster)),
  ])
  const { first } = started[0]!
  const { bootstrapServers } = clusters[0]!
  readyFile.write([bootstrapServers])
  const [registry] = registries.urls
  return {
    first: { ...first, serviceUrls: { ...first.serviceUrls, ...(registry && { registry }) } },
    all: started.flatMap(({ all }) => all),
    bootstrapServers,
    hasHadClient: async () =>
      hasRegistryHadClient ||
      (await Promise.all(started.map((nodes) => nodes.hasHadClient()))).includes(true),
    stop: async () => {
      await registries.close()
      await Promise.all(started.map((nodes) => nodes.stop()))
      readyFile.remove()
    },
  }
}

/** Plans the first cluster of the files, whose nodes `ottla cluster` then starts. */
export async function composeCluster(options: ClusterOptions, note: Note): Promise<Composed> {
  const portOf = (service: Parameters<typeof usualPortOfNode>[0]) => usualPortOfNode(service, 0)
  const request = { ...options, portOf, topics: [], isOneCluster: true }
  const { clusters, notes } = await planCompose(request, realWorld())
  notes.forEach(note)
  const cluster = clusters[0]!
  return {
    cluster,
    complete: () => storeUsers(cluster).then(() => startRegistries([cluster], note)),
  }
}

async function storeUsers({ client, users }: PlannedCluster): Promise<void> {
  if (users.length === 0) return
  const { storeScramUsers } = await import('../../launch/service-host.ts')
  await storeScramUsers(realWorld(), client, users)
}

/** Starts the registries, which connect to their clusters when they are first asked. */
async function startRegistries(
  clusters: readonly PlannedCluster[],
  note: Note,
  onRequest?: () => void,
) {
  const starts = clusters
    .flatMap(({ registries }) => registries)
    .map(async (registry, index) => {
      const { startStandalone } = await import('../../launch/service-host.ts')
      return startStandalone('registry', {
        ...registry,
        settings: [...(index === 0 ? [WARM] : []), ...registry.settings],
        isPartOfCluster: true,
        onRequest,
        failed: (error) => note(`the registry failed: ${errorText(error)}`),
      })
    })
  const running = await Promise.all(starts)
  return {
    urls: running.flatMap(({ urls }) => urls.registry ?? []),
    close: async () => void (await Promise.all(running.map((registry) => registry.close()))),
  }
}
