// Starts the nodes of `ottla run`, all in this process.
import { hostPort } from '../../base/host-port.ts'
import type { NodesHere } from '../../embed/running/nodes-here.ts'
import { NotYet, poll } from '../../env/until.ts'
import { FirstClient } from '../../launch/first-client.ts'
import { observedHttp } from '../../launch/observed-http.ts'
import type { ServiceUrls } from '../../launch/table.ts'
import type { LogLevel, StartFlags } from '../options.ts'
import { clientPorts } from './announce.ts'
import { reportFailure } from './failure.ts'
import { type CommandLog, openLog } from './output.ts'
import { type Planned, planOf } from './plan.ts'
import type { Audience } from './read-init.ts'
import { ReadyFile } from './ready-file.ts'
import { withBrokerVariables } from './run-variables.ts'
import { CommandNodes } from './start.ts'

/** The program starts after this time, with a warning, even if a node or a topic is not ready. */
const READY_MS = 60_000

type Note = (text: string) => void

export interface Clusters {
  /** The program is told of the first cluster. Only a Compose file can have several. */
  readonly all: readonly CommandNodes[]
  readonly planned: Planned
  /** The lines of the ready file. The program is told the first. */
  readonly addresses: readonly string[]
  readonly serviceUrls: ServiceUrls
  /** The addresses of all listeners and registries. */
  readonly ownAddresses: readonly string[]
  /** Resolves when a node has failed, which is in the log then. */
  readonly failed: Promise<void>
  /** Resolves to whether a client has used a broker or a service. */
  readonly hasHadClient: () => Promise<boolean>
  readonly hasAddedBroker: () => boolean
  readonly stop: () => Promise<void>
}

/** Resolves when all brokers serve, and all replicas are in sync. If that fails, none is left. */
export async function startClusters(flags: StartFlags, note: Note): Promise<Clusters> {
  const level: LogLevel = flags.logLevel ?? 'error'
  const log = openLog(level, flags.logFormat)
  const tell = level === 'error' ? note : () => {}
  const audience = { logger: log.logger, warn: tell, inform: tell }
  if (flags.composeFiles.length === 0) {
    return withBrokerVariables({ flags, variables: process.env, note }, async (configuration) =>
      startPlanned([await planOf(configuration, audience)], log, audience, note),
    )
  }
  const { planComposed } = await import('./composed.ts')
  return startPlanned(await planComposed(flags, audience, note), log, audience, note)
}

async function startPlanned(
  plans: readonly Planned[],
  log: CommandLog,
  { warn }: Audience,
  note: Note,
): Promise<Clusters> {
  const planned = plans[0]!
  const { flags, plan, logLevel } = planned
  const readyFile = new ReadyFile(flags.readyFile)
  readyFile.clear()
  plan.notes.forEach(note)
  const firstClient = new FirstClient()
  const firstClientOfAdded = new FirstClient()
  const { promise: failed, resolve: fail } = Promise.withResolvers<void>()
  const hasRegistries = plans.some(({ registries }) => registries.length > 0)
  const prepare = (each: Planned) => {
    // Clients can change the log level of each node.
    const logs = new Map([[each.plan.nodes[0]!.id, log]])
    return CommandNodes.of(each, {
      logOf: (id) => logs.getOrInsertComputed(id, () => openLog(logLevel, flags.logFormat)),
      warn,
      configuration: each,
      adminPort: each === planned ? flags.adminPort : undefined,
      hasProgram: true,
      hasOtherRegistry: hasRegistries,
      firstClient,
      firstClientOfAdded,
      isControlled: isControlled(flags),
      failed: (_, error) => {
        reportFailure(log.logger, error)
        fail()
      },
    })
  }
  const all = await Promise.all(plans.map(prepare))
  const onRequest = () => {
    firstClient.hasCome = true
  }
  const [registries] = await Promise.all([
    hasRegistries
      ? import('./composed.ts').then((it) => it.startRegistries(plans, note, onRequest))
      : undefined,
    ...all.map((cluster) => cluster.start(() => untilReady(cluster.here, note))),
  ])
  const { here } = all[0]!
  if (planned.registries.length === 0) await here.startRegistry(observedHttp(onRequest))
  const addresses = readyAddressesOf(here)
  readyFile.write(addresses)
  const registry = registries?.urls[0]
  return {
    all,
    planned,
    addresses,
    serviceUrls: { ...here.serviceUrls, ...(registry && { registry }) },
    ownAddresses: [...all.flatMap(addressesOf), ...(registries?.urls ?? [])],
    failed,
    hasHadClient: async () =>
      firstClient.hasCome ||
      firstClientOfAdded.hasCome ||
      (await Promise.all(all.map((cluster) => cluster.haveServicesHadClient()))).includes(true),
    hasAddedBroker: () => firstClientOfAdded.hasBroker,
    stop: async () => {
      await registries?.close()
      // Nodes that stop together have nobody to hand their partitions to.
      await Promise.all(all.map((it) => it.stop(it.nodes.length > 1 ? 'alone' : 'in order')))
      readyFile.remove()
    },
  }
}

function readyAddressesOf({ plan, brokers: [first] }: NodesHere): string[] {
  if (plan.whole) return [plan.whole.brokers.join()]
  return clientPorts(first!.broker!).map((it) => it.address)
}

function addressesOf({ here }: CommandNodes): string[] {
  const listeners = here.brokers.flatMap(({ broker }) => broker?.listeners ?? [])
  const registries = here.services.flatMap(({ urls }) => urls.registry ?? [])
  const bound = listeners.map(({ host, port }) => hostPort(host, port))
  return [...readyAddressesOf(here).flatMap((it) => it.split(',')), ...bound, ...registries]
}

/** Reports whether the program can act on the nodes with `ottla cluster`. */
export function isControlled({ nodeCount, composeFiles }: StartFlags): boolean {
  return nodeCount !== undefined || composeFiles.length > 0
}

async function untilReady(here: NodesHere, note: Note): Promise<void> {
  if (here.nodes.length === 1) return
  const found = await poll(here.view.clock, READY_MS, () => obstacleIn(here))
  if (found instanceof NotYet) note(`warning: the program starts although ${found.complaint()}`)
}

/** Returns what a client could still notice of the cluster's start, if anything. */
function obstacleIn({ view, brokers: expected }: NodesHere): NotYet | undefined {
  for (const { brokerId, metadata } of view.running) {
    const { brokers, topicsByName } = metadata.current
    const absent = expected.find(({ id }) => brokers.get(id)?.fenced !== false)
    if (absent !== undefined) return new NotYet(`node ${brokerId} does not list node ${absent.id}`)
    for (const topic of topicsByName.values()) {
      for (const [index, { replicas, inSyncReplicas }] of topic.partitions.entries()) {
        if (inSyncReplicas.length < replicas.length) {
          return new NotYet(`${topic.name}-${index} has replicas that are not in sync`)
        }
        const leader = view.leader(topic, index)
        if (leader instanceof NotYet) return leader
      }
    }
  }
  return undefined
}
