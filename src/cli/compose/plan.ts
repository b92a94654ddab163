// Turns Compose files into the settings of nodes and registries on this machine.
import { randomUuid } from '#protocol'
import { hostPort } from '../../base/host-port.ts'
import { BrokerConfig } from '../../config/broker-config.ts'
import { ConfigError, type Setting } from '../../config/config-error.ts'
import type { TopicToCreate } from '../../config/create-topics.ts'
import { listenersOf, usesSasl, usesTls } from '../../config/listeners.ts'
import { flagSetting, optionSetting } from '../../config/settings.ts'
import type { Variables } from '../../config/variable-reader.ts'
import type { Clock, Network, Random } from '../../env/env.ts'
import { nodeHttp } from '../../env/node/http/http.ts'
import { quietLogger } from '../../env/quiet-logger.ts'
import type { AccessRules, PlacedNode, ScramUser } from '../../launch/cluster-spec.ts'
import { serviceSettings, servicesNamed } from '../../launch/service-settings.ts'
import type { Service } from '../../launch/table.ts'
import { ListenerTls } from '../../security/listener-tls.ts'
import { ListenerSasl } from '../../security/sasl/listener-sasl.ts'
import { UsageError } from '../usage-error.ts'
import type { Topic } from './broker-service.ts'
import { ClusterSetup } from './cluster-setup.ts'
import { clusterIdOf, clustersOf, isAt, type Member } from './clusters.ts'
import type { ListFolder } from './container.ts'
import { hostListeners, type Unusable } from './host-listeners.ts'
import { HostPorts } from './host-ports.ts'
import {
  isPortKey,
  keptSettings,
  nameOf,
  OF_THE_PLAN,
  requireKeptProtection,
} from './local-settings.ts'
import { clientPropertiesOf, nodeSettings, type PlacedCluster } from './node-settings.ts'
import { located, Notes } from './notes.ts'
import { type ProjectChoice, readProject } from './project.ts'
import { type Registry, registryOf, registryService, storeHostsOf } from './registry-service.ts'
import { type Services, servicesOf } from './services.ts'
import {
  type ClusterAt,
  gapRefusal,
  readCommands,
  runSetups,
  type SetupWorld,
} from './setup-commands.ts'
import { type ReadFile, refusal } from './values.ts'

const REGISTRY_PORT = 'ottla.schema.registry.port'
/** The time for all scripts. They run twice: to find the brokers, and then against their clusters. */
const MAX_SCRIPT_MS = 20_000
/** The most topics of one service that the start names. */
const MAX_LISTED = 50

export interface ComposeWorld {
  readonly readFile: ReadFile
  readonly listFolder: ListFolder
  readonly variables: Variables
  readonly network: Network
  readonly random: Random
  readonly clock: Clock
}

export interface ComposeRequest extends ProjectChoice {
  /** The values of --set, for all nodes. The ports of services go to the first broker alone. */
  readonly set: readonly string[]
  /** The settings of the options that stand for a key, for all nodes. */
  readonly optionSettings: readonly Setting[]
  /** The names after --with, for the first broker. */
  readonly services: readonly string[]
  readonly portOf: (service: Service) => number
  /** The topics of --topic, for the first cluster. */
  readonly topics: readonly TopicToCreate[]
  /** The file of --init, for the first cluster. */
  readonly initFile?: string | undefined
  /** The services of --skip-setup, whose commands change no cluster. */
  readonly skippedSetups?: readonly string[]
  /** Whether the clusters after the first are left out. */
  readonly isOneCluster: boolean
}

/** A node. Its address is the one for clients, or that of the quorum if it is no broker. */
export interface PlannedNode extends PlacedNode {
  readonly service: string
  readonly isBroker: boolean
}

export interface PlannedCluster {
  readonly clusterId: string
  readonly nodes: readonly PlannedNode[]
  readonly topics: readonly Topic[]
  readonly users: readonly ScramUser[]
  readonly rules: AccessRules | undefined
  readonly initFile: string | undefined
  readonly registries: readonly Registry[]
}

export interface ComposePlan {
  readonly clusters: readonly PlannedCluster[]
  /** Lines for the user: what is started, and what is left out. */
  readonly notes: readonly string[]
}

