import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import { ResponseBudget } from '../../../../src/broker/api/response-budget.ts'
import { HostileClient } from '../../../hostile/hostile-client.ts'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { batchOf } from '../replica/world.ts'

const MIB = 1024 * 1024
const TOPIC = 2
const BROKER = 4
const GROUP = 32

let broker: TestBroker
let client: HostileClient

const times = <Item>(length: number, item: (index: number) => Item) =>
  Array.from({ length }, (_, index) => item(index))
const lastSize = () => client.raw.frames.at(-1)?.length
const codesOf = (results: readonly { readonly errorCode: number }[]) => [
  ...new Set(results.map(({ errorCode }) => errorCode)),
]

beforeAll(async () => {
  broker = await startTestBroker({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'offsets.topic.num.partitions': '1',
  })
  client = await HostileClient.connect(broker.port)
  const configs = [{ name: 'cleanup.policy', value: 'compact' }]
  const topic = { name: 't', numPartitions: 3, replicationFactor: 1, assignments: [], configs }
  await client.send('CreateTopics', 5, { topics: [topic], timeoutMs: 10_000 })
})

afterAll(async () => {
  client.destroy()
  await broker.close()
})

describe('the response to a small request stays small', () => {
  it.each([
    ['the same broker', BROKER, () => '1'],
    ['the same topic', TOPIC, () => 't'],
    ['groups that do not exist', GROUP, String],
  ])('DescribeConfigs of %s', async (_, resourceType, name) => {
    const { results } = await client.send('DescribeConfigs', 3, {
      resources: times(5_000, (index) => ({
        resourceType,
        resourceName: name(index),
        configurationKeys: null,
      })),
      includeSynonyms: true,
      includeDocumentation: true,
    })
    expect(results).toHaveLength(5_000)
    expect(codesOf(results)).toEqual([ErrorCode.NONE, ErrorCode.POLICY_VIOLATION])
    expect(lastSize()).toBeLessThan(13 * MIB)
  })

  it('OffsetFetch of the same partition', async () => {
    const metadata = 'm'.repeat(4_096)
    await vi.waitFor(async () => {
      await client.send('FindCoordinator', 1, { key: 'g', keyType: 0 })
      const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: metadata }]
      const commit = { groupId: 'g', topics: [{ name: 't', partitions }] }
      const { topics } = await client.send('OffsetCommit', 5, commit)
      expect(topics[0]?.partitions[0]?.errorCode).toBe(ErrorCode.NONE)
    }, 10_000)
    const asked = (count: number) => ({
      groupId: 'g',
      topics: [{ name: 't', partitionIndexes: times(count, () => 0) }],
    })
    const twice = await client.send('OffsetFetch', 5, asked(2))
    expect(twice.topics[0]?.partitions).toMatchObject([{ metadata }, { metadata }])
    const often = await client.send('OffsetFetch', 5, asked(5_000))
    expect(often).toMatchObject({ errorCode: ErrorCode.INVALID_REQUEST, topics: [] })
    const { groups } = await client.send('OffsetFetch', 8, { groups: times(1_000, () => asked(1)) })
    expect(codesOf(groups)).toEqual([ErrorCode.NONE, ErrorCode.INVALID_REQUEST])
    expect(lastSize()).toBeLessThan(2 * MIB)
  })

  it('DescribeQuorum of the same partition', async () => {
    const partitions = times(30, () => ({ partitionIndex: 0 }))
    const { topics } = await client.send('DescribeQuorum', 1, {
      topics: times(30, () => ({ topicName: '__cluster_metadata', partitions })),
    })
    expect(topics).toMatchObject([{ partitions: [{ errorCode: ErrorCode.NONE }] }])
  })

  it('DeleteAcls with the same filter', async () => {
    const codes = { resourceType: TOPIC, operation: 3, permissionType: 3 }
    await client.send('CreateAcls', 2, {
      creations: times(80, (index) => ({
        ...codes,
        resourceName: String(index).padEnd(2_000, 'n'),
        resourcePatternType: 3,
        principal: 'User:a',
        host: '*',
      })),
    })
    const any = { resourceNameFilter: null, principalFilter: null, hostFilter: null }
    const { filterResults } = await client.send('DeleteAcls', 2, {
      filters: times(250, () => ({
        ...codes,
        ...any,
        resourceTypeFilter: TOPIC,
        patternTypeFilter: 1,
      })),
    })
    expect(filterResults[1]?.matchingAcls).toHaveLength(80)
    expect(lastSize()).toBeLessThan(2 * MIB)
  })

  it('Produce with invalid records', async () => {
    const keyless = batchOf([], { records: times(6_000, () => ({ key: null, value: null })) })
    const { responses } = await client.send('Produce', 9, {
      acks: 1,
      timeoutMs: 10_000,
      topicData: [{ name: 't', partitionData: times(3, (index) => ({ index, records: keyless })) }],
    })
    const counts = responses[0]?.partitionResponses.map(({ recordErrors }) => recordErrors.length)
    expect(counts).toEqual([6_000, 4_000, 1])
  })
})

describe('the budget of a response', () => {
  it('takes one result of any size, and then does no more work', async () => {
    const metadata = Buffer.alloc(MIB)
    const describe = vi.fn(async (count: number) => times(count, () => ({ metadata })))
    const limited = new ResponseBudget('groups').around(describe)
    expect(await limited(63)).toHaveLength(63)
    expect(await limited(500)).toHaveLength(500)
    await expect(limited(1)).rejects.toMatchObject({
      code: ErrorCode.POLICY_VIOLATION,
      message: 'a response has at most 64 MiB of groups; ask for fewer',
    })
    expect(describe).toHaveBeenCalledTimes(2)
  })
})
