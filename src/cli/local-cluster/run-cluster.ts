import { join } from 'node:path'
import { randomUuid } from '#protocol'
import { hostPort } from '../../base/host-port.ts'
import { mayBeTorn } from '../../broker/log/directories/own-files.ts'
import { BrokerConfig } from '../../config/broker-config.ts'
import {
  type ClusterPlan,
  CONTROLLER_PORT_DISTANCE,
  clusterNodes,
  clusterSettings,
} from '../../config/cluster-nodes.ts'
import { ConfigError, type Setting } from '../../config/config-error.ts'
import { commandLineSetting } from '../../config/settings.ts'
import type { UserPassword } from '../../config/users.ts'
import {
  type Clock,
  type Disk,
  type Http,
  type Logger,
  type Network,
  NetworkError,
  type Random,
} from '../../env/env.ts'
import { freePorts, requireFreePorts } from '../../env/free-ports.ts'
import type { Child, ChildOptions } from '../../env/node/child-process.ts'
import { openHttpPort } from '../../http/http-port.ts'
import { checkAccessRule } from '../../launch/access-rule.ts'
import { otherSizeIn } from '../../launch/cluster-size.ts'
import {
  serviceSettings,
  servicesNamed,
  settingOfNode,
  usualPortOfNode,
} from '../../launch/service-settings.ts'
import { enabledServices, type Service } from '../../launch/table.ts'
import { configuredAuthorizer } from '../../security/acls/configured-authorizer.ts'
import { devValues } from '../banner.ts'
import type { ClusterOptions } from '../cluster-options.ts'
import { withLogins } from '../load-config.ts'
import { UsageError } from '../usage-error.ts'
import { type Composed, nodePlanOf, PLAN_VARIABLE } from './composed.ts'
import { CLUSTER_FILE, type ClusterFile, controlApi } from './control.ts'
import type { FromNode } from './node-process.ts'
import { accessLines } from './status-page.ts'
import { ClusterSupervisor } from './supervisor.ts'

export interface ClusterWorld {
  readonly disk: Disk
  readonly network: Network
  readonly random: Random
  /** The script of this process, which the nodes run too. */
  readonly script: string
  readonly variables: Readonly<Record<string, string | undefined>>
  startChild(options: ChildOptions): Child
  /** Like `startChild`, but inside this process. */
  startHere(options: ChildOptions): Child
  /** Reads the Compose files of the options, and tells the user what is left out. */
  compose(options: ClusterOptions): Promise<Composed>
  /** Reads the users of an init file. Rejects with `UsageError`. */
  usersIn(path: string | undefined): Promise<readonly UserPassword[]>
  readonly http: Http
  readonly logger: Logger
}

export interface RunningCluster {
  readonly supervisor: ClusterSupervisor
  readonly bootstrapServers: string
  /** Lines that say who may use the cluster's ports, and warn of open ones. */
  readonly access: readonly string[]
  /** Warnings about the existing data in the cluster's folder, and the keys of --dev. */
  readonly notices: readonly string[]
  /** Starts what needs nodes that serve. Resolves to lines with its addresses. */
  complete(): Promise<readonly string[]>
  /** Stops all nodes, then releases the directory. */
  stop(): Promise<void>
}

/**
 * Starts the nodes and the control port. Throws `UsageError` if a port is in use, and `ConfigError`
 * for an invalid setting.
 */
export async function runCluster(
  options: ClusterOptions,
  world: ClusterWorld,
  clock: Clock,
  changed: (nodeId: number, what: string) => void,
): Promise<RunningCluster> {
  const { disk } = world
  const directory = options.dataDir
  disk.makeDirectory(directory)
  const lock = await disk.lockDirectory(directory)
  try {
    const file = join(directory, CLUSTER_FILE)
    const known = readClusterFile(disk, directory)
    const layout =
      options.composeFiles.length > 0
        ? await composedLayout(options, world, known)
        : await usualLayout(options, world, known)
    const { plan, configs, composed } = layout
    const { clusterId } = plan
    const dev = devValues(configs[0]!).map((value) => `--dev: ${value}`)
    const supervisor = new ClusterSupervisor({
      clock,
      plan,
      changed,
      start: (nodeId, heard) => startNode(options, world, layout, nodeId, heard),
    })
    const token = randomUuid(world.random)
    const http = await openHttpPort(world, controlApi(supervisor, token), {
      host: '127.0.0.1',
      port: 0,
      allowed: { origins: [], hosts: [] },
    })
    const write = (content: ClusterFile) =>
      disk.replaceWhole(file, Buffer.from(`${JSON.stringify(content)}\n`))
    await write({ clusterId, control: { port: http.port, token } })
    let stopped: Promise<void> | undefined
    let registries: Awaited<ReturnType<Composed['complete']>> | undefined
    const stop = async () => {
      await registries?.close()
      await supervisor.stop()
      await http.close()
      await write({ clusterId })
      lock.release()
    }
    return {
      supervisor,
      bootstrapServers: layout.bootstrapServers,
      access: accessLines(configs),
      notices: [...layout.notices, ...dev],
      complete: async () => {
        registries = await composed?.complete()
        return registries?.urls.map((url) => `registry: ${url}`) ?? []
      },
      // A second call kills the nodes that still run. The directory is released only once.
      stop: () => {
        if (stopped !== undefined) return supervisor.stop().then(() => stopped)
        stopped = stop()
        return stopped
      },
    }
  } catch (error) {
    lock.release()
    throw error
  }
}