interface Planning extends Services {
  readonly world: ComposeWorld
  readonly ports: HostPorts
  readonly notes: Notes
  readonly given: readonly Setting[]
  /** Returns the cluster that a client reaches at these hosts, or else the usual one. */
  readonly clusterAt: (hosts: readonly string[], service: string) => readonly Member[] | undefined
  readonly setups: ReadonlyMap<readonly Member[], ClusterSetup>
}

/** Rejects with `UsageError` for a file that cannot be used, and `ConfigError` for --set. */
export async function planCompose(
  request: ComposeRequest,
  world: ComposeWorld,
): Promise<ComposePlan> {
  return planProject(request, world, false).catch((error: unknown) => {
    if (!(error instanceof UsageError)) throw error
    // The file may need variables that its images ignore.
    return planProject(request, world, true).catch(() => Promise.reject(error))
  })
}

async function planProject(request: ComposeRequest, world: ComposeWorld, isLenient: boolean) {
  const { composeFiles } = request
  const notes = new Notes()
  const project = readProject(request, world.variables, world.readFile)
  const ofReading = scriptWorld(world)
  const services = await servicesOf(
    project,
    composeFiles[0] ?? '',
    world.readFile,
    notes,
    isLenient,
    (it) => readCommands(it, ofReading),
  )
  const groups = clustersOf(services.brokers)
  const planning: Planning = {
    ...services,
    world,
    notes,
    ports: new HostPorts(world.network, services.active),
    given: givenSettings(request),
    clusterAt: (hosts, service) =>
      groups.find((members) => isAt(members, hosts)) ??
      groups.find((members) => members.some(({ container }) => container.name === service)) ??
      groups[0],
    setups: new Map(groups.map((members) => [members, firstSetup(members)])),
  }
  const setupAt: ClusterAt = (...at) => planning.setups.get(planning.clusterAt(...at)!)!
  const { skippedSetups = [] } = request
  const stray = skippedSetups.find((name) => !project.services.has(name))
  if (stray !== undefined) throw new UsageError(`--skip-setup ${stray}: there is no such service`)
  notes.list('services whose setup is skipped', ...skippedSetups)
  const followed = services.active.filter(({ name }) => !skippedSetups.includes(name))
  const started = new Set(followed).difference(new Set(services.others))
  await runSetups(followed, started, setupAt, scriptWorld(world), notes)
  const clusters: PlannedCluster[] = []
  const unusable: Unusable[] = []
  for (const members of groups) {
    const isFirst = clusters.length === 0
    const placed =
      isFirst || !request.isOneCluster ? await place(members, planning, unusable) : undefined
    if (placed === undefined) {
      const registries = registriesAt(members, planning)
      const left = [...members.map(({ container }) => container), ...registries]
      notes.leaveOut('services', ...left.map(({ name }) => name))
    } else {
      clusters.push(await planCluster(members, placed, planning, isFirst ? request : undefined))
    }
  }
  if (clusters.length === 0) throw refusal(unusable[0]!.place, unusable[0]!.cause)
  for (const { place, cause } of unusable) notes.warn(place, cause)
  return { clusters, notes: [...clusters.map(summaryOf), ...notes.lines] }
}

function scriptWorld({ clock, listFolder }: ComposeWorld): SetupWorld {
  return { clock, listFolder, deadline: clock.monotonicMs() + MAX_SCRIPT_MS }
}

function givenSettings({ optionSettings, set, services, portOf }: ComposeRequest): Setting[] {
  const settings = [...optionSettings.map(optionSetting), ...set.map(flagSetting)]
  const refused = settings.find(({ key }) => OF_THE_PLAN.test(key) || /^log\.dirs?$/.test(key))
  if (refused !== undefined) {
    throw new ConfigError(refused.key, '', 'cannot be set together with --compose', '--set')
  }
  return [...serviceSettings(servicesNamed(services, '--with'), portOf, '--with'), ...settings]
}

/** Gives the nodes their ports. Resolves to undefined, and adds the cause, if none can serve. */
async function place(members: readonly Member[], planning: Planning, causes: Unusable[]) {
  const { ports, world } = planning
  const brokers = members.filter(({ isBroker }) => isBroker)
  if (brokers.length === 0) {
    const { name, place } = members[0]!.container
    causes.push({ place, cause: `the controller ${name} has no broker` })
    return undefined
  }
  const { byBroker, unusable } = await hostListeners(brokers, planning)
  causes.push(...unusable)
  if ([...byBroker.values()].every((listeners) => listeners.length === 0)) return undefined
  const nodes = members.map(async (member) => ({
    member,
    listeners: byBroker.get(member) ?? [],
    forBrokers: member.isBroker ? await ports.free() : undefined,
    forQuorum: member.isController && members.length > 1 ? await ports.free() : undefined,
  }))
  const password = randomUuid(world.random)
  return { id: clusterIdOf(members), password, nodes: await Promise.all(nodes) }
}

