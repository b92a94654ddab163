import {
  ErrorCode,
  KafkaError,
  type MetadataRecord,
  type MirrorChange,
  type MirrorProblem,
  randomUuid,
} from '#protocol'
import { prepareLinearPatterns } from '../../base/linear-pattern.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { type ControllerRules, controllerRulesOf } from '../../config/like/rules/controller.ts'
import { type Clock, type Logger, NetworkError, type Random } from '../../env/env.ts'
import type { Acl, AclFilter } from '../../security/acls/acl.ts'
import { applyBrokerConfigs } from '../metadata/broker-configs.ts'
import type { DelegationTokenImage, TopicImage } from '../metadata/image.ts'
import { ConfigResourceType, type MetadataImage } from '../metadata/metadata-image.ts'
import type { MetadataStore } from '../metadata/metadata-store.ts'
import type { AlterPartitionRequest, PartitionAltered } from '../metadata/partition-alteration.ts'
import { type MetadataLog, notController } from '../quorum/metadata-log.ts'
import { type AclsDeleted, decideCreateAcls, decideDeleteAcls } from './acls.ts'
import { decideAlterClientQuotas, type QuotaAlteration } from './alter-client-quotas.ts'
import { decideAlterConfigs, type ResourceAlteration } from './alter-configs.ts'
import { decideAlterPartition } from './alter-partition.ts'
import {
  decideAlterScramCredentials,
  type ScramDeletion,
  type ScramUpsertion,
} from './alter-scram-credentials.ts'
import { electWhereNobodyLeads, endEligibility } from './broker-changes.ts'
import { BrokerRegistry } from './broker-registry.ts'
import type { ControllerOptions, RemoteController } from './controller-options.ts'
import type { Outcome } from './decision.ts'
import {
  decideCreateToken,
  decideExpireToken,
  decideRenewToken,
  type TokenChange,
  type TokenRequest,
  type TokenRules,
} from './delegation-tokens.ts'
import { decideElectLeaders, type Election, type ElectionRequest } from './elect-leaders.ts'
import { ElectionRules } from './election.ts'
import { decideUpdateFeatures, type FeatureUpdate } from './features.ts'
import { logChanges } from './log-changes.ts'
import { MetadataWriter } from './metadata-writer.ts'
import { decideMirrorChange } from './mirrors.ts'
import {
  decideProducerIdBlock,
  MAX_SKIPPED_BLOCKS,
  MIRRORING_PRODUCER_IDS,
  type ProducerIdOwner,
  ProducerIds,
} from './producer-ids.ts'
import { decideReassignments, type Reassignment, type ReassignmentRules } from './reassignments.ts'
import { decideRemoveEverything } from './remove-everything.ts'
import { TopicRegistry } from './topic-registry.ts'

const HIGHEST_NODE_ID = 2 ** 31 - 1

/**
 * The only writer of the cluster's metadata. Each operation decides on the image that results from
 * all pending operations, appends its records as one atomic batch, and responds when that batch is
 * committed and applied. So operations take effect one after the other, and all clients see what
 * has been acknowledged.
 */
export class Controller {
  readonly brokers: BrokerRegistry
  readonly topics: TopicRegistry
  readonly #clock: Clock
  readonly #random: Random
  readonly #logger: Logger
  readonly #config: BrokerConfig
  readonly #rules: ControllerRules
  readonly #brokerId: number
  readonly #metadataLog: MetadataLog
  readonly #store: MetadataStore
  readonly #producerIds: ProducerIds
  readonly #writer: MetadataWriter
  readonly #remote: RemoteController | undefined
  #lastGivenNodeId = -1
  #hasGivenProducerIds = false

