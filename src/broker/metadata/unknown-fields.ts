import type { MetadataRecord } from '#protocol'
import { quotaKey, scramKey } from './image.ts'
import { ConfigResourceType } from './metadata-image.ts'

type Fields = ReadonlyMap<string, readonly Uint8Array[]>

const REMOVALS: ReadonlySet<MetadataRecord['type']> = new Set([
  'UnregisterBrokerRecord',
  'RemoveDelegationTokenRecord',
  'RemoveUserScramCredentialRecord',
  'RemoveAccessControlEntryRecord',
  'RemoveMirrorRecord',
  'RemoveMirroredTopicRecord',
])

/**
 * The unknown fields of an image while records are applied to it. They are kept for snapshots, but
 * only those of records that describe a state. Snapshots contain the result of changes, not the
 * changes, so a new meaning of a change record needs a feature level.
 */
export class UnknownFields {
  readonly #base: Fields
  #changed: Map<string, readonly Uint8Array[]> | undefined

  constructor(base: Fields) {
    this.#base = base
  }

  /** The unknown fields by `recordKey`. This is the image's own map if nothing has changed. */
  get all(): Fields {
    return this.#changed ?? this.#base
  }

  replay(record: MetadataRecord): void {
    const fields = REMOVALS.has(record.type) ? undefined : record.unknownFields
    if (fields === undefined && this.all.size === 0) return
    const key = recordKey(record)
    if (key === undefined) return
    if (fields !== undefined) this.#changing.set(key, fields)
    else if (this.all.has(key)) this.#changing.delete(key)
  }

  /** Forgets the unknown fields of a removed topic, and of its partitions and configs. */
  forgetTopic({ name, topicId }: { readonly name: string; readonly topicId: string }): void {
    const configs = `config/${ConfigResourceType.TOPIC}/${name}/`
    for (const key of this.all.keys()) {
      if (key.includes(topicId) || key.startsWith(configs)) this.#changing.delete(key)
    }
  }

  get #changing(): Map<string, readonly Uint8Array[]> {
    this.#changed ??= new Map(this.#base)
    return this.#changed
  }
}

/**
 * Returns the name of the state that the record describes completely, or removes; undefined for
 * records that describe a change.
 */
export function recordKey(record: MetadataRecord): string | undefined {
  switch (record.type) {
    case 'RegisterBrokerRecord':
    case 'UnregisterBrokerRecord':
      return `broker/${record.brokerId}`
    case 'TopicRecord':
      return `topic/${record.topicId}`
    case 'PartitionRecord':
      return `partition/${record.topicId}/${record.partitionIndex}`
    case 'ConfigRecord':
      return record.value === null
        ? undefined
        : `config/${record.resourceType}/${record.resourceName}/${record.key}`
    case 'FeatureLevelRecord':
      return `feature/${record.name}`
    case 'ProducerIdsRecord':
      return 'producer-ids'
    case 'ClientQuotaRecord':
      return record.value === null ? undefined : `quota/${quotaKey(record.entity)}/${record.key}`
    case 'DelegationTokenRecord':
    case 'RemoveDelegationTokenRecord':
      return `token/${record.tokenId}`
    case 'UserScramCredentialRecord':
    case 'RemoveUserScramCredentialRecord':
      return `scram/${scramKey(record.mechanism, record.name)}`
    case 'AccessControlEntryRecord':
    case 'RemoveAccessControlEntryRecord':
      return `acl/${record.id}`
    case 'MirrorRecord':
    case 'RemoveMirrorRecord':
      return `mirror/${record.name}`
    case 'MirroredTopicRecord':
    case 'RemoveMirroredTopicRecord':
      return `mirrored/${record.topicId}`
    case 'BrokerRegistrationChangeRecord':
    case 'PartitionChangeRecord':
    case 'RemoveTopicRecord':
    case 'NoOpRecord':
      return undefined
  }
}
