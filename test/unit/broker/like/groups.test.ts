import { expect, it, vi } from 'vitest'
import type { RequestDrafts } from '#protocol'
import { buildBatch } from '../../../../src/records/build.ts'
import { ownTopic, wordCount } from '../group/streams-client.ts'
import { errorOf, type Settings, started, testBothWays } from './both-ways.ts'

const groupId = 'g'
const TYPES = ['consumer', 'share', 'streams']
const intervalsOf = (ms: string) =>
  Object.fromEntries(TYPES.map((type) => [`group.${type}.assignment.interval.ms`, ms]))

/** Returns the requests of members, at a coordinator that is loaded. */
async function group(settings: Settings) {
  const { client, context, connect } = await started({
    'group.streams.initial.rebalance.delay.ms': '0',
    ...intervalsOf('0'),
    ...settings,
  })
  await context.groups.coordinatorOf(groupId)
  const consumer = (memberId: string, memberEpoch = 0, more = {}) => {
    const joining = { rebalanceTimeoutMs: 9_000, subscribedTopicNames: ['a'], topicPartitions: [] }
    const request = { groupId, memberId, memberEpoch, ...(memberEpoch === 0 && joining), ...more }
    return client.send('ConsumerGroupHeartbeat', 1, request)
  }
  const share = (memberId: string, memberEpoch = 0) => {
    const request = { groupId: 'share', memberId, memberEpoch, subscribedTopicNames: ['a'] }
    return client.send('ShareGroupHeartbeat', 1, request)
  }
  const streams = (memberId: string, memberEpoch = 0, changelogs: string[] = []) => {
    const stateChangelogTopics = changelogs.map((name) => ownTopic(name))
    const reads = { sourceTopics: ['a'], repartitionSinkTopics: [], stateChangelogTopics }
    const joining = {
      rebalanceTimeoutMs: 9_000,
      processId: memberId,
      topology: { epoch: 0, subtopologies: [{ ...wordCount().subtopologies[0]!, ...reads }] },
      ...{ activeTasks: [], standbyTasks: [], warmupTasks: [] },
    }
    const member = { groupId: 'streams', memberId, memberEpoch, endpointInformationEpoch: 0 }
    const request = { ...member, ...(memberEpoch === 0 && joining) }
    return client.send('StreamsGroupHeartbeat', 0, request)
  }
  const commit = async (committedOffset: number, more = {}, count = 1) => {
    const partition = { partitionIndex: 0, committedOffset, committedMetadata: 'x'.repeat(4_000) }
    const topics = [{ name: 'a', partitions: Array(count).fill(partition) }]
    const request = { groupId, memberId: '', generationIdOrMemberEpoch: -1, topics, ...more }
    return errorOf((await client.send('OffsetCommit', 9, request)).topics[0]?.partitions[0])
  }
  return { client, context, connect, consumer, share, streams, commit }
}

/** Returns a group whose member `m` has all partitions, and has missed the epoch after `epoch`. */
async function withMissedEpoch(like: Settings) {
  const members = await group(like)
  const { memberEpoch: epoch, assignment } = await members.consumer('m')
  await members.consumer('other', 0, { subscribedTopicNames: ['b'] })
  await members.consumer('m', epoch, { topicPartitions: assignment?.topicPartitions })
  return { ...members, epoch }
}

const JOIN: RequestDrafts['JoinGroup'] = {
  groupId,
  memberId: '',
  sessionTimeoutMs: 60_000,
  rebalanceTimeoutMs: 60_000,
  protocolType: 'test',
  protocols: [{ name: 'one', metadata: Buffer.alloc(0) }],
}

