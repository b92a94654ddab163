import { ErrorCode, KafkaError, randomUuid } from '#protocol'
import { assert } from '../base/assert.ts'
import {
  listenersOf,
  type NodeListener,
  nodeListeners,
  registeredEndpoints,
} from '../config/listeners.ts'
import { hasRole, isAlone, servedListeners } from '../config/node-roles.ts'
import { NodeLogin, type NodeLoginOptions } from '../security/node-login.ts'
import { ClockComparison } from './clock-comparison.ts'
import { BrokerLifecycle, type BrokerLifecycleOptions } from './controller/broker-lifecycle.ts'
import { BrokerPresence } from './controller/broker-presence.ts'
import { Controller } from './controller/controller.ts'
import { ControllerChannel } from './controller/controller-channel.ts'
import type { ControllerOptions } from './controller/controller-options.ts'
import { registeredFeatures } from './controller/features.ts'
import { ReplicaReview } from './controller/replica-review.ts'
import { DiskWatch } from './disk-watch.ts'
import type { LogManager } from './log/log-manager.ts'
import { setMetadataAside } from './lost-metadata.ts'
import { followBrokerConfigs } from './metadata/broker-configs.ts'
import { MetadataStore } from './metadata/metadata-store.ts'
import { OlderCallers } from './older-callers.ts'
import { type BrokerOptions, noFile } from './options.ts'
import { BrokerPeers } from './peer/broker-peers.ts'
import { MovingPeer } from './peer/moving-peer.ts'
import { Peers } from './peer/peers.ts'
import { AdaptiveTimeouts } from './quorum/adaptive-timeouts.ts'
import { readFirstRecords } from './quorum/first-records.ts'
import { LastLeader } from './quorum/last-leader.ts'
import { MissingVoters } from './quorum/missing-voters.ts'
import { quorumPlace } from './quorum/quorum-config.ts'
import { RaftDriver } from './quorum/raft-driver.ts'
import type { RaftDriverOptions } from './quorum/raft-driver-options.ts'
import { SoleVoterGuard } from './quorum/sole-voter-guard.ts'
import { Reachability } from './reachability.ts'
import { PeerLeader } from './replica/follower/peer-leader.ts'
import type { PartitionAlterations } from './replica/leader/isr-changes.ts'
import { ReplicaManager } from './replica/replica-manager.ts'
import type { OpenListener } from './server/server.ts'
import { SettingsWatch, type SettingsWatchOptions } from './settings-watch.ts'

/** The listeners of this node that are open. The lists are filled as the listeners open. */
export interface OpenListeners {
  readonly ofController: OpenListener[]
  readonly ofClients: OpenListener[]
}

/** A single broker is called on its port for clients, who must not be able to stop it later on. */
const PLAIN_HEED_MS = 10_000
/** A leader answers each fetch sooner, so a connection that is silent for this long is in doubt. */
const STALLED_MS = 1_000

/** What the steps of `makeNode` share. */
type NodeContext = ReturnType<typeof makeContext>

/**
 * Creates this node's part in the cluster: metadata, quorum, connections to other nodes, replicas
 * and controller.
 */
