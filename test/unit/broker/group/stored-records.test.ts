import { describe, expect, it } from 'vitest'
import { ProtocolError, ZERO_UUID } from '#protocol'
import {
  type CommittedOffset,
  type GroupRecord,
  groupRecordCodec,
} from '../../../../src/broker/group/group-records.ts'
import { GROUP, groupWorld } from './group-world.ts'

interface Golden {
  readonly what: string
  readonly key: string
  readonly value: string | null
  readonly record: GroupRecord
}

const memberId = 'inst-1-50eb6774-ff4f-41cc-873a-edfc0adfc84e'
const memberIdHex =
  '002b696e73742d312d35306562363737342d666634662d343163632d383733612d656466633061646663383465'

const committed: CommittedOffset = {
  offset: 42,
  leaderEpoch: 3,
  metadata: 'note',
  commitTimestampMs: 0x1a1fc1aebc0,
  expireTimestampMs: -1,
  topicId: ZERO_UUID,
}
const goldenOffset = {
  type: 'offset',
  groupId: 'golden-group',
  topic: 'golden-topic',
  partition: 0,
} as const

/**
 * Written by Apache Kafka 4.1.0 for the requests of a raw client; the last one by 4.3.1 for a Java
 * client.
 */
const writtenByKafka: readonly Golden[] = [
  {
    what: 'a stable group with a static member',
    key: '0002000c676f6c64656e2d67726f7570',
    value: [
      '00030008636f6e73756d657200000001000572616e6765',
      memberIdHex,
      '000001a1fc1aeb8500000001',
      memberIdHex,
      '0006696e73742d310003726177000a2f3132372e302e302e310000ea6000007530',
      '00000018000000000001000c676f6c64656e2d746f706963ffffffff',
      '0000000861737369676e6564',
    ].join(''),
    record: {
      type: 'group',
      groupId: 'golden-group',
      group: {
        protocolType: 'consumer',
        generation: 1,
        protocolName: 'range',
        leaderId: memberId,
        stateTimestampMs: 0x1a1fc1aeb85,
        members: [
          {
            memberId,
            groupInstanceId: 'inst-1',
            clientId: 'raw',
            clientHost: '/127.0.0.1',
            rebalanceTimeoutMs: 60_000,
            sessionTimeoutMs: 30_000,
            subscription: Buffer.from('000000000001000c676f6c64656e2d746f706963ffffffff', 'hex'),
            assignment: Buffer.from('assigned'),
          },
        ],
      },
    },
  },
  {
    what: 'a group whose last member left',
    key: '0002000c676f6c64656e2d67726f7570',
    value: '00030008636f6e73756d657200000002ffffffff000001a1fc1aec4b00000000',
    record: {
      type: 'group',
      groupId: 'golden-group',
      group: {
        protocolType: 'consumer',
        generation: 2,
        protocolName: null,
        leaderId: null,
        stateTimestampMs: 0x1a1fc1aec4b,
        members: [],
      },
    },
  },
  {
    what: 'a deleted group',
    key: '0002000773696d706c6532',
    value: null,
    record: { type: 'group', groupId: 'simple2', group: null },
  },
  {
    what: 'an offset with an expiry',
    key: '0001000673696d706c65000c676f6c64656e2d746f70696300000000',
    value: '0001000000000000000700046e6f7465000001a1fc1aebcf000001a1fc1bd62f',
    record: {
      ...goldenOffset,
      groupId: 'simple',
      committed: {
        ...committed,
        offset: 7,
        leaderEpoch: -1,
        commitTimestampMs: 0x1a1fc1aebcf,
        expireTimestampMs: 0x1a1fc1bd62f,
      },
    },
  },
  {
    what: 'a deleted offset',
    key: '0001000773696d706c6532000c676f6c64656e2d746f70696300000000',
    value: null,
    record: { ...goldenOffset, groupId: 'simple2', committed: null },
  },
  {
    what: 'a member of a consumer group that speaks the classic protocol',
    key: '0005000e67726f75702d6439613363633431003e636f6e73756d65722d67726f75702d64396133636334312d332d62306234383762642d633964652d346436612d613433342d373830613332353463353236',
    value: [
      '000000001a636f6e73756d65722d67726f75702d64396133636334312d33',
      '0b2f3132372e302e302e31020e6a6176612d653766626339633901000493e000',
      '0100320100004e20020672616e676524',
      '000300000001000d6a6176612d6537666263396339ffffffff0000000000000001ffff',
      '0000',
    ].join(''),
    record: {
      type: 'member',
      groupId: 'group-d9a3cc41',
      memberId: 'consumer-group-d9a3cc41-3-b0b487bd-c9de-4d6a-a434-780a3254c526',
      value: {
        instanceId: null,
        rackId: null,
        clientId: 'consumer-group-d9a3cc41-3',
        clientHost: '/127.0.0.1',
        subscribedTopicNames: ['java-e7fbc9c9'],
        subscribedTopicRegex: '',
        rebalanceTimeoutMs: 300_000,
        serverAssignor: null,
        classic: {
          sessionTimeoutMs: 20_000,
          protocols: [
            {
              name: 'range',
              metadata: Buffer.from(
                '000300000001000d6a6176612d6537666263396339ffffffff0000000000000001ffff',
                'hex',
              ),
            },
          ],
        },
      },
    },
  },
]