testBothWays({
  'coordinator look-up waits': {
    async observe(like) {
      const { client } = await started(like)
      const find = async () => errorOf(await client.send('FindCoordinator', 3, { key: groupId }))
      const first = await find()
      await expect.poll(find, { interval: 5 }).toBe('NONE')
      return first
    },
    ottla: 'NONE',
    kafka: 'COORDINATOR_NOT_AVAILABLE',
  },
  'share coordinators in any version': {
    async observe(like) {
      const { client, context } = await started(like)
      const key = `g:${'A'.repeat(22)}:0`
      await context.shareCoordinator.coordinatorOf(key)
      return errorOf(await client.send('FindCoordinator', 3, { key, keyType: 2 }))
    },
    ottla: 'NONE',
    kafka: 'INVALID_REQUEST',
  },
  'fields beside an error': {
    async observe(like) {
      const { client, consumer, streams } = await group(like)
      await consumer('m')
      const { memberId } = await client.send('JoinGroup', 3, { ...JOIN, memberId: 'classic' })
      const session = { groupId, memberId: 'm', shareSessionEpoch: 5, topics: [] }
      const { acquisitionLockTimeoutMs } = await client.send('ShareAcknowledge', 2, session)
      return [memberId, (await streams('m', 5)).status, acquisitionLockTimeoutMs]
    },
    ottla: ['classic', null, 30_000],
    kafka: ['', [], 0],
  },
  'rebalance timeout of 0': {
    async observe(like) {
      const { client, context } = await group(like)
      const join = vi.spyOn(context.groups, 'join')
      await client.send('JoinGroup', 3, { ...JOIN, rebalanceTimeoutMs: 0 })
      return join.mock.lastCall?.[0].rebalanceTimeoutMs
    },
    ottla: 60_000,
    kafka: 0,
  },
  'unknown member of missing group': {
    async observe(like) {
      const { consumer, share, streams, commit } = await group(like)
      const beats = [await consumer('m', 5), await share('m', 5), await streams('m', 5)]
      return [...beats.map(errorOf), await commit(1, { generationIdOrMemberEpoch: 5 })]
    },
    ottla: Array(4).fill('UNKNOWN_MEMBER_ID'),
    kafka: Array(4).fill('GROUP_ID_NOT_FOUND'),
  },
  'patterns before joining': {
    async observe(like) {
      const { consumer } = await group(like)
      const pattern = { subscribedTopicNames: [], subscribedTopicRegex: 'a.*' }
      const first = await consumer('m', 0, pattern)
      const second = await consumer('m', first.memberEpoch, pattern)
      return [first, second].map(({ assignment }) => assignment?.topicPartitions.length)
    },
    ottla: [1, 1],
    kafka: [0, 1],
  },
  'no assignment interval': {
    async observe(like) {
      const { consumer, share, streams } = await group({ ...like, ...intervalsOf('15000') })
      const raisesEpoch = async (join: (id: string) => Promise<{ memberEpoch: number }>) =>
        (await join('first')).memberEpoch < (await join('second')).memberEpoch
      return [await raisesEpoch(consumer), await raisesEpoch(share), await raisesEpoch(streams)]
    },
    ottla: [true, true, true],
    kafka: [false, false, false],
  },
  'shorter heartbeat interval': {
    async observe(like) {
      const { consumer, streams } = await group({
        ...like,
        'group.streams.initial.rebalance.delay.ms': '3000',
      })
      return [await consumer('m'), await streams('m')].map((beat) => beat.heartbeatIntervalMs)
    },
    ottla: [500, 3_000],
    kafka: [5_000, 5_000],
  },
  'previous epoch without report': {
    async observe(like) {
      const { consumer, epoch } = await withMissedEpoch(like)
      return errorOf(await consumer('m', epoch))
    },
    ottla: 'NONE',
    kafka: 'FENCED_MEMBER_EPOCH',
  },
  'commit with previous epoch': {
    async observe(like) {
      const { commit, epoch } = await withMissedEpoch(like)
      return commit(1, { memberId: 'm', generationIdOrMemberEpoch: epoch })
    },
    ottla: 'NONE',
    kafka: 'STALE_MEMBER_EPOCH',
    like: 'kafka-4.0',
    keptBy: 'kafka-4.4',
  },
  'lowest offset': {
    observe: async (like) => (await group(like)).commit(-1_001),
    ottla: 'INVALID_REQUEST',
    kafka: 'NONE',
  },
  'large commits': {
    observe: async (like) => (await group(like)).commit(1, {}, 300),
    ottla: 'NONE',
    kafka: 'INVALID_COMMIT_OFFSET_SIZE',
  },
  'share state before joining': {
    async observe(like) {
      const { share } = await group(like)
      const beats = [await share('m'), await share('m')]
      return beats.map(({ assignment }) => assignment?.topicPartitions.length)
    },
    ottla: [1, 1],
    kafka: [0, 1],
  },
  'bare share fetches': {
    async observe(like) {
      const { client, context, share } = await group(like)
      await share('m', (await share('m')).memberEpoch)
      const { topicId } = context.metadata.current.topicsByName.get('a')!
      const partitions = [{ partitionIndex: 0, acknowledgementBatches: [] }]
      const limits = { maxWaitMs: 20, minBytes: 1, maxBytes: 9_000, maxRecords: 9, batchSize: 2 }
      const fetched = async (shareSessionEpoch: number) => {
        const session = { groupId: 'share', memberId: 'm', shareSessionEpoch, ...limits }
        const request = { topics: [{ topicId, partitions }], forgottenTopicsData: [], ...session }
        const { responses } = await client.send('ShareFetch', 1, request)
        return responses[0]?.partitions[0]?.acquiredRecords.map(({ lastOffset }) => lastOffset)
      }
      const first = await fetched(0)
      const records = buildBatch({ records: [{ key: null, value: null }], timestampMs: 1 })
      const topicData = [{ name: 'a', partitionData: [{ index: 0, records }] }]
      for (const _ of [0, 1, 2])
        await client.send('Produce', 9, { acks: -1, timeoutMs: 5_000, topicData })
      return [first, await fetched(1)]
    },
    ottla: [undefined, [0, 1, 2]],
    kafka: [[], [1, 2]],
  },
  'streams topics before joining': {
    async observe(like) {
      const { streams } = await group(like)
      const first = await streams('m', 0, ['changelog'])
      const beats = [first, await streams('m', first.memberEpoch)]
      return beats.map(({ activeTasks }) => activeTasks?.length)
    },
    ottla: [1, 1],
    kafka: [0, 1],
  },
  'streams without the protocol': {
    async observe(like) {
      const { streams } = await group({
        ...like,
        'group.coordinator.rebalance.protocols': 'classic',
      })
      return errorOf(await streams('m'))
    },
    ottla: 'NONE',
    kafka: 'UNSUPPORTED_VERSION',
  },
  'new topology': {
    async observe(like) {
      const { streams } = await group(like)
      await streams('m')
      await streams('m', -1)
      return errorOf(await streams('m', 0, ['changelog']))
    },
    ottla: 'NONE',
    kafka: 'INVALID_REQUEST',
  },
})

it('a member that joins within the assignment interval gets its target after it', async () => {
  const { consumer, share, streams } = await group({
    'ottla.like': 'kafka-4.4',
    ...intervalsOf('30'),
  })
  for (const beat of [consumer, share, streams]) {
    const first = await beat('first')
    let { memberEpoch } = await beat('second')
    const next = async () => {
      memberEpoch = (await beat('second', memberEpoch)).memberEpoch
      return memberEpoch
    }
    await expect.poll(next, { interval: 5 }).toBeGreaterThan(first.memberEpoch)
  }
})