export function makeNode(
  options: BrokerOptions,
  logs: LogManager,
  open: OpenListeners,
  failed: (error: Error) => void,
) {
  const node = makeContext(options, logs, () => metadataLog.isCaughtUp)
  const { env, config, clock, brokerId, metadata, timeouts } = node
  const { toBrokers, toControllers } = nodeLogins(options)
  const [brokers, controllers] = [makePeers(node, toBrokers), makePeers(node, toControllers)]
  const lastLeader = new LastLeader(clock, () => controller.brokers.longestSessionMs)
  const guard = makeGuard(node, failed)
  const metadataLog: RaftDriver = makeMetadataLog(node, open, {
    ...{ peers: controllers, lastLeader, guard, failed },
    setAside: (lost) => setMetadataAside(replicas.truncated, env.logger, lost),
  })
  logs.tasks.metadataLog = () => metadataLog.log
  const channel = isAlone(config)
    ? undefined
    : new ControllerChannel({
        clock,
        brokerId,
        metadata,
        controller: () => controller,
        leaderEndpoint: () => metadataLog.leaderEndpoint,
        peers: controllers,
        requestTimeoutMs: () => config.get('controller.quorum.request.timeout.ms'),
      })
  metadata.subscribe(() => channel?.leaveFormerLeader())
  const silentLeaders = () => replicas.silentLeaders
  const lifecycle =
    channel && makeLifecycle(node, open, metadataLog, { channel, silentLeaders, failed })
  const listenerName = nodeListeners(config).ofBrokers?.name ?? ''
  const brokerAt = (id: number) =>
    new MovingPeer(brokers, () => metadata.current.brokers.get(id)?.endpoints.get(listenerName))
  renewConnections(node, brokers, listenerName)
  const replicas: ReplicaManager = makeReplicas(node, channel, lifecycle, brokerAt)
  // The replicas must subscribe to the metadata before the coordinators, so that the log of a
  // partition is already being opened when a coordinator learns of it.
  replicas.start()
  const controller: Controller = makeController(node, {
    metadataLog,
    lastLeader,
    partitions: replicas,
    remote: channel,
  })
  const sessionMs = () => {
    const givenMs = lifecycle?.lease.sessionMs ?? 0
    return Math.max(node.sessionMsOf(brokerId), Number.isFinite(givenMs) ? givenMs : 0)
  }
  const machine = { clock: node.connectionClock ?? clock, logger: env.logger }
  const diskWatch = new DiskWatch({ logs, replicas, metadataLog, sessionMs, ...machine })
  return {
    brokerId,
    metadata,
    metadataLog,
    channel,
    lifecycle,
    replicas,
    controller,
    brokerAt,
    diskWatch,
    guard,
    missingVoters: makeMissingVoters(node, metadataLog, brokerAt, controllers),
    timeouts,
    clocks: node.clocks,
    peers: [brokers, controllers],
    ...makeReviews(node, metadataLog, channel, { brokers, controllers, listenerName }),
  }
}

/** Creates the parts that check the settings, addresses and releases of nodes, and internal topics. */
function makeReviews(
  {
    env,
    config,
    clock,
    connectionClock,
    brokerId,
    metadata,
    clocks,
    readFile = noFile,
  }: NodeContext,
  metadataLog: RaftDriver,
  channel: ControllerChannel | undefined,
  peers: Pick<SettingsWatchOptions, 'brokers' | 'controllers' | 'listenerName'>,
) {
  const logger = env.logger.child({ room: 'controller' })
  const shared = { clock: connectionClock ?? clock, logger, config, brokerId, metadata }
  const voters = () => metadataLog.raft.voters.voters
  const settingsWatch = new SettingsWatch({ ...shared, ...peers, voters, clocks, readFile })
  const leaderId = () => metadataLog.leaderId
  const reachability = new Reachability({ ...shared, ...peers, voters, leaderId })
  const olderCallers = new OlderCallers({ ...shared, ...peers, voters })
  const replicaReview =
    channel &&
    new ReplicaReview({
      ...shared,
      settings: () => settingsWatch.own,
      addReplicas: (topics) => channel.addReplicas(topics),
    })
  return { settingsWatch, reachability, olderCallers, replicaReview }
}

function makeContext(options: BrokerOptions, logs: LogManager, isController: () => boolean) {
  const { env, config, mayFail, clusterClock: clock = env.clock } = options
  const brokerId = config.get('node.id')
  const [firstDirectory] = logs.directories
  assert(firstDirectory !== undefined, 'there is a log directory')
  const metadata = new MetadataStore(logs.clusterId)
  followBrokerConfigs(metadata, config, { brokerId, logger: env.logger })
  const timeouts = isAlone(config)
    ? undefined
    : new AdaptiveTimeouts({
        clock,
        logger: env.logger.child({ room: 'controller' }),
        config,
        isController,
        mayFail,
      })
  const sessionMsOf = (id: number) =>
    timeouts?.sessionMsOf(id) ?? config.get('broker.session.timeout.ms')
  const clocks = new ClockComparison({
    clock,
    logger: env.logger.child({ room: 'controller' }),
    nodeId: brokerId,
    isShared: isAlone(config) || mayFail !== undefined,
  })
  logs.tasks.ownTimeMs = () => clocks.expiryTimeOf(brokerId)
  logs.tasks.othersLackRoom = () =>
    [...metadata.current.brokers.values()].some(({ lacksRoom }) => lacksRoom)
  const parts = { clock, logs, firstDirectory, brokerId, metadata, timeouts, sessionMsOf, clocks }
  return { ...options, ...parts }
}

function makePeers(node: NodeContext, login: NodeLogin | undefined): Peers {
  const { env, config, clock } = node
  return new Peers({
    clock,
    awakeClock: node.timeouts?.awakeClock,
    network: env.network,
    logger: env.logger.child({ room: 'client' }),
    config,
    clusterId: node.logs.clusterId,
    nodeId: node.brokerId,
    login,
  })
}