  constructor(options: ControllerOptions) {
    this.#clock = options.clock
    this.#random = options.random
    this.#logger = options.logger
    this.#config = options.config
    this.#rules = controllerRulesOf(options.config)
    this.#brokerId = options.brokerId
    this.#metadataLog = options.metadataLog
    this.#store = options.store
    this.#producerIds = new ProducerIds(() => this.#takeProducerIdBlock())
    this.#remote = options.remote
    this.#writer = new MetadataWriter({
      clock: this.#clock,
      metadataLog: this.#metadataLog,
      store: this.#store,
      nodeId: this.#brokerId,
      activated: () => {
        // The configs are applied here, because at startup no metadata listener has been called
        // yet.
        applyBrokerConfigs(this.#store.current, this.#config, options)
        this.brokers.begin()
        this.#logger.debug(
          { epoch: this.#metadataLog.leaderEpoch },
          'this node is the active controller',
        )
      },
      deactivated: () => {
        this.brokers.end()
        this.#logger.info(
          { epoch: this.#metadataLog.leaderEpoch },
          'no longer the active controller',
        )
      },
    })
    this.brokers = new BrokerRegistry(options, this.#writer)
    this.topics = new TopicRegistry(options, this.#writer, this.#rules)
  }

  /**
   * Reports whether this node is the leader of the quorum and has
   * applied everything that was committed. Only then does it decide.
   */
  get isActive(): boolean {
    return this.#writer.isActive
  }

  /** The number of unclean elections that this node has committed as the active controller. */
  get uncleanElections(): number {
    return this.#writer.uncleanElections
  }

  /** Resolves when all brokers have applied the metadata, so that clients read their writes. */
  appliedEverywhere(): Promise<void> {
    return this.#metadataLog.appliedEverywhere()
  }

  /** Collects the records of all operations in one batch, until the returned function is called. */
  openBatch(): Promise<() => void> {
    return this.#writer.openBatch()
  }

  requireActive(): void {
    if (!this.isActive) throw notController()
  }

  /** Reads the metadata log and follows it. Subscribers wait for `store.announce`. */
  async start(): Promise<void> {
    await this.#metadataLog.start(this.#writer)
  }

  /**
   * Returns an unused id for a new node, and reserves it. Throws NOT_CONTROLLER, or INVALID_REQUEST
   * if the highest id is in use.
   */
  freeNodeId(): number {
    this.requireActive()
    const known = [...this.#store.current.brokers.keys(), ...this.#metadataLog.nodeIds]
    const nodeId = Math.max(this.#lastGivenNodeId, ...known) + 1
    if (nodeId > HIGHEST_NODE_ID) {
      const reason = `node ${HIGHEST_NODE_ID} leaves no id above it: choose one with node.id`
      throw new KafkaError(ErrorCode.INVALID_REQUEST, reason)
    }
    this.#lastGivenNodeId = nodeId
    return nodeId
  }

  /** Changes the ISR of partitions. Returns one result per partition, in order. */
  async alterPartition(request: AlterPartitionRequest): Promise<readonly PartitionAltered[]> {
    return this.#writer.write((image) => decideAlterPartition(image, this.#config, request))
  }

  async electLeaders(request: ElectionRequest): Promise<readonly Election[]> {
    const elections = await this.#writer.write((image) =>
      decideElectLeaders(image, this.#config, request),
    )
    const elected = elections.filter(({ error }) => error === undefined).length
    if (elected > 0) {
      this.#logger.info(
        { electionType: request.electionType, elected },
        'leaders elected on request',
      )
    }
    return elections
  }

  /** Starts or cancels reassignments. Returns one outcome for each, in order. */
  async alterReassignments(
    reassignments: readonly Reassignment[],
    rules: ReassignmentRules,
  ): Promise<readonly Outcome<undefined>[]> {
    return this.#writer.write((image) =>
      decideReassignments(image, this.#config, reassignments, rules),
    )
  }

  /** Applies all updates or none. */
  async updateFeatures(updates: readonly FeatureUpdate[], validateOnly: boolean): Promise<void> {
    const { release } = this.#config
    await this.#writer.write((image) => decideUpdateFeatures(image, updates, validateOnly, release))
    if (!validateOnly) this.#logger.info({ updates }, 'features updated')
  }

  /** Stops the controller. Resolves to true if the next start need not check the metadata log. */
  stop(): Promise<boolean> {
    this.brokers.end()
    return this.#metadataLog.stop()
  }

  /** Deletes all topics, including internal ones, and resets all configs and quotas. */
  async removeEverything(): Promise<void> {
    await this.#writer.write(decideRemoveEverything)
    this.topics.deletedNames.clear()
    this.#logger.info({}, 'all topics and configs removed')
  }

  /** Returns one outcome per resource, in order. */
  async alterConfigs(
    resources: readonly ResourceAlteration[],
    validateOnly: boolean,
  ): Promise<readonly Outcome<undefined>[]> {
    if (resources.some(({ resource }) => resource.type === ConfigResourceType.CLIENT_METRICS)) {
      await prepareLinearPatterns()
    }
    const outcomes = await this.#writer.write((image) =>
      decideAlterConfigs(
        image,
        this.#config,
        this.#rules,
        { resources, validateOnly },
        this.#metadataLog.nodeIds,
      ),
    )
    if (validateOnly) return outcomes
    const altered = resources.filter((_, index) => outcomes[index]?.error === undefined)
    const changes = altered.map(({ resource: { type, name }, alterations }) => {
      return { type, name, keys: alterations.map((alteration) => alteration.name) }
    })
    logChanges(this.#logger, 'configs altered', changes)
    await this.#changePartitionsOf(altered.filter(changesMinInSync), endEligibility)
    // Partitions without a leader get one at once if unclean elections have just been allowed.
    await this.#changePartitionsOf(altered.filter(allowsUncleanElection), electWhereNobodyLeads)
    return outcomes
  }

  /** Returns one outcome per user, in the order in which the request names them. */
  async alterScramCredentials(
    deletions: readonly ScramDeletion[],
    upsertions: readonly ScramUpsertion[],
  ): Promise<ReadonlyMap<string, Outcome<undefined>>> {
    const outcomes = await this.#writer.write((image) =>
      decideAlterScramCredentials(
        image,
        deletions,
        upsertions,
        this.#rules.takesBothScramCredentials,
      ),
    )
    for (const [user, { error }] of outcomes) {
      if (error === undefined) this.#logger.info({ user }, 'SCRAM credentials altered')
    }
    return outcomes
  }

  /** Returns one outcome per alteration, in order. */
  async alterClientQuotas(
    alterations: readonly QuotaAlteration[],
    validateOnly: boolean,
  ): Promise<readonly Outcome<undefined>[]> {
    const maxQuotas = this.#config.get('ottla.quotas.max')
    return this.#writer.write((image) =>
      decideAlterClientQuotas(image, alterations, { maxQuotas, validateOnly }),
    )
  }

