import {
  type MetadataRecord,
  readKafkaAccessControlEntryRecord,
  readKafkaClientQuotaRecord,
  readKafkaDelegationTokenRecord,
  readKafkaFeatureLevelRecord,
  readKafkaProducerIdsRecord,
  readKafkaRemoveAccessControlEntryRecord,
  readKafkaRemoveDelegationTokenRecord,
  readKafkaRemoveUserScramCredentialRecord,
  readKafkaUserScramCredentialRecord,
} from '#protocol'

/** Types of records in Kafka's metadata log (KIP-631). */
export const KafkaRecordType = {
  RegisterBroker: 0,
  UnregisterBroker: 1,
  Topic: 2,
  Partition: 3,
  Config: 4,
  PartitionChange: 5,
  FenceBroker: 7,
  UnfenceBroker: 8,
  RemoveTopic: 9,
  DelegationToken: 10,
  UserScramCredential: 11,
  FeatureLevel: 12,
  ClientQuota: 14,
  ProducerIds: 15,
  BrokerRegistrationChange: 17,
  AccessControlEntry: 18,
  RemoveAccessControlEntry: 19,
  NoOp: 20,
  ZkMigrationState: 21,
  RemoveUserScramCredential: 22,
  BeginTransaction: 23,
  EndTransaction: 24,
  AbortTransaction: 25,
  RemoveDelegationToken: 26,
  RegisterController: 27,
  ClearElr: 28,
  UnregisterController: 29,
} as const

/** Bytes before the message: frame version, type and version, each below 128. */
export const FRAME_BYTES = 3

/** Converts a Kafka record to Ottla's, unless it is about topics, configs or nodes. */
export function readSharedRecord(value: Buffer): MetadataRecord | undefined {
  const [, type, version = 0] = value
  const read = <Message>(
    reader: (bytes: Buffer, start: number, end: number, version: number) => Message,
  ) => reader(value, FRAME_BYTES, value.length, version)
  switch (type) {
    case KafkaRecordType.DelegationToken:
      return { type: 'DelegationTokenRecord', ...read(readKafkaDelegationTokenRecord) }
    case KafkaRecordType.RemoveDelegationToken:
      return { type: 'RemoveDelegationTokenRecord', ...read(readKafkaRemoveDelegationTokenRecord) }
    case KafkaRecordType.UserScramCredential:
      return { type: 'UserScramCredentialRecord', ...read(readKafkaUserScramCredentialRecord) }
    case KafkaRecordType.RemoveUserScramCredential: {
      const credential = read(readKafkaRemoveUserScramCredentialRecord)
      return { type: 'RemoveUserScramCredentialRecord', ...credential }
    }
    case KafkaRecordType.FeatureLevel: {
      const { name, featureLevel: level } = read(readKafkaFeatureLevelRecord)
      return { type: 'FeatureLevelRecord', name, level }
    }
    case KafkaRecordType.ClientQuota: {
      const { entity: parts, key, value, remove } = read(readKafkaClientQuotaRecord)
      const entity = parts.map(({ entityType, entityName }) => ({
        type: entityType,
        name: entityName,
      }))
      return { type: 'ClientQuotaRecord', entity, key, value: remove ? null : value }
    }
    case KafkaRecordType.ProducerIds:
      return { type: 'ProducerIdsRecord', ...read(readKafkaProducerIdsRecord) }
    case KafkaRecordType.AccessControlEntry:
      return { type: 'AccessControlEntryRecord', ...read(readKafkaAccessControlEntryRecord) }
    case KafkaRecordType.RemoveAccessControlEntry: {
      const { id } = read(readKafkaRemoveAccessControlEntryRecord)
      return { type: 'RemoveAccessControlEntryRecord', id }
    }
    default:
      return undefined
  }
}
