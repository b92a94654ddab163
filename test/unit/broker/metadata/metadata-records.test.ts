import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  decodeMetadataRecord,
  encodeMetadataRecord,
  type MetadataRecord,
  UnreadableMetadataRecord,
} from '#protocol'

const id = fc
  .uint8Array({ minLength: 16, maxLength: 16 })
  .map((bytes) => Buffer.from(bytes).toString('base64url'))
const int32 = fc.integer({ min: 0, max: 2 ** 31 - 1 })
const int64 = fc.maxSafeNat()
const brokerIds = fc.array(int32, { maxLength: 4 })
const text = fc.string({ unit: 'grapheme' })
const leaderId = fc.integer({ min: -1, max: 2 ** 31 - 1 })

/** Changed fields of a partition. In a `PartitionRecord`, an empty list is the same as none. */
const replicaChanges = (lists: { minLength: number; maxLength: number }, states: number[]) => ({
  addingReplicas: fc.array(int32, lists),
  removingReplicas: fc.array(int32, lists),
  elr: fc.array(int32, lists),
  lastKnownElr: fc.array(int32, lists),
  leaderRecoveryState: fc.constantFrom(...states),
})

const endPoint = fc.record({
  name: text,
  host: text,
  port: fc.integer({ min: 0, max: 65_535 }),
  securityProtocol: fc.integer({ min: 0, max: 3 }),
})
const feature = fc.record({ name: text, minSupportedVersion: int32, maxSupportedVersion: int32 })

const record: fc.Arbitrary<MetadataRecord> = fc.oneof(
  fc.record(
    {
      type: fc.constant('RegisterBrokerRecord' as const),
      brokerId: int32,
      brokerEpoch: fc.option(int64, { nil: undefined }),
      incarnationId: id,
      rack: fc.option(text),
      fenced: fc.boolean(),
      inControlledShutdown: fc.constant(true),
      lacksRoom: fc.constant(true),
      isCordoned: fc.constant(true),
      endPoints: fc.array(endPoint, { minLength: 1, maxLength: 3 }),
      features: fc.array(feature, { minLength: 1, maxLength: 3 }),
      logDirs: fc.array(id, { minLength: 1, maxLength: 2 }),
    },
    { requiredKeys: ['type', 'brokerId', 'brokerEpoch', 'incarnationId', 'rack', 'fenced'] },
  ),
  fc.record({
    type: fc.constant('AccessControlEntryRecord' as const),
    id,
    resourceType: int32,
    resourceName: text,
    patternType: int32,
    principal: text,
    host: text,
    operation: int32,
    permissionType: int32,
  }),
  fc.record({ type: fc.constant('RemoveAccessControlEntryRecord' as const), id }),
  fc.record({
    type: fc.constant('UnregisterBrokerRecord' as const),
    brokerId: int32,
    brokerEpoch: int64,
  }),
  fc.record(
    {
      type: fc.constant('BrokerRegistrationChangeRecord' as const),
      brokerId: int32,
      brokerEpoch: int64,
      fenced: fc.boolean(),
      inControlledShutdown: fc.boolean(),
      lacksRoom: fc.boolean(),
      isCordoned: fc.boolean(),
    },
    { requiredKeys: ['type', 'brokerId', 'brokerEpoch'] },
  ),
  fc.record({ type: fc.constant('TopicRecord' as const), name: text, topicId: id }),
  fc.record(
    {
      type: fc.constant('PartitionRecord' as const),
      topicId: id,
      partitionIndex: int32,
      replicas: brokerIds,
      inSyncReplicas: brokerIds,
      leaderId,
      leaderEpoch: int32,
      partitionEpoch: int32,
      ...replicaChanges({ minLength: 1, maxLength: 4 }, [1]),
    },
    {
      requiredKeys: [
        'type',
        'topicId',
        'partitionIndex',
        'replicas',
        'inSyncReplicas',
        'leaderId',
        'leaderEpoch',
        'partitionEpoch',
      ],
    },
  ),
  fc.record(
    {
      type: fc.constant('PartitionChangeRecord' as const),
      topicId: id,
      partitionIndex: int32,
      leaderId,
      inSyncReplicas: brokerIds,
      replicas: brokerIds,
      ...replicaChanges({ minLength: 0, maxLength: 4 }, [0, 1]),
    },
    { requiredKeys: ['type', 'topicId', 'partitionIndex'] },
  ),
  fc.record({ type: fc.constant('RemoveTopicRecord' as const), topicId: id }),
  fc.record({
    type: fc.constant('ConfigRecord' as const),
    resourceType: int32,
    resourceName: text,
    key: text,
    value: fc.option(text),
  }),
  fc.record({ type: fc.constant('FeatureLevelRecord' as const), name: text, level: int32 }),
  fc.record({
    type: fc.constant('ProducerIdsRecord' as const),
    brokerId: int32,
    brokerEpoch: int64,
    nextProducerId: int64,
  }),
  fc.record({ type: fc.constant('NoOpRecord' as const) }),
)