/** Plans a cluster. Only the first one gets `request`, and with it its topics and services. */
async function planCluster(
  members: readonly Member[],
  placed: PlacedCluster,
  planning: Planning,
  request: ComposeRequest | undefined,
): Promise<PlannedCluster> {
  const { notes, ports, world } = planning
  const client = clientPropertiesOf(placed)
  const registries = await registriesOf(members, client, planning)
  const brokers = placed.nodes.filter(({ listeners }) => listeners.length > 0)
  const nodes: PlannedNode[] = []
  for (const node of placed.nodes) {
    const { member, listeners, forBrokers, forQuorum } = node
    const { container, id, isBroker } = member
    const hasServices = request !== undefined && node === brokers[0]
    const given = planning.given.filter(({ key, source }) => {
      const isSecondRegistry = key === REGISTRY_PORT && source === '--with' && registries.length > 0
      return !isPortKey(key) || (hasServices && !isSecondRegistry)
    })
    if (hasServices && brokers.length > 1 && given.some(({ key }) => isPortKey(key))) {
      notes.list('the only node with the ports of --with and --set', container.name)
    }
    const own = [...keptSettings(member, notes), ...(await servicePorts(member, planning))]
    const settings = nodeSettings(placed, node, [...own, ...given])
    try {
      requireKeptProtection(member, given)
      await requireSecurity(settings, world)
    } catch (error) {
      throw located(container, error)
    }
    const { host, port } = listeners[0] ?? forBrokers ?? forQuorum!
    const facts = {
      controllerPort: forQuorum?.port ?? 0,
      bootstrapServer: listeners[0] && hostPort(listeners[0].advertisedHost, port),
    }
    nodes.push({ id, service: container.name, isBroker, settings, host, port, ...facts })
  }
  for (const container of [
    ...members.map((it) => it.container),
    ...registriesAt(members, planning),
  ]) {
    const left = ports.leftOf(container).map(({ port, target }) => String(port || target))
    notes.leaveOut('ports', ...left)
  }
  const setup = planning.setups.get(members)!
  return {
    clusterId: placed.id,
    nodes,
    topics: topicsOf(
      request?.topics ?? [],
      setup,
      nodes.filter(({ isBroker }) => isBroker).length,
      notes,
    ),
    users: setup.users,
    rules: rulesOf(setup, nodes),
    initFile: request?.initFile ?? members.find(({ initFile }) => initFile)?.initFile,
    registries,
  }
}

/** Returns what a cluster has before any script runs. Of two topics of one name, the first counts. */
function firstSetup(members: readonly Member[]): ClusterSetup {
  const setup = new ClusterSetup()
  for (const { container, topics, users } of members) {
    for (const topic of topics) setup.addTopic({ origin: container.name, ...topic })
    setup.users.push(...users)
  }
  return setup
}

/** Returns and lists the topics, with no more replicas than there are brokers. */
function topicsOf(
  given: readonly TopicToCreate[],
  setup: ClusterSetup,
  brokerCount: number,
  notes: Notes,
): Topic[] {
  const names = new Set(given.map(({ name }) => name))
  const ofFile = [...setup.topics.values()].filter(({ name }) => !names.has(name))
  for (const [origin, topics] of Map.groupBy(ofFile, (topic) => topic.origin)) {
    const shown = topics
      .slice(0, MAX_LISTED)
      .map(({ name, partitionCount: count }) =>
        count > 1 ? `${name} (${count} partitions)` : name,
      )
    const more = topics.length > MAX_LISTED ? [`and ${topics.length - MAX_LISTED} more`] : []
    notes.list(`topics from ${origin}`, ...shown, ...more)
  }
  const fitting = ofFile.map(({ origin: _, ...topic }) => {
    if (topic.replicationFactor <= brokerCount) return topic
    notes.list('topics with fewer replicas than asked for, one on each broker', topic.name)
    return { ...topic, replicationFactor: brokerCount }
  })
  const firsts = given.filter(({ name }) => names.delete(name))
  return [...firsts.map((topic) => ({ replicationFactor: -1, ...topic })), ...fitting]
}