/**
 * Written by Ottla in place of Kafka's version 4. Checked with `kafka-dump-log --offsets-decoder`
 * of Kafka 4.1.0.
 */
const writtenByUs: readonly Golden[] = [
  {
    what: 'an offset by topic name, in version 3',
    key: '0001000c676f6c64656e2d67726f7570000c676f6c64656e2d746f70696300000000',
    value: '0003000000000000002a0000000300046e6f7465000001a1fc1aebc0',
    record: { ...goldenOffset, committed },
  },
  {
    what: 'an offset by topic id, in version 4',
    key: '0001000c676f6c64656e2d67726f7570000c676f6c64656e2d746f70696300000000',
    value: `0004000000000000002a00000003056e6f7465000001a1fc1aebc0010010${'09'.repeat(16)}`,
    record: {
      ...goldenOffset,
      committed: { ...committed, topicId: Buffer.alloc(16, 9).toString('base64url') },
    },
  },
]

const stored = (key: string, value: string | null) => ({
  key: Buffer.from(key, 'hex'),
  value: value === null ? null : Buffer.from(value, 'hex'),
})

describe('records of __consumer_offsets', () => {
  it.each([...writtenByKafka, ...writtenByUs])(
    'reads and writes $what',
    ({ key, value, record }) => {
      const bytes = groupRecordCodec.encode(record)
      expect(bytes.key.toString('hex')).toBe(key)
      expect(bytes.value?.toString('hex') ?? null).toBe(value)
      expect(groupRecordCodec.decode(stored(key, value))).toEqual(record)
    },
  )

  it("reads Kafka's version 4 without a topic id", () => {
    const key = '0001000c676f6c64656e2d67726f7570000c676f6c64656e2d746f70696300000000'
    const value = '0004000000000000002a00000003056e6f7465000001a1fc1aebc000'
    expect(groupRecordCodec.decode(stored(key, value))).toEqual({ ...goldenOffset, committed })
  })

  it('reads the legacy key of offsets, and the oldest values', () => {
    const record = groupRecordCodec.decode(
      stored('000000016700017400000003', '0000000000000000000500000000000000000001'),
    )
    expect(record).toMatchObject({
      type: 'offset',
      groupId: 'g',
      topic: 't',
      partition: 3,
      committed: { offset: 5, leaderEpoch: -1, expireTimestampMs: -1, commitTimestampMs: 1 },
    })
    const group = groupRecordCodec.decode(
      stored(
        '0002000167',
        '00000001630000000100017200016c00000001' +
          '00016d00016300016800002710' +
          '0000000000000000',
      ),
    )
    expect(group).toMatchObject({
      type: 'group',
      group: {
        stateTimestampMs: -1,
        members: [{ memberId: 'm', groupInstanceId: null, rebalanceTimeoutMs: 10_000 }],
      },
    })
  })

  it('ignores unknown record types of newer brokers', () => {
    expect(groupRecordCodec.decode(stored('0063000167', '0000'))).toBeUndefined()
    expect(groupRecordCodec.decode(stored('', '0000'))).toBeUndefined()
  })

  it('refuses truncated values and unknown versions', () => {
    for (const value of ['', '00', '0003', '00090000']) {
      expect(() => groupRecordCodec.decode(stored('0002000167', value))).toThrow(ProtocolError)
    }
  })

  it('keeps no reference to the bytes that were read', () => {
    const { key, value } = stored(writtenByKafka[0]!.key, writtenByKafka[0]!.value)
    const record = groupRecordCodec.decode({ key, value })
    value?.fill(0xff)
    key.fill(0xff)
    expect(record).toEqual(writtenByKafka[0]!.record)
  })
})

describe('the log of a group', () => {
  it('has one record per stable generation, per emptied group and per offset', async () => {
    const world = await groupWorld()
    const [{ memberId, generation }] = await world.stable({}, {})
    await world.commit({ 't-0': 5 }, { memberId, generation })
    await world.clock.advance(10_000)
    const records = world.store.records(0).map((record) => groupRecordCodec.decode(record))
    expect(
      records.map((record) => {
        if (record?.type === 'offset') return `offset ${record.committed?.offset}`
        if (record?.type !== 'group') return record?.type
        return `generation ${record.group?.generation}, ${record.group?.members.length} members`
      }),
    ).toEqual(['generation 2, 2 members', 'offset 5', 'generation 3, 0 members'])
    expect(await world.groups.describe(GROUP)).toMatchObject({ state: 'Empty' })
  })
})
