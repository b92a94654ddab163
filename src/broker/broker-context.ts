import type { BrokerConfig } from '../config/broker-config.ts'
import { hasRole } from '../config/node-roles.ts'
import { configuredAuthorizer } from '../security/acls/configured-authorizer.ts'
import { JustFenced } from './api/just-fenced.ts'
import { LikeRefusals } from './api/like-refusals.ts'
import { LingeringBrokers } from './api/lingering-brokers.ts'
import type { BrokerContext } from './api/request-context.ts'
import { TopicClients } from './api/topic-clients.ts'
import { ControllerService } from './controller/controller-service.ts'
import { makeCoordinators } from './coordinators.ts'
import type { GroupCoordinator } from './group/group-coordinator.ts'
import { GroupPositions } from './group/group-positions.ts'
import { securityProblem } from './listener-security.ts'
import { CheckPool } from './log/checker/check-pool.ts'
import { cordonedProblem } from './log/directories/cordoned-directories.ts'
import type { LogManager } from './log/log-manager.ts'
import { Mirrors } from './mirror/mirrors.ts'
import type { makeNode } from './node.ts'
import type { BrokerOptions } from './options.ts'
import { BrokerPeers } from './peer/broker-peers.ts'
import { AutoJoin, whenVoteIsNeeded } from './quorum/auto-join.ts'
import { QuorumAdministration } from './quorum/quorum-administration.ts'
import { ClientQuotas } from './quota/client-quotas.ts'
import { ConnectionRates } from './quota/connection-rates.ts'
import { Backlogs } from './replica/backlog/backlogs.ts'
import { FetchSessions } from './replica/fetch/fetch-sessions.ts'
import { BackPressure } from './replica/produce/back-pressure.ts'
import { MisplacedKeys } from './replica/produce/misplaced-keys.ts'
import { ProducerChecks } from './replica/produce/producer-checks.ts'
import { SchemaChecks } from './replica/produce/schema-checks.ts'
import { servedApis } from './served-apis.ts'
import { ForwardedRequests } from './server/forwarded-requests.ts'
import { Forwarder } from './server/forwarder.ts'
import { ClientTelemetry } from './telemetry/client-telemetry.ts'
import { TransactionService } from './txn/transaction-service.ts'

/** Creates everything that requests of clients use. Nothing runs yet. */
export function makeBrokerContext(
  options: BrokerOptions,
  node: ReturnType<typeof makeNode>,
  logs: LogManager,
) {
  const { env, config, connectionClock = env.clock } = options
  const { random, logger } = env
  const clock = options.clusterClock ?? env.clock
  const { brokerId, metadata, metadataLog, channel, replicas, controller } = node
  const coordinators = makeCoordinators(options, node)
  const { transactions, localMarkers, shareCoordinator, leaseManager } = coordinators
  const quotas = new ClientQuotas(config, connectionClock)
  metadata.subscribe(({ clientQuotas }) => quotas.setLimits(clientQuotas))
  const connectionRates = new ConnectionRates(config, connectionClock, metadata)
  const quorum = new QuorumAdministration(metadataLog, clock)
  const leaders = new BrokerPeers(node.brokerAt)
  const peer = (id: number) => leaders.to(id)
  const backlogs = new Backlogs({ clock: connectionClock, brokerId, metadata, replicas, peer })
  const { checks, positions } = makeProducerChecks(options, node, coordinators.groups)
  replicas.checks = checks
  const topicClients = new TopicClients(connectionClock, metadata)
  const broker: BrokerContext = {
    brokerId,
    clock: connectionClock,
    logger: logger.child({ room: 'api' }),
    logLevels: options.logLevels,
    config,
    metadata,
    replicas,
    checkPool: makeCheckPool(options),
    controller,
    quorum,
    ...coordinators,
    backlogs,
    misplacedKeys: checks.misplacedKeys,
    mirrors:
      options.startMirroring &&
      new Mirrors(options.startMirroring, { env, config, clock: connectionClock, logs, ...node }),
    fetchSessions: new FetchSessions(config, connectionClock, random),
    topicClients,
    justFenced: new JustFenced(connectionClock, metadata),
    lingering: new LingeringBrokers(connectionClock, metadata),
    likeRefusals: config.release && new LikeRefusals(config.release.name),
    settingsWatch: node.settingsWatch,
    reachability: node.reachability,
    telemetry: new ClientTelemetry(connectionClock, random, config, metadata),
    control: [
      metadataLog,
      quorum,
      new ControllerService(controller, metadata),
      new TransactionService({ clock, transactions, local: localMarkers }),
      shareCoordinator,
      leaseManager,
      node.replicas,
      backlogs,
      positions,
      topicClients,
      node.diskWatch,
      ...[node.settingsWatch, node.reachability, node.olderCallers],
      checks.misplacedKeys,
      ...(channel === undefined
        ? []
        : [new ForwardedRequests(servedApis(options), quotas, () => broker)]),
    ],
    authorizer: configuredAuthorizer(config),
    configProblem: async (altered, changed) => {
      // Only what has changed is checked: rotating certificates must not fail because a cordoned
      // directory is gone, nor the other way round.
      const isCordoning = changed.includes('cordoned.log.dirs')
      const problem = isCordoning ? cordonedProblem(altered, options.dataDirs) : undefined
      return problem ?? securityProblem(options, altered, changed)
    },
  }
  const forwarder =
    channel === undefined
      ? undefined
      : new Forwarder({
          clock: connectionClock,
          config,
          metadata,
          controller,
          channel,
          partitions: replicas,
        })
  return {
    ...node,
    ...coordinators,
    /** Adds this controller to the voters. It is undefined unless the node should join. */
    autoJoin: makeAutoJoin(config, { clock, logger }, node),
    forwarder,
    quotas,
    connectionRates,
    context: broker,
  }
}

