import type {
  ClientQuotaRecord,
  ConfigRecord,
  MetadataRecord,
  PartitionChangeRecord,
  PartitionRecord,
  RegisterBrokerRecord,
  TopicRecord,
} from '#protocol'
import { assert } from '../../base/assert.ts'
import { isInternalTopic } from '../../config/internal-topics.ts'
import {
  type AclImage,
  type ClientQuotaImage,
  type DelegationTokenImage,
  type ImageDelta,
  type MirroredTopicImage,
  type MirrorImage,
  type PartitionImage,
  quotaKey,
  type ScramCredentialImage,
  scramKey,
  type TopicImage,
} from './image.ts'
import {
  ConfigResourceType,
  collisionKey,
  type MetadataImage,
  mayCollide,
  type RegisteredBroker,
} from './metadata-image.ts'
import { UnknownFields } from './unknown-fields.ts'

/** A topic while records are applied to it: copied from the image once, then changed in place. */
interface ChangingTopic {
  readonly name: string
  readonly topicId: string
  readonly partitions: PartitionImage[]
  readonly configs: Map<string, string>
  mirrored?: MirroredTopicImage
}

/**
 * Applies records to an image; the only place where cluster metadata changes. The same records on
 * the same image give the same result on every broker. A record that contradicts the image means
 * that the log is broken, and stops the process.
 */
export class MetadataDelta {
  readonly #base: MetadataImage
  readonly #topics = new Map<string, ChangingTopic | undefined>()
  readonly #topicIds = new Map<string, string | undefined>()
  #brokers: Map<number, RegisteredBroker> | undefined
  #brokerConfigs: ChangingConfigs | undefined
  #groupConfigs: ChangingConfigs | undefined
  #clientMetricsConfigs: ChangingConfigs | undefined
  #features: Map<string, number> | undefined
  #scramCredentials: Map<string, ScramCredentialImage> | undefined
  #clientQuotas: Map<string, ClientQuotaImage> | undefined
  #delegationTokens: Map<string, DelegationTokenImage> | undefined
  #acls: Map<string, AclImage> | undefined
  #mirrors: Map<string, MirrorImage> | undefined
  #nextProducerId: number
  readonly #unknownFields: UnknownFields

  constructor(base: MetadataImage) {
    this.#base = base
    this.#nextProducerId = base.nextProducerId
    this.#unknownFields = new UnknownFields(base.unknownFields)
  }

