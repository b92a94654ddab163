// Plans what Compose files offer to the host, and starts their registries.
import { readdirSync } from 'node:fs'
import { errorText } from '../../base/error-text.ts'
import { brokerKeyRows } from '../../config/keys.ts'
import { brokerVariablesIn } from '../../config/variable-kinds.ts'
import { keyOfVariable } from '../../config/variable-names.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { readConfigFile } from '../../env/node/disk/config-file.ts'
import { NodeNetwork } from '../../env/node/net/network.ts'
import { NodeRandom } from '../../env/node/random.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import { usualPortOfNode } from '../../launch/service-settings.ts'
import type { Service } from '../../launch/table.ts'
import { planCompose } from '../compose/plan.ts'
import type { StartFlags } from '../options.ts'
import { configure } from './configuration.ts'
import { type Planned, planOf } from './plan.ts'
import type { Audience } from './read-init.ts'

const WARM = { key: 'ottla.schema.registry.warm.up', value: 'true', source: 'ottla run' }

/** Plans the clusters of the files. `ottla cluster` has only the first one. */
export async function planComposed(
  flags: StartFlags,
  audience: Audience,
  note: (text: string) => void,
): Promise<Planned[]> {
  const isOneCluster = flags.command === 'cluster'
  const portOf = (service: Service) => (isOneCluster ? usualPortOfNode(service, 0) : 0)
  const { clusters, notes } = await planCompose(
    { ...flags, portOf, isOneCluster },
    {
      readFile: readConfigFile,
      listFolder,
      variables: process.env,
      network: new NodeNetwork({ logger: quietLogger }),
      random: new NodeRandom(),
      clock: new NodeClock(),
    },
  )
  notes.forEach(note)
  const names = settingVariables().join(', ')
  if (names !== '') note(`the nodes get ${names} only if the Compose file passes them on`)
  // The nodes have the settings, the services and the topics of the flags already.
  const bare = await configure(
    { ...flags, optionSettings: [], set: [], services: [], topics: [] },
    {},
  )
  const planned: Planned[] = []
  const nodeCount = clusters.reduce((sum, { nodes }) => sum + nodes.length, 0)
  for (const { nodes, topics, users: scramUsers, rules, initFile, registries } of clusters) {
    const placed = nodes.map((node) => (isOneCluster ? node : { ...node, folder: node.service }))
    const spec = { ...bare.spec, nodes: placed, topics, scramUsers, rules }
    const one = await planOf({ ...bare, spec, initFile }, audience)
    // The nodes of all clusters share the memory of this machine.
    const sharing = one.plan.nodes.map((node) => ({ ...node, nodeCount }))
    planned.push({ ...one, plan: { ...one.plan, nodes: sharing }, registries })
  }
  return planned
}

function listFolder(path: string): string[] | undefined {
  try {
    return readdirSync(path)
  } catch {
    // It is a file, or it is missing or unreadable.
    return undefined
  }
}

/** Returns the names of the variables that would change a node without --compose. */
function settingVariables(): string[] {
  const ofKafka = brokerVariablesIn(process.env).filter(({ kind }) => kind === 'behaviour')
  const own = Object.keys(process.env).filter(
    (name) => /^OTTLA_(WITH|INIT)$/.test(name) || isOwnKey(name),
  )
  return [...ofKafka.map(({ name }) => name), ...own].filter((name) => process.env[name])
}

function isOwnKey(name: string): boolean {
  return name.startsWith('OTTLA_') && brokerKeyRows.has(keyOfVariable(name))
}

/** Starts the registries, which connect to their clusters when they are first asked. */
export async function startRegistries(
  clusters: readonly Planned[],
  note: (text: string) => void,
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