  async createDelegationToken(
    request: Omit<TokenRequest, 'tokenId'>,
  ): Promise<DelegationTokenImage> {
    const tokenId = randomUuid(this.#random)
    return this.#writer.write((image) =>
      decideCreateToken(image, { ...request, tokenId }, this.#tokenRules()),
    )
  }

  /** Renews a delegation token, and resolves to its new expiry time. */
  async renewDelegationToken(change: TokenChange): Promise<number> {
    const periodMs = this.#rules.capsTokenRenewal
      ? Math.min(change.periodMs, this.#tokenRules().renewalMs)
      : change.periodMs
    return this.#writer.write((image) =>
      decideRenewToken(image, { ...change, periodMs }, this.#tokenRules()),
    )
  }

  async expireDelegationToken(change: TokenChange): Promise<number> {
    return this.#writer.write((image) => decideExpireToken(image, change, this.#tokenRules()))
  }

  #tokenRules(): TokenRules {
    return {
      secret: this.#config.get('delegation.token.secret.key') ?? '',
      nowMs: this.#clock.now(),
      maxLifetimeMs: this.#config.get('delegation.token.max.lifetime.ms'),
      renewalMs: this.#config.get('delegation.token.expiry.time.ms'),
      maxTokens: this.#config.get('ottla.delegation.tokens.max'),
    }
  }

  /** Returns one outcome per ACL, in order. */
  async createAcls(acls: readonly Acl[]): Promise<readonly Outcome<undefined>[]> {
    const newId = () => randomUuid(this.#random)
    const maxAcls = this.#config.get('ottla.acls.max')
    return this.#writer.write((image) => decideCreateAcls(image, acls, { maxAcls, newId }))
  }

  /** Returns the deleted ACLs for each filter, in order. */
  async deleteAcls(filters: readonly AclFilter[]): Promise<readonly Outcome<AclsDeleted>[]> {
    return this.#writer.write((image) => decideDeleteAcls(image, filters))
  }

  /** Applies a change to a mirror, and returns the parts of it that were refused. */
  async alterMirror(name: string, change: MirrorChange): Promise<readonly MirrorProblem[]> {
    return this.#writer.write((image) => decideMirrorChange(image, this.topics.rules, name, change))
  }

  /** Changes the partitions that are affected by new configs of the resources. */
  async #changePartitionsOf(
    resources: readonly ResourceAlteration[],
    changesOf: (topics: Iterable<TopicImage>, rules: ElectionRules) => MetadataRecord[],
  ): Promise<void> {
    if (resources.length === 0) return
    await this.#writer.write((image) => ({
      records: changesOf(topicsWith(image, resources), new ElectionRules(image, this.#config)),
      response: undefined,
    }))
  }