/** The nodes that are about to start. */
interface Layout {
  readonly plan: ClusterPlan
  readonly configs: readonly BrokerConfig[]
  readonly bootstrapServers: string
  readonly notices: readonly string[]
  readonly composed?: Composed
}

async function usualLayout(
  options: ClusterOptions,
  { disk, network, random, usersIn }: ClusterWorld,
  known: ClusterFile | undefined,
): Promise<Layout> {
  const users = await usersIn(options.initFile)
  const clusterId = known?.clusterId ?? randomUuid(random)
  const plan = { ...(await planOf(options, clusterId, network)), hasLogins: users.length > 0 }
  if (known === undefined) requireUnused(options, plan, disk)
  const notices = sizeNotices(options, disk)
  if (options.basePort !== 0) await requirePorts(plan, options.host, network)
  const configs = plan.nodes.map((node) => withUsers(configOf(plan, options, node), users))
  await requireSettings(configs, options.host, network)
  const bootstrapServers = plan.nodes.map(({ host, port }) => hostPort(host, port)).join(',')
  return { plan, configs, bootstrapServers, notices }
}

async function composedLayout(
  options: ClusterOptions,
  world: ClusterWorld,
  known: ClusterFile | undefined,
): Promise<Layout> {
  const composed = await world.compose(options)
  const { cluster: plan } = composed
  const stored = world.disk.list(options.dataDir).filter(({ name }) => /^node-\d+$/.test(name))
  const storedNames = stored
    .map(({ name }) => name)
    .sort()
    .join()
  const names = plan.nodes
    .map(({ id }) => `node-${id}`)
    .sort()
    .join()
  if (known === undefined) requireUnused(options, plan, world.disk)
  else if (known.clusterId !== plan.clusterId || (stored.length > 0 && storedNames !== names)) {
    throw new UsageError(
      `${options.dataDir} belongs to a cluster with other nodes or another id; choose another --data-dir`,
    )
  }
  const users = await world.usersIn(plan.initFile)
  const configs = plan.nodes.map(({ settings }) => withUsers(new BrokerConfig(settings), users))
  return { plan, configs, bootstrapServers: plan.bootstrapServers, notices: [], composed }
}

/** Throws `UsageError` if a new cluster would write to a file of the user's. */
function requireUnused({ dataDir }: ClusterOptions, { nodes }: ClusterPlan, disk: Disk): void {
  const refuseUnless = (path: string, start: string) => {
    if (mayBeTorn(disk.readWhole(path), start)) return
    throw new UsageError(`${path} does not belong to a cluster; choose another --data-dir`)
  }
  refuseUnless(join(dataDir, `${CLUSTER_FILE}.tmp`), '{"clusterId":')
  for (const { id } of nodes) refuseUnless(placesOf(dataDir, id).logFile, '{"level":')
}

/** Warns if the folder has a cluster of another size. Throws if too few nodes would start. */
function sizeNotices({ dataDir, nodeCount, memory }: ClusterOptions, disk: Disk): string[] {
  const dataDirOf = (id: number) => placesOf(dataDir, id).data
  const other = memory ? undefined : otherSizeIn(disk, dataDir, dataDirOf, nodeCount)
  if (other === undefined) return []
  const text = `${other.text}; use --nodes ${other.nodeCount}, or another --data-dir`
  if (other.lacksQuorum) throw new UsageError(text)
  return [text]
}

function placesOf(dataDir: string, nodeId: number) {
  const directory = join(dataDir, `node-${nodeId}`)
  return { directory, data: join(directory, 'data'), logFile: join(directory, 'ottla.log') }
}

/** Returns the configuration that a node has once it has read the users of its init file. */
function withUsers(config: BrokerConfig, users: readonly UserPassword[]): BrokerConfig {
  return users.length === 0 ? config : withLogins(config, users, '--init')
}

function configOf(plan: ClusterPlan, options: ClusterOptions, node: ClusterPlan['nodes'][number]) {
  return new BrokerConfig(clusterSettings(plan, node), givenSettings(options, node.id))
}

/**
 * Throws `ConfigError` for an invalid setting or a service's port that is in use, since the nodes
 * would only write that to their own logs.
 */