  /** Applies one record, which has this offset in the metadata log. */
  replay(record: MetadataRecord, offset: number): void {
    switch (record.type) {
      case 'RegisterBrokerRecord':
        this.#registerBroker(record, offset)
        break
      case 'UnregisterBrokerRecord':
        this.#brokerOf(record)
        this.#changingBrokers.delete(record.brokerId)
        break
      case 'BrokerRegistrationChangeRecord': {
        const broker = this.#brokerOf(record)
        const { brokerId, fenced = broker.fenced } = record
        const { inControlledShutdown = broker.inControlledShutdown } = record
        const { lacksRoom = broker.lacksRoom, isCordoned = broker.isCordoned } = record
        const changed = { ...broker, fenced, inControlledShutdown, lacksRoom, isCordoned }
        this.#changingBrokers.set(brokerId, { ...changed, ...reportOf(record) })
        break
      }
      case 'TopicRecord':
        this.#addTopic(record)
        break
      case 'PartitionRecord':
        this.#addPartition(record)
        break
      case 'PartitionChangeRecord':
        this.#changePartition(record)
        break
      case 'RemoveTopicRecord': {
        const topic = this.#topicOf(record.topicId)
        this.#topics.set(record.topicId, undefined)
        this.#topicIds.set(topic.name, undefined)
        this.#unknownFields.forgetTopic(topic)
        break
      }
      case 'ConfigRecord':
        this.#changeConfig(record)
        break
      case 'FeatureLevelRecord':
        this.#features ??= new Map(this.#base.features)
        if (record.level === 0) this.#features.delete(record.name)
        else this.#features.set(record.name, record.level)
        break
      case 'ProducerIdsRecord':
        assert(record.nextProducerId >= this.#nextProducerId, 'producer ids are given away once')
        this.#nextProducerId = record.nextProducerId
        break
      case 'ClientQuotaRecord':
        this.#changeQuota(record)
        break
      case 'DelegationTokenRecord': {
        const { type: _, unknownFields: __, ...token } = record
        this.#changingDelegationTokens.set(token.tokenId, token)
        break
      }
      case 'RemoveDelegationTokenRecord':
        assert(this.#changingDelegationTokens.delete(record.tokenId), 'a removed token exists')
        break
      case 'UserScramCredentialRecord': {
        const { name, mechanism, salt, storedKey, serverKey, iterations } = record
        const credential = { name, mechanism, salt, storedKey, serverKey, iterations }
        this.#changingScramCredentials.set(scramKey(mechanism, name), credential)
        break
      }
      case 'RemoveUserScramCredentialRecord': {
        const { name, mechanism } = record
        const existed = this.#changingScramCredentials.delete(scramKey(mechanism, name))
        assert(existed, 'a credential that is removed exists')
        break
      }
      case 'AccessControlEntryRecord': {
        const { type: _, unknownFields: __, ...acl } = record
        assert(!this.#changingAcls.has(acl.id), 'the id of an ACL is given once')
        this.#changingAcls.set(acl.id, acl)
        break
      }
      case 'RemoveAccessControlEntryRecord':
        assert(this.#changingAcls.delete(record.id), 'an ACL that is removed exists')
        break
      case 'MirrorRecord': {
        const { type: _, unknownFields: __, ...mirror } = record
        this.#changingMirrors.set(mirror.name, mirror)
        break
      }
      case 'RemoveMirrorRecord':
        assert(this.#changingMirrors.delete(record.name), 'a mirror that is removed exists')
        break
      case 'MirroredTopicRecord': {
        const { type: _, unknownFields: __, topicId, ...mirrored } = record
        this.#topicOf(topicId).mirrored = mirrored
        break
      }
      case 'RemoveMirroredTopicRecord':
        delete this.#topicOf(record.topicId).mirrored
        break
      case 'NoOpRecord':
        break
    }
    this.#unknownFields.replay(record)
  }

  /** Returns the new image, with the log up to `endOffset` (exclusive), and what has changed. */
  finish(endOffset: number): { image: MetadataImage; delta: ImageDelta } {
    assert(endOffset >= this.#base.offset, 'the metadata log only grows')
    const created: TopicImage[] = []
    const changed: TopicImage[] = []
    const deleted: TopicImage[] = []
    const byId = new Map<string, TopicImage | undefined>()
    const byName = new Map<string, TopicImage | undefined>()
    const collidingNames = new Map<string, string | undefined>()
    const replicaCounts = new Map(this.#base.replicaCounts)
    for (const [topicId, changing] of this.#topics) {
      const before = this.#base.topicsById.get(topicId)
      countReplicas(replicaCounts, before?.partitions, -1)
      countReplicas(replicaCounts, changing?.partitions, 1)
      if (changing === undefined) {
        if (before === undefined) continue
        deleted.push(before)
        byId.set(topicId, undefined)
        // If the topic was created again in the same batch, the entry of the new one stays.
        if (this.#topicIds.get(before.name) !== undefined) continue
        byName.set(before.name, undefined)
        if (mayCollide(before.name)) collidingNames.set(collisionKey(before.name), undefined)
        continue
      }
      const topic: TopicImage = { internal: isInternalTopic(changing.name), ...changing }
      ;(before === undefined ? created : changed).push(topic)
      byId.set(topicId, topic)
      byName.set(topic.name, topic)
      if (mayCollide(topic.name)) collidingNames.set(collisionKey(topic.name), topic.name)
    }
    const image: MetadataImage = {
      ...this.#base,
      offset: endOffset,
      brokers: this.#brokers ?? this.#base.brokers,
      topicsById: this.#base.topicsById.with(byId),
      topicsByName: this.#base.topicsByName.with(byName),
      collidingNames: this.#base.collidingNames.with(collidingNames),
      replicaCounts,
      brokerConfigs: this.#brokerConfigs?.all ?? this.#base.brokerConfigs,
      groupConfigs: this.#groupConfigs?.all ?? this.#base.groupConfigs,
      clientMetricsConfigs: this.#clientMetricsConfigs?.all ?? this.#base.clientMetricsConfigs,
      features: this.#features ?? this.#base.features,
      scramCredentials: this.#scramCredentials ?? this.#base.scramCredentials,
      clientQuotas: this.#clientQuotas ?? this.#base.clientQuotas,
      delegationTokens: this.#delegationTokens ?? this.#base.delegationTokens,
      acls: this.#acls ?? this.#base.acls,
      mirrors: this.#mirrors ?? this.#base.mirrors,
      nextProducerId: this.#nextProducerId,
      unknownFields: this.#unknownFields.all,
    }
    const brokerConfigsChanged = this.#brokerConfigs !== undefined
    const brokersChanged = this.#brokers !== undefined
    return { image, delta: { created, changed, deleted, brokerConfigsChanged, brokersChanged } }
  }

  #registerBroker(record: RegisterBrokerRecord, offset: number): void {
    const { brokerId, rack, fenced, incarnationId } = record
    const { brokerEpoch = offset, inControlledShutdown = false } = record
    const { lacksRoom = false, isCordoned = false } = record
    this.#changingBrokers.set(brokerId, {
      brokerId,
      brokerEpoch,
      rack,
      fenced,
      inControlledShutdown,
      lacksRoom,
      isCordoned,
      ...reportOf(record),
      incarnationId,
      directoryIds: record.logDirs ?? [],
      endpoints: new Map(
        record.endPoints?.map(({ name, host, port, securityProtocol }) => [
          name,
          { host, port, securityProtocol },
        ]),
      ),
      supportedFeatures: new Map(
        record.features?.map(({ name, minSupportedVersion, maxSupportedVersion }) => [
          name,
          [minSupportedVersion, maxSupportedVersion],
        ]),
      ),
    })
  }

  /** Returns the broker, which must be registered with the epoch in the record. */
  #brokerOf({
    brokerId,
    brokerEpoch,
  }: {
    readonly brokerId: number
    readonly brokerEpoch: number
  }): RegisteredBroker {
    const broker = (this.#brokers ?? this.#base.brokers).get(brokerId)
    assert(broker?.brokerEpoch === brokerEpoch, 'a change of a broker names its epoch')
    return broker
  }

  get #changingBrokers(): Map<number, RegisteredBroker> {
    this.#brokers ??= new Map(this.#base.brokers)
    return this.#brokers
  }

  #addTopic({ name, topicId }: TopicRecord): void {
    assert(this.#topicIdOf(name) === undefined, 'a topic name is given once')
    assert(this.#changing(topicId) === undefined, 'a topic id is given once')
    this.#topics.set(topicId, { name, topicId, partitions: [], configs: new Map() })
    this.#topicIds.set(name, topicId)
  }

  #addPartition(record: PartitionRecord): void {
    const topic = this.#topicOf(record.topicId)
    assert(record.partitionIndex === topic.partitions.length, 'partitions are added in order')
    topic.partitions.push({
      leaderId: record.leaderId,
      leaderEpoch: record.leaderEpoch,
      partitionEpoch: record.partitionEpoch,
      replicas: record.replicas,
      inSyncReplicas: record.inSyncReplicas,
      addingReplicas: orNone(record.addingReplicas),
      removingReplicas: orNone(record.removingReplicas),
      elr: orNone(record.elr),
      lastKnownElr: orNone(record.lastKnownElr),
      uncomparedReplicas: orNone(record.uncomparedReplicas),
      recovering: record.leaderRecoveryState === 1,
    })
  }

  #changePartition(record: PartitionChangeRecord): void {
    const topic = this.#topicOf(record.topicId)
    const before = topic.partitions[record.partitionIndex]
    assert(before !== undefined, 'a partition is changed after it was added')
    topic.partitions[record.partitionIndex] = {
      leaderId: record.leaderId ?? before.leaderId,
      leaderEpoch:
        record.leaderEpoch ?? before.leaderEpoch + (record.leaderId === undefined ? 0 : 1),
      partitionEpoch: before.partitionEpoch + 1,
      replicas: record.replicas ?? before.replicas,
      inSyncReplicas: record.inSyncReplicas ?? before.inSyncReplicas,
      addingReplicas: orNone(record.addingReplicas ?? before.addingReplicas),
      removingReplicas: orNone(record.removingReplicas ?? before.removingReplicas),
      elr: orNone(record.elr ?? before.elr),
      lastKnownElr: orNone(record.lastKnownElr ?? before.lastKnownElr),
      uncomparedReplicas: orNone(record.uncomparedReplicas ?? before.uncomparedReplicas),
      recovering:
        record.leaderRecoveryState === undefined
          ? before.recovering
          : record.leaderRecoveryState === 1,
    }
  }

  #changeConfig({ resourceType, resourceName, key, value }: ConfigRecord): void {
    if (resourceType === ConfigResourceType.BROKER) {
      this.#brokerConfigs ??= new ChangingConfigs(this.#base.brokerConfigs)
      this.#brokerConfigs.change(resourceName, key, value)
      return
    }
    if (resourceType === ConfigResourceType.GROUP) {
      this.#groupConfigs ??= new ChangingConfigs(this.#base.groupConfigs)
      this.#groupConfigs.change(resourceName, key, value)
      return
    }
    if (resourceType === ConfigResourceType.CLIENT_METRICS) {
      this.#clientMetricsConfigs ??= new ChangingConfigs(this.#base.clientMetricsConfigs)
      this.#clientMetricsConfigs.change(resourceName, key, value)
      return
    }
    assert(resourceType === ConfigResourceType.TOPIC, 'configs are of something that has configs')
    const topicId = this.#topicIdOf(resourceName)
    assert(topicId !== undefined, 'configs are set on a topic that exists')
    const { configs } = this.#topicOf(topicId)
    if (value === null) configs.delete(key)
    else configs.set(key, value)
  }

  #changeQuota({ entity, key, value }: ClientQuotaRecord): void {
    this.#clientQuotas ??= new Map(this.#base.clientQuotas)
    const name = quotaKey(entity)
    const limits = new Map(this.#clientQuotas.get(name)?.limits)
    if (value === null) limits.delete(key)
    else limits.set(key, value)
    if (limits.size === 0) this.#clientQuotas.delete(name)
    else this.#clientQuotas.set(name, { entity, limits })
  }

  get #changingDelegationTokens(): Map<string, DelegationTokenImage> {
    this.#delegationTokens ??= new Map(this.#base.delegationTokens)
    return this.#delegationTokens
  }