describe('metadata records', () => {
  it('are decoded as they were encoded', async () => {
    await fc.assert(
      fc.property(record, (original) => {
        expect(decodeMetadataRecord(encodeMetadataRecord(original))).toEqual(original)
      }),
    )
  })

  // These bytes are stored on disks: changing them changes the file format.
  it('have the layout that metadata.proto defines', () => {
    const topicId = Buffer.from('000102030405060708090a0b0c0d0e0f', 'hex').toString('base64url')
    const bytes = (original: MetadataRecord) => encodeMetadataRecord(original).toString('hex')
    expect(bytes({ type: 'TopicRecord', name: 'orders', topicId })).toBe(
      '011a1a0a066f72646572731210000102030405060708090a0b0c0d0e0f',
    )
    expect(
      bytes({
        type: 'PartitionRecord',
        topicId,
        partitionIndex: 3,
        replicas: [1, 2],
        inSyncReplicas: [1],
        leaderId: -1,
        leaderEpoch: 7,
        partitionEpoch: 9,
      }),
    ).toBe('0122210a10000102030405060708090a0b0c0d0e0f10031a020102220101280130073809')
    expect(
      bytes({
        type: 'ConfigRecord',
        resourceType: 2,
        resourceName: 'orders',
        key: 'retention.ms',
        value: '-1',
      }),
    ).toBe('012a1c080212066f72646572731a0c726574656e74696f6e2e6d7322022d31')
    expect(
      bytes({
        type: 'PartitionChangeRecord',
        topicId,
        partitionIndex: 3,
        leaderId: 2,
        removingReplicas: [],
        elr: [1],
        leaderRecoveryState: 0,
      }),
    ).toBe('01321f0a10000102030405060708090a0b0c0d0e0f100318043a0042030a01015000')
    expect(
      bytes({
        type: 'BrokerRegistrationChangeRecord',
        brokerId: 2,
        brokerEpoch: 40,
        fenced: false,
      }),
    ).toBe('01920106080210281800')
    const nextProducerId = 2 ** 40
    expect(bytes({ type: 'ProducerIdsRecord', brokerId: 1, brokerEpoch: 5, nextProducerId })).toBe(
      '0182010b0801100518808080808020',
    )
  })

  it('keep fields that only a newer version knows', () => {
    const newer = encodeMetadataRecord({ type: 'FeatureLevelRecord', name: 'f', level: 1 })
    // Field 15 of the inner message is appended, length-delimited, with the value "x". The inner
    // message becomes 3 bytes longer.
    newer[2] = newer[2]! + 3
    const bytes = Buffer.concat([newer, Buffer.from([0x7a, 0x01, 0x78])])
    const decoded = decodeMetadataRecord(bytes)
    expect(decoded).toMatchObject({ type: 'FeatureLevelRecord', name: 'f', level: 1 })
    expect(decoded.unknownFields).toHaveLength(1)
    expect(encodeMetadataRecord(decoded)).toEqual(bytes)
  })

  it('are refused with an unknown type, another frame version or invalid content', () => {
    const refused = (hex: string) => () => decodeMetadataRecord(Buffer.from(hex, 'hex'))
    expect(refused('')).toThrow(UnreadableMetadataRecord)
    expect(refused('01')).toThrow(UnreadableMetadataRecord)
    expect(refused('02a20600')).toThrow(UnreadableMetadataRecord)
    expect(refused('01a20600')).toThrow(/does not know/)
    expect(refused('011aff')).toThrow(/not valid protobuf/)
    expect(refused('011a0a0a066f7264657273120100')).toThrow(/broken uuid|not valid/)
  })
})