function makeCheckPool(options: BrokerOptions): CheckPool | undefined {
  const { env, connectionClock: clock = env.clock, startChecker: startThread } = options
  const logger = env.logger.child({ room: 'log' })
  // The pool has one thread more than cores.
  const cores = Math.min(options.cores ?? 1, options.config.memory.budgets.checkThreads - 1)
  return startThread && cores > 0 ? new CheckPool({ startThread, cores, clock, logger }) : undefined
}

function makeAutoJoin(
  config: BrokerConfig,
  { clock, logger }: Pick<BrokerContext, 'clock' | 'logger'>,
  { metadataLog, metadata }: ReturnType<typeof makeNode>,
): AutoJoin | undefined {
  if (!hasRole(config, 'controller')) return undefined
  const whenNeeded = config.get('ottla.joinable.enable') && whenVoteIsNeeded(metadataLog, metadata)
  return new AutoJoin(clock, logger.child({ room: 'quorum' }), {
    joinVoters: async () => {
      if (wantsVote(config) || metadataLog.isRejoining) return metadataLog.joinVoters()
      return whenNeeded ? whenNeeded.joinVoters() : 'not wanted'
    },
  })
}

/**
 * Reports whether this node should add itself to the voters. A configured voter does: with an empty
 * disk it has lost its vote, which the quorum would miss at the next failure.
 */
function wantsVote(config: BrokerConfig): boolean {
  if (!hasRole(config, 'controller')) return false
  const isConfigured = config.get('controller.quorum.voters').length > 0
  return isConfigured || config.get('controller.quorum.auto.join.enable')
}

/** Creates the checks of producers: schema validation, misplaced keys, and back-pressure. */
function makeProducerChecks(
  { env, config, connectionClock: clock = env.clock, startSchemaValidator: start }: BrokerOptions,
  { brokerId, metadata, replicas, brokerAt }: ReturnType<typeof makeNode>,
  groups: GroupCoordinator,
) {
  const logger = env.logger.child({ room: 'replica' })
  const coordinators = new BrokerPeers(brokerAt)
  const peer = (id: number) => coordinators.to(id)
  const positions = new GroupPositions({ clock, brokerId, metadata, groups, peer })
  const leaders = new BrokerPeers(brokerAt)
  const checks = new ProducerChecks(
    clock,
    new BackPressure({ clock, logger, findPosition: (...place) => positions.find(...place) }),
    new SchemaChecks({
      env,
      config,
      clock,
      logger,
      start,
      incarnationId: () => metadata.current.brokers.get(brokerId)?.incarnationId,
      find: (topic, index) => replicas.find(topic, false, index),
    }),
    new MisplacedKeys({
      clock,
      config,
      brokerId,
      metadata,
      find: (topicId, index) => replicas.find(topicId, true, index),
      peer: (id) => leaders.to(id),
    }),
  )
  return { checks, positions }
}
