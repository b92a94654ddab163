import { describe, expect, test } from 'vitest'
import { ErrorCode, type JoinGroupRequestDraft } from '#protocol'
import { hostileSuite } from './hostile-suite.ts'

const suite = hostileSuite({ 'group.initial.rebalance.delay.ms': '0' })

const join: JoinGroupRequestDraft = {
  groupId: 'victims',
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 10_000,
  memberId: '',
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: Buffer.from('topics') }],
}

describe('groups', () => {
  test.each([0, 1, -1, 2147483647])('a session timeout of %i ms', async (sessionTimeoutMs) => {
    const response = await suite.send('JoinGroup', 5, { ...join, sessionTimeoutMs })
    expect(response.errorCode).toBe(ErrorCode.INVALID_SESSION_TIMEOUT)
  })

  test('an unknown member, a group without protocols', async () => {
    const ghost = await suite.send('JoinGroup', 5, { ...join, memberId: 'ghost' })
    expect(ghost.errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    const bare = await suite.send('JoinGroup', 5, { ...join, protocols: [] })
    expect(bare.errorCode).toBe(ErrorCode.INCONSISTENT_GROUP_PROTOCOL)
  })

  test('clients that request a member id and never rejoin', async () => {
    const client = await suite.connect()
    for (let member = 0; member < 2000; member++) {
      const response = await client.send('JoinGroup', 5, { ...join, groupId: 'ghosts' })
      expect([ErrorCode.MEMBER_ID_REQUIRED, ErrorCode.GROUP_MAX_SIZE_REACHED]).toContain(
        response.errorCode,
      )
    }
  })

  test('JoinGroup with 5 MB of metadata', async () => {
    const metadata = Buffer.alloc(5_000_000, 1)
    const response = await suite.send('JoinGroup', 5, {
      ...join,
      protocols: [{ name: 'range', metadata }],
    })
    expect(response.errorCode).not.toBe(ErrorCode.NONE)
  })

  test('SyncGroup from an unknown member and with a wrong generation', async () => {
    const client = await suite.connect()
    const sync = { groupId: 'victims', generationId: 1, memberId: 'ghost', assignments: [] }
    expect((await client.send('SyncGroup', 3, sync)).errorCode).toBe(ErrorCode.UNKNOWN_MEMBER_ID)
    const { memberId } = await client.send('JoinGroup', 5, join)
    const joined = await client.send('JoinGroup', 5, { ...join, memberId })
    expect(joined.errorCode).toBe(ErrorCode.NONE)
    const wrong = { ...sync, memberId, generationId: joined.generationId + 5 }
    expect((await client.send('SyncGroup', 3, wrong)).errorCode).toBe(ErrorCode.ILLEGAL_GENERATION)
    const left = await client.send('LeaveGroup', 1, { groupId: 'victims', memberId })
    expect(left.errorCode).toBe(ErrorCode.NONE)
  })

  const commit = (groupId: string, committedOffset: number, committedMetadata: string) => ({
    groupId,
    topics: [
      {
        name: 'bystander',
        partitions: [{ partitionIndex: 0, committedOffset, committedMetadata }],
      },
    ],
  })

  test('an empty group id, metadata that is too long', async () => {
    const nameless = await suite.send('JoinGroup', 5, { ...join, groupId: '' })
    expect(nameless.errorCode).toBe(ErrorCode.INVALID_GROUP_ID)
    const long = await suite.send('OffsetCommit', 5, commit('commits', 1, 'x'.repeat(5000)))
    const { errorCode } = long.topics[0]!.partitions[0]!
    expect(errorCode).toBe(ErrorCode.OFFSET_METADATA_TOO_LARGE)
  })

  // The suite fails if such a request blocks the event loop.
  test('one topic named 20,000 times', async () => {
    const times = Array.from({ length: 20_000 }, (_, index) => index)
    const ghost = { groupId: 'repeats', memberId: 'ghost', memberEpoch: 5 }
    const topicId = 'AAAAAAAAAAAAAAAAAAAABw'
    const consumer = await suite.send('ConsumerGroupHeartbeat', 0, {
      ...ghost,
      topicPartitions: times.map((partition) => ({ topicId, partitions: [partition] })),
    })
    expect(consumer.errorCode).not.toBe(ErrorCode.NONE)
    const streams = await suite.send('StreamsGroupHeartbeat', 0, {
      ...ghost,
      endpointInformationEpoch: -1,
      activeTasks: times.map((partition) => ({ subtopologyId: 'a', partitions: [partition] })),
      standbyTasks: [],
      warmupTasks: [],
    })
    expect(streams.errorCode).not.toBe(ErrorCode.NONE)
    const { topics } = await suite.send('DescribeProducers', 0, {
      topics: times.map((partition) => ({ name: 'bystander', partitionIndexes: [partition] })),
    })
    expect(topics[0]!.partitions).toHaveLength(times.length)
  })

  // kafkajs 2.2 commits -1 and -2 for "latest" and "earliest" (admin.resetOffsets).
  test.each([-3, -1000, Number.MIN_SAFE_INTEGER])('committed offset %i', async (offset) => {
    const response = await suite.send('OffsetCommit', 5, commit('commits', offset, ''))
    expect(response.topics[0]!.partitions[0]!.errorCode).toBe(ErrorCode.INVALID_REQUEST)
  })
})

interface TopicShape {
  readonly numPartitions?: number
  readonly replicationFactor?: number
  readonly assignments?: { partitionIndex: number; brokerIds: number[] }[]
  readonly configs?: { name: string; value: string | null }[]
}

async function createError(name: string, shape: TopicShape = {}): Promise<number> {
  const topic = {
    name,
    numPartitions: shape.numPartitions ?? 1,
    replicationFactor: shape.replicationFactor ?? 1,
    assignments: shape.assignments ?? [],
    configs: shape.configs ?? [],
  }
  const response = await suite.send('CreateTopics', 5, { topics: [topic], timeoutMs: 1000 })
  return response.topics[0]!.errorCode
}

describe('topics', () => {
  const names = [
    '',
    '.',
    '..',
    '../../etc/passwd',
    'a/b',
    'a\\b',
    'a b',
    'a\0b',
    'a\nb',
    'ä',
    '😀',
    'x'.repeat(250),
    'x'.repeat(32_767),
  ]

  test.each(names)('%j is not a valid topic name', async (name) => {
    expect(await createError(name)).toBe(ErrorCode.INVALID_TOPIC_EXCEPTION)
    const metadata = await suite.send('Metadata', 9, {
      topics: [{ name }],
      allowAutoTopicCreation: true,
    })
    expect(metadata.topics[0]!.errorCode).toBe(ErrorCode.INVALID_TOPIC_EXCEPTION)
    const deleted = await suite.send('DeleteTopics', 5, { topicNames: [name], timeoutMs: 1000 })
    expect(deleted.responses[0]!.errorCode).not.toBe(ErrorCode.NONE)
  })

  test('names that differ only in . and _ collide', async () => {
    expect(await createError('collision.one_two')).toBe(ErrorCode.NONE)
    expect(await createError('collision_one.two')).toBe(ErrorCode.INVALID_TOPIC_EXCEPTION)
  })

  test.each(['__consumer_offsets', '__transaction_state', '__cluster_metadata'])(
    '%s is reserved for the broker',
    async (name) => {
      expect([ErrorCode.INVALID_TOPIC_EXCEPTION, ErrorCode.TOPIC_ALREADY_EXISTS]).toContain(
        await createError(name),
      )
      const deleted = await suite.send('DeleteTopics', 5, { topicNames: [name], timeoutMs: 1000 })
      expect(deleted.responses[0]!.errorCode).not.toBe(ErrorCode.NONE)
    },
  )

  test.each([0, -2, -2147483648, 2147483647, 1_000_000])(
    'a topic with %i partitions',
    async (count) => {
      expect([ErrorCode.INVALID_PARTITIONS, ErrorCode.POLICY_VIOLATION]).toContain(
        await createError('absurd', { numPartitions: count }),
      )
    },
  )

  test.each([0, -2, 2, 32767])('replication factor %i', async (replicationFactor) => {
    const code = await createError('absurd', { replicationFactor })
    expect(code).toBe(ErrorCode.INVALID_REPLICATION_FACTOR)
  })

  test.each([
    ['a broker that does not exist', [{ partitionIndex: 0, brokerIds: [4711] }]],
    ['a broker twice', [{ partitionIndex: 0, brokerIds: [1, 1] }]],
    ['a negative broker', [{ partitionIndex: 0, brokerIds: [-1] }]],
    ['no broker', [{ partitionIndex: 0, brokerIds: [] }]],
    ['a hole', [{ partitionIndex: 7, brokerIds: [1] }]],
  ])('an assignment to %s', async (_name, assignments) => {
    const shape = { numPartitions: -1, replicationFactor: -1, assignments }
    expect(await createError('absurd', shape)).toBe(ErrorCode.INVALID_REPLICA_ASSIGNMENT)
  })

  test('fewer partitions, and absurdly many', async () => {
    await suite.topic('growing')
    const client = await suite.connect()
    for (const count of [0, 1, -1, 2147483647]) {
      const response = await client.send('CreatePartitions', 1, {
        topics: [{ name: 'growing', count, assignments: null }],
        timeoutMs: 1000,
        validateOnly: false,
      })
      expect(response.results[0]!.errorCode).toBe(ErrorCode.INVALID_PARTITIONS)
    }
  })

  test.each([
    ['no.such.config', '1'],
    ['__proto__', '1'],
    ['constructor', '1'],
    ['toString', '1'],
    ['', '1'],
    ['retention.ms', 'soon'],
    ['retention.ms', '$' + '{env:HOME}'],
    ['retention.ms', '9'.repeat(400)],
    ['segment.bytes', '-1'],
    ['cleanup.policy', 'burn'],
    ['compression.type', '../../codec.js'],
  ])('topic config %j = %j', async (name, value) => {
    const code = await createError('configured', { configs: [{ name, value }] })
    expect(code).toBe(ErrorCode.INVALID_CONFIG)
    const altered = await suite.send('IncrementalAlterConfigs', 0, {
      resources: [
        {
          resourceType: 2,
          resourceName: 'bystander',
          configs: [{ name, value, configOperation: 0 }],
        },
      ],
      validateOnly: false,
    })
    expect([ErrorCode.INVALID_CONFIG, ErrorCode.INVALID_REQUEST]).toContain(
      altered.responses[0]!.errorCode,
    )
  })
})

describe('long lists', () => {
  const listOf = <Item>(count: number, item: (index: number) => Item) =>
    Array.from({ length: count }, (_, index) => item(index))

  test('thirty thousand users to describe', async () => {
    const client = await suite.connect()
    const users = listOf(30_000, (index) => ({ name: `user-${index}` }))
    const { results } = await client.send('DescribeUserScramCredentials', 0, { users })
    expect(results).toHaveLength(users.length)
  })

  test('ten thousand users whose credentials are deleted', async () => {
    const client = await suite.connect()
    const deletions = listOf(10_000, (index) => ({ name: `user-${index}`, mechanism: 1 }))
    const { results } = await client.send('AlterUserScramCredentials', 0, {
      deletions,
      upsertions: [],
    })
    expect(results).toHaveLength(deletions.length)
  })

  test('leader elections for forty thousand partitions', async () => {
    const client = await suite.connect()
    const partitions = listOf(40_000, (index) => index + 1)
    const { replicaElectionResults } = await client.send('ElectLeaders', 2, {
      electionType: 0,
      topicPartitions: [{ topic: 'bystander', partitions }],
      timeoutMs: 1000,
    })
    expect(replicaElectionResults[0]?.partitionResult).toHaveLength(partitions.length)
  })

  test('start offsets of a share group in three thousand partitions', async () => {
    // Opening all partitions may take longer than the timeout of the request.
    const created = await createError('wide', { numPartitions: 3_000 })
    expect([ErrorCode.NONE, ErrorCode.REQUEST_TIMED_OUT]).toContain(created)
    const partitions = Array.from({ length: 3_000 }, (_, partitionIndex) => ({
      partitionIndex,
      startOffset: 0,
    }))
    const response = await suite.send('AlterShareGroupOffsets', 0, {
      groupId: 'nobody',
      topics: [{ topicName: 'wide', partitions }],
    })
    expect(response.errorCode).toBe(ErrorCode.NONE)
  })

  test('markers for twenty thousand unknown topics', async () => {
    const client = await suite.connect()
    const partitions = [{ partitionIndex: 0, timestamp: -1 }]
    const topics = listOf(20_000, (index) => ({ name: `unknown-${index}`, partitions }))
    const frame = client.frame('ListOffsets', 7, { replicaId: -1, topics })
    client.raw.send(frame)
    await client.raw.responses(1)
    expect(client.raw.closed).toBe(false)
  })
})