async function requireSettings(
  configs: readonly BrokerConfig[],
  host: string,
  network: Network,
): Promise<void> {
  for (const config of configs) {
    configuredAuthorizer(config)
    checkAccessRule(config)
    for (const { portKey } of enabledServices(config)) {
      const port = config.get(portKey) ?? 0
      await requireFreePorts(network, host, [port]).catch((error: unknown) => {
        if (!(error instanceof NetworkError)) throw error
        const reason = `cannot be used: ${error.message}`
        throw new ConfigError(portKey, String(port), reason, config.sourceOf(portKey))
      })
    }
  }
}

/** Returns undefined if the file does not exist. Throws `UsageError` if it is invalid. */
export function readClusterFile(disk: Disk, directory: string): ClusterFile | undefined {
  const path = join(directory, CLUSTER_FILE)
  const content = disk.readWhole(path)
  if (content === undefined) return undefined
  try {
    const file: unknown = JSON.parse(content.toString('utf8'))
    if (isClusterFile(file)) return file
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
  }
  throw new UsageError(
    `${path} is damaged; expected {"clusterId": "…"}. If another program wrote it, choose another --data-dir`,
  )
}

function isClusterFile(value: unknown): value is ClusterFile {
  return (
    typeof value === 'object' &&
    value !== null &&
    typeof Reflect.get(value, 'clusterId') === 'string' &&
    Object.keys(value).every((key) => key === 'clusterId' || key === 'control')
  )
}

async function planOf(
  { nodeCount, basePort, host, racks }: ClusterOptions,
  clusterId: string,
  network: Network,
): Promise<ClusterPlan> {
  const portsFrom = (first: number) => Array.from({ length: nodeCount }, (_, id) => first + id)
  const ports =
    basePort === 0
      ? await freePorts(network, host, nodeCount * 2)
      : [...portsFrom(basePort), ...portsFrom(basePort + CONTROLLER_PORT_DISTANCE)]
  return { clusterId, nodes: clusterNodes(host, ports, racks) }
}

/**
 * Checks the ports before the nodes start, since they would only report a conflict in their own
 * logs. Throws `UsageError`.
 */
async function requirePorts({ nodes }: ClusterPlan, host: string, network: Network): Promise<void> {
  const ports = nodes.flatMap(({ port, controllerPort }) => [port, controllerPort])
  try {
    await requireFreePorts(network, host, ports)
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error
    throw new UsageError(`${error.message}; choose others with --base-port`)
  }
}

function startNode(
  options: ClusterOptions,
  world: ClusterWorld,
  { plan, composed }: Layout,
  nodeId: number,
  heard: (message: FromNode) => void,
): Child {
  const node = plan.nodes.find(({ id }) => id === nodeId)
  if (node === undefined) throw new UsageError(`there is no node ${nodeId}`)
  const { directory, data, logFile } = placesOf(options.dataDir, nodeId)
  world.disk.makeDirectory(directory)
  const settings = composed
    ? []
    : [...clusterSettings(plan, node), ...givenSettings(options, nodeId)]
  const ofFile = composed && {
    [PLAN_VARIABLE]: JSON.stringify(nodePlanOf(composed.cluster, nodeId)),
  }
  const initFile = node.isBroker === false ? undefined : (composed?.cluster ?? options).initFile
  const start = options.inProcess ? world.startHere : world.startChild
  return start({
    script: world.script,
    args: [
      'serve',
      '--log-format',
      'json',
      ...(options.memory ? ['--memory'] : ['--data-dir', data]),
      ...(initFile === undefined ? [] : ['--init', initFile]),
      ...settings.flatMap(({ key, value }) => ['--set', `${key}=${value}`]),
    ],
    // KAFKA_… and OTTLA_… variables are dropped, since they are meant for a single broker.
    env: { ...withoutKafka(world.variables), OTTLA_SUPERVISED: '1', ...ofFile },
    logFile,
    heard: (message) => {
      if (isFromNode(message)) heard(message)
    },
  })
}

/** Returns what --with and --set mean for a node. Throws `ConfigError`. */
function givenSettings({ services, set, basePort }: ClusterOptions, nodeId: number): Setting[] {
  const portOf = (service: Service) => (basePort === 0 ? 0 : usualPortOfNode(service, nodeId))
  return [
    ...serviceSettings(servicesNamed(services, '--with'), portOf, '--with'),
    ...set.map((text) => settingOfNode(commandLineSetting(text), nodeId)),
  ]
}

function withoutKafka(variables: ClusterWorld['variables']): ClusterWorld['variables'] {
  return Object.fromEntries(
    Object.entries(variables).filter(([name]) => !/^(KAFKA_|OTTLA_|CLUSTER_ID$)/.test(name)),
  )
}

function isFromNode(message: unknown): message is FromNode {
  if (typeof message !== 'object' || message === null) return false
  const type: unknown = Reflect.get(message, 'type')
  return type === 'waiting' || type === 'notice' || type === 'ready' || type === 'view'
}