  get #changingScramCredentials(): Map<string, ScramCredentialImage> {
    this.#scramCredentials ??= new Map(this.#base.scramCredentials)
    return this.#scramCredentials
  }

  get #changingAcls(): Map<string, AclImage> {
    this.#acls ??= new Map(this.#base.acls)
    return this.#acls
  }

  get #changingMirrors(): Map<string, MirrorImage> {
    this.#mirrors ??= new Map(this.#base.mirrors)
    return this.#mirrors
  }

  #topicIdOf(name: string): string | undefined {
    if (this.#topicIds.has(name)) return this.#topicIds.get(name)
    return this.#base.topicsByName.get(name)?.topicId
  }

  #topicOf(topicId: string): ChangingTopic {
    const topic = this.#changing(topicId)
    assert(topic !== undefined, 'a record of the metadata log names a topic that exists')
    return topic
  }

  #changing(topicId: string): ChangingTopic | undefined {
    if (this.#topics.has(topicId)) return this.#topics.get(topicId)
    const before = this.#base.topicsById.get(topicId)
    if (before === undefined) return undefined
    const topic: ChangingTopic = {
      name: before.name,
      topicId,
      partitions: [...before.partitions],
      configs: new Map(before.configs),
    }
    if (before.mirrored !== undefined) topic.mirrored = before.mirrored
    this.#topics.set(topicId, topic)
    return topic
  }
}