function makeMetadataLog(
  node: NodeContext,
  open: OpenListeners,
  parts: Pick<RaftDriverOptions, 'peers' | 'lastLeader' | 'guard' | 'setAside' | 'failed'>,
): RaftDriver {
  const { env, config, clock, timeouts, onWaiting } = node
  const { path: directory, directoryId, wasClean } = node.firstDirectory
  return new RaftDriver({
    env: { ...env, clock, disk: node.logs.disk },
    config,
    directory,
    clusterId: node.logs.clusterId,
    nodeId: node.brokerId,
    directoryId,
    wasClean,
    place: () => quorumPlace(config, open.ofController, directoryId, node.hostname),
    timeouts,
    onWaiting,
    ...parts,
  })
}

/** Returns undefined for nodes in one process, and for one whose port nobody else can know. */
function makeGuard(node: NodeContext, failed: (error: Error) => void): SoleVoterGuard | undefined {
  const { env, config, connectionClock: clock = node.clock, knownLeader, onWaiting } = node
  const { ofController, ofClients } = servedListeners(config)
  const isPlain = isAlone(config)
  const startsAtOnce = isPlain || config.get('ottla.storage') === 'memory'
  const [listener] = isPlain ? ofClients : ofController
  if (node.clusterClock !== undefined || !listener?.port) return undefined
  return new SoleVoterGuard({
    ...{ clock, knownLeader, onWaiting, failed },
    logger: env.logger.child({ room: 'quorum' }),
    clusterId: node.logs.clusterId,
    nodeId: node.brokerId,
    directory: node.firstDirectory.path,
    // A leader calls twice per fetch timeout.
    listenMs: startsAtOnce ? 0 : 0.75 * config.get('controller.quorum.fetch.timeout.ms'),
    heedMs: isPlain ? PLAIN_HEED_MS : Number.POSITIVE_INFINITY,
  })
}

function makeMissingVoters(
  { env, clock, clusterClock, metadata }: NodeContext,
  metadataLog: RaftDriver,
  brokerAt: (id: number) => MovingPeer,
  controllers: Peers,
): MissingVoters | undefined {
  if (clusterClock !== undefined) return undefined
  const raft = () => metadataLog.raft
  const voterAt = (id: number) =>
    new MovingPeer(controllers, () => raft().voters.byId(id)?.endpoint)
  const peers = [new BrokerPeers(voterAt), new BrokerPeers(brokerAt)]
  const logger = env.logger.child({ room: 'quorum' })
  return new MissingVoters({ clock, logger, metadata, peers, raft })
}

/** Returns undefined if this node is no broker. */
function makeLifecycle(
  node: NodeContext,
  open: OpenListeners,
  metadataLog: RaftDriver,
  parts: Pick<BrokerLifecycleOptions, 'channel' | 'silentLeaders' | 'failed'>,
): BrokerLifecycle | undefined {
  const { config, clock, logs, brokerId, metadata } = node
  if (!hasRole(config, 'broker')) return undefined
  return new BrokerLifecycle({
    clock,
    logger: node.env.logger.child({ room: 'controller' }),
    brokerId,
    metadata,
    registration: () => registration(node, logs, open),
    // The controller treats a disk that hangs like one that is full.
    lacksRoom: () =>
      logs.lacksRoom || logs.directories.some((it) => it.isHung || it.lacksDescriptors),
    maxPartitions: () => config.memory.maxPartitions,
    isCordoned: () => logs.areAllCordoned,
    mayHaveController: () => metadataLog.mayHaveLeader(),
    followedAtMs: () => metadataLog.raft.leaderState?.majorityFollowedAtMs(clock.monotonicMs()),
    maySleepAlone: node.clusterClock === undefined,
    awakeClock: node.timeouts?.awakeClock,
    grownSessionMs: () => node.sessionMsOf(metadata.current.controllerId),
    heartbeatMs: () => config.get('broker.heartbeat.interval.ms'),
    pollMs: node.lifecyclePollMs,
    registrationTimeoutMs: config.get('initial.broker.registration.timeout.ms'),
    ...parts,
  })
}