function rulesOf(
  { acls, quotas, aclSource }: ClusterSetup,
  nodes: readonly PlannedNode[],
): AccessRules | undefined {
  const lacksAuthorizer = ({ settings }: PlannedNode) =>
    new BrokerConfig(settings).get('authorizer.class.name') === ''
  const isMoot = acls.length > 0 && nodes.filter(({ isBroker }) => isBroker).some(lacksAuthorizer)
  if (isMoot && aclSource !== undefined) {
    const cause = 'a broker has no authorizer, so it would refuse this ACL'
    throw gapRefusal({ place: aclSource.place, cause }, aclSource.service)
  }
  return acls.length + quotas.length > 0 ? { acls, quotas } : undefined
}

function registriesAt(members: readonly Member[], { registries, clusterAt }: Planning) {
  return registries.filter((it) => clusterAt(storeHostsOf(it), it.name) === members)
}

/** Returns a registry for each published port: of the services, and of those that brokers have. */
async function registriesOf(
  members: readonly Member[],
  client: ReadonlyMap<string, string>,
  planning: Planning,
): Promise<Registry[]> {
  const { ports, notes } = planning
  const registries: Registry[] = []
  for (const container of registriesAt(members, planning)) {
    const registry = await registryService(container, client, notes).catch((error: unknown) => {
      throw located(container, error)
    })
    const published = ports.leadingTo(container, registry.port)
    for (const at of published)
      registries.push({ ...registry, ...(await ports.take(container, at)) })
    if (published.length > 0) continue
    notes.list('on a free port, since they publish none', container.name)
    registries.push({ ...registry, ...(await ports.free()) })
  }
  for (const { container, registryPorts } of members) {
    for (const at of registryPorts.flatMap((port) => ports.leadingTo(container, port))) {
      registries.push({
        ...(await registryOf(client)).options,
        ...(await ports.take(container, at)),
      })
    }
  }
  return registries
}

/** Returns the settings that start a broker's published services, and its REST Proxy. */
async function servicePorts({ container, config, proxyPorts }: Member, { ports, notes }: Planning) {
  const settings: Setting[] = []
  const [proxy] = proxyPorts.flatMap((port) => ports.leadingTo(container, port)).slice(-1)
  const ofProxy = proxy && { key: 'ottla.http.port', value: String(proxy.target), source: '' }
  for (const setting of [
    ...config.settings.filter(({ key }) => isPortKey(key)),
    ofProxy ?? [],
  ].flat()) {
    const [at] = ports.leadingTo(container, Number(setting.value))
    if (at === undefined) notes.leaveOut('settings', `${nameOf(setting)} (port ${setting.value})`)
    else {
      const { port } = await ports.take(container, at)
      settings.push({ key: setting.key, value: String(port), source: at.place })
    }
  }
  return settings
}

/** Rejects with `ConfigError` if a listener lacks its users or its certificate. */
async function requireSecurity(settings: readonly Setting[], world: ComposeWorld): Promise<void> {
  const config = new BrokerConfig(settings)
  const none = () => undefined
  const credentials = { credentialOf: none, saltSecret: none, tokenOf: none }
  // The listener of Event Hubs has the security of another one.
  const own = listenersOf(config).filter(({ lender }) => lender === undefined)
  for (const { name: listener, securityProtocol } of own) {
    if (usesTls(securityProtocol))
      await new ListenerTls(config, world.readFile, listener).settings()
    if (usesSasl(securityProtocol)) {
      new ListenerSasl({
        ...world,
        http: nodeHttp,
        config,
        logger: quietLogger,
        credentials,
        listener,
      })
    }
  }
}

function summaryOf({ nodes, registries }: PlannedCluster): string {
  const ofNodes = nodes.map(({ service, id, isBroker, host, port }) =>
    isBroker
      ? `${service} (node ${id}) at ${hostPort(host, port)}`
      : `${service} (controller ${id})`,
  )
  const ofRegistries = registries.map(({ host, port }) => `a registry at ${hostPort(host, port)}`)
  return `starting ${[...ofNodes, ...ofRegistries].join(', ')}`
}