const NONE: readonly number[] = []

/** Returns the list, or one shared empty list: there may be a hundred thousand partitions. */
function orNone(list: readonly number[] | undefined): readonly number[] {
  return list === undefined || list.length === 0 ? NONE : list
}

function countReplicas(
  counts: Map<number, number>,
  partitions: readonly PartitionImage[] | undefined,
  sign: 1 | -1,
): void {
  if (partitions === undefined) return
  for (const { replicas } of partitions) {
    for (const brokerId of replicas) {
      const count = (counts.get(brokerId) ?? 0) + sign
      if (count === 0) counts.delete(brokerId)
      else counts.set(brokerId, count)
    }
  }
}

type Configs = ReadonlyMap<string, string>

/** The configs of all resources of one type while records change them. Copies only what changes. */
class ChangingConfigs {
  readonly #all: Map<string, Configs>
  readonly #changing = new Map<string, Map<string, string>>()

  constructor(base: ReadonlyMap<string, Configs>) {
    this.#all = new Map(base)
  }

  /** Sets a key, or removes it if `value` is null. */
  change(resourceName: string, key: string, value: string | null): void {
    const configs = this.#changing.getOrInsertComputed(
      resourceName,
      () => new Map(this.#all.get(resourceName)),
    )
    if (value === null) configs.delete(key)
    else configs.set(key, value)
    if (configs.size === 0) this.#all.delete(resourceName)
    else this.#all.set(resourceName, configs)
  }

  /** The configs by resource name. Resources without configs are not included. */
  get all(): ReadonlyMap<string, Configs> {
    return this.#all
  }
}

function reportOf({ hasReportedCommits }: { readonly hasReportedCommits?: boolean }) {
  return hasReportedCommits ? { hasReportedCommits } : undefined
}