function makeReplicas(
  { env, config, clock, logs, brokerId, metadata, sessionMsOf, clocks }: NodeContext,
  channel: ControllerChannel | undefined,
  lifecycle: BrokerLifecycle | undefined,
  brokerAt: (id: number) => MovingPeer,
): ReplicaManager {
  return new ReplicaManager({
    clock,
    random: env.random,
    logger: env.logger.child({ room: 'replica' }),
    config,
    logs,
    metadata,
    brokerId,
    clocks,
    alterations: channel ?? noFollowers,
    isInTouch: () => lifecycle?.lease.isValid ?? true,
    hasYielded: () => lifecycle?.lease.hasYielded ?? false,
    lease: lifecycle?.lease,
    followerReports: lifecycle && { sessionMsOf, unanswered: () => lifecycle.unansweredFollowers },
    connect: (leaderId) => new PeerLeader(brokerAt(leaderId)),
  })
}

function makeController(
  { env, config, clock, logs, firstDirectory, brokerId, metadata, timeouts }: NodeContext,
  parts: Pick<ControllerOptions, 'metadataLog' | 'lastLeader' | 'partitions' | 'remote'>,
): Controller {
  const listenerName = nodeListeners(config).ofBrokers?.name
  const presence =
    parts.remote === undefined || !hasRole(config, 'controller')
      ? undefined
      : new BrokerPresence({ clock, network: env.network, metadata, brokerId, listenerName })
  presence?.start()
  return new Controller({
    clock,
    random: env.random,
    logger: env.logger.child({ room: 'controller' }),
    config,
    brokerId,
    timeouts,
    store: metadata,
    presence,
    ignoresCase: logs.directories.some(({ ignoresCase }) => ignoresCase),
    firstRecords: () => readFirstRecords(env.disk, firstDirectory.path),
    ...parts,
  })
}

/**
 * Fails the requests to a broker when it is fenced, since it may hang. One that stops still serves its
 * followers, so only stalled requests fail. Once a broker is back, it and the others give up the
 * stalled connections between them: TCP may wait many seconds before it tries those again.
 */
function renewConnections(
  { metadata, brokerId }: NodeContext,
  peers: Peers,
  listener: string,
): void {
  let before = metadata.current.brokers
  metadata.subscribe(() => {
    const { brokers } = metadata.current
    if (brokers === before) return
    for (const [id, broker] of brokers) {
      const [was, endpoint] = [before.get(id), broker.endpoints.get(listener)]
      if (was === undefined || was === broker || endpoint === undefined) continue
      if (broker.fenced && !was.fenced)
        peers.interrupt(endpoint, broker.inControlledShutdown ? STALLED_MS : undefined)
      if (id === brokerId || !broker.fenced)
        peers.interrupt(id === brokerId ? undefined : endpoint, STALLED_MS)
    }
    before = brokers
  })
}

/** Returns what this broker registers with the cluster. */
export function registration(
  { env, config, hostname = 'localhost' }: BrokerOptions,
  logs: LogManager,
  { ofClients }: OpenListeners,
) {
  const listeners = listenersOf(config).map((listener) => {
    const port = ofClients.find(({ name }) => name === listener.name)?.port
    return port === undefined ? listener : { ...listener, port }
  })
  return {
    brokerId: config.get('node.id'),
    rack: config.get('broker.rack'),
    incarnationId: randomUuid(env.random),
    endpoints: registeredEndpoints(listeners, hostname),
    supportedFeatures: registeredFeatures,
    directoryIds: logs.directories
      .filter(({ offline }) => offline === undefined)
      .map(({ directoryId }) => directoryId),
    mayHaveLost: logs.mayHaveLost,
    keptLogs: logs.keptLogs(),
  }
}

/**
 * Returns how this node authenticates to others. Throws `ConfigError` if required credentials are
 * missing.
 */
export function nodeLogins({ env, config, readFile = noFile, clusterClock }: BrokerOptions) {
  if (isAlone(config)) return {}
  const { ofBrokers, ofControllers } = nodeListeners(config)
  const { random } = env
  const clock = clusterClock ?? env.clock
  const loginTo = (
    listener: NodeListener | undefined,
    mechanismKey: NodeLoginOptions['mechanismKey'],
  ) => listener && new NodeLogin({ config, clock, random, readFile, listener, mechanismKey })
  return {
    toBrokers: loginTo(ofBrokers, 'sasl.mechanism.inter.broker.protocol'),
    toControllers: loginTo(ofControllers, 'sasl.mechanism.controller.protocol'),
  }
}

/**
 * In a single-node cluster partitions have no followers, so their in-sync replicas never change.
 */
const noFollowers: PartitionAlterations = {
  alterPartition: () => Promise.reject(new KafkaError(ErrorCode.NOT_CONTROLLER)),
}