  /**
   * Allocates a producer id, which is never used twice. Rejects only with
   * COORDINATOR_LOAD_IN_PROGRESS: older Java producers treat the controller's retriable errors as
   * fatal (KAFKA-14417).
   */
  async allocateProducerId(): Promise<number> {
    if (this.#store.current.nextProducerId >= MIRRORING_PRODUCER_IDS) {
      this.#producerIds.skipBelow(MIRRORING_PRODUCER_IDS)
    }
    try {
      return await this.#producerIds.take()
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof NetworkError)) throw error
      this.#logger.warn({ err: error }, 'producer ids are not available')
      throw new KafkaError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, error.message)
    }
  }

  /** Returns the finalized feature levels, with an epoch that rises when they change. */
  finalizedFeatures(): { levels: ReadonlyMap<string, number>; epoch: number } {
    const { features, offset } = this.#store.current
    return { levels: features, epoch: offset }
  }

  /** Allocates a block of producer ids to a broker, and resolves to the first id. */
  async allocateProducerIds(owner: ProducerIdOwner): Promise<number> {
    const hasRestarted = this.#remote !== undefined && this.#metadataLog.storedEndOffset > 0
    const skips = hasRestarted && !this.#hasGivenProducerIds
    const skipped = skips ? this.#random.below(MAX_SKIPPED_BLOCKS) : 0
    const first = await this.#writer.write((image) => decideProducerIdBlock(image, owner, skipped))
    this.#hasGivenProducerIds = true
    return first
  }

  #takeProducerIdBlock(): Promise<number> {
    const brokerId = this.#brokerId
    if (!this.isActive && this.#remote !== undefined) return this.#remote.allocateProducerIds()
    const brokerEpoch = this.#store.current.brokers.get(brokerId)?.brokerEpoch ?? -1
    return this.allocateProducerIds({ brokerId, brokerEpoch })
  }
}

/** Returns the topics that get configs from the resources: all of them if one is a broker. */
function topicsWith(
  { topicsByName }: MetadataImage,
  resources: readonly ResourceAlteration[],
): Iterable<TopicImage> {
  if (resources.some(({ resource }) => resource.type === ConfigResourceType.BROKER)) {
    return topicsByName.values()
  }
  return resources.flatMap(({ resource: { type, name } }) =>
    type === ConfigResourceType.TOPIC ? (topicsByName.get(name) ?? []) : [],
  )
}

function allowsUncleanElection({ alterations }: ResourceAlteration): boolean {
  return alterations.some(
    ({ name, value }) => name === 'unclean.leader.election.enable' && value === 'true',
  )
}

/** Reports whether `min.insync.replicas` may change. `replaceAll` resets it if it is not named. */
function changesMinInSync({ alterations, replaceAll }: ResourceAlteration): boolean {
  return replaceAll || alterations.some(({ name }) => name === 'min.insync.replicas')
}
