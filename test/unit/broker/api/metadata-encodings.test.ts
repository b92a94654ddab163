import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { type MetadataRequestDraft, Writer } from '#protocol'
import {
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../../../src/security/acls/acl.ts'
import { BrokerClient } from '../../../broker-client.ts'
import { startTestBroker } from '../../../start-broker.ts'

const PARTITIONS = 2
const VERSIONS = [8, 9, 12]
const ALL = { topics: null }
const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}

afterEach(() => vi.restoreAllMocks())

async function brokerWith(topicCount: number, keys: Record<string, string> = {}) {
  const broker = await startTestBroker(keys)
  const client = await BrokerClient.connect(broker.port)
  onTestFinished(() => {
    client.close()
    return broker.close()
  })
  const names = Array.from({ length: topicCount }, (_, index) => `topic-${index}`)
  const shape = { numPartitions: PARTITIONS, replicationFactor: 1, assignments: [], configs: [] }
  const topics = names.map((name) => ({ name, ...shape }))
  await client.send('CreateTopics', 7, { topics, timeoutMs: 30_000 })
  /** Resolves to the number of partitions that are encoded for three requests in each version. */
  const encodedFor = async (request: MetadataRequestDraft) => {
    const methods = ['arrayLength', 'compactArrayLength'] as const
    const lists = methods.map((method) => vi.spyOn(Writer.prototype, method).mockClear())
    for (const version of [...VERSIONS, ...VERSIONS, ...VERSIONS]) {
      await client.send('Metadata', version, request)
    }
    // Each partition has one empty list, that of its offline replicas.
    return lists.flatMap(({ mock }) => mock.calls).filter(([length]) => length === 0).length
  }
  const deny = (resourceName: string, operation: Operation) => {
    const resource = { resourceType: ResourceType.TOPIC, resourcePatternType: PatternType.LITERAL }
    const rule = { principal: 'User:*', host: '*', ...resource, resourceName }
    const creations = [
      { operation: Operation.ALL, permissionType: Permission.ALLOW, ...rule },
      { operation, permissionType: Permission.DENY, ...rule },
    ]
    return client.send('CreateAcls', 3, { creations })
  }
  return { client, names, encodedFor, deny }
}

describe.each([5, 50])('Metadata about %i topics', (count) => {
  const perTopic = PARTITIONS * VERSIONS.length

  it.each([
    ['without an authorizer', {}],
    ['with an authorizer', AUTHORIZER],
  ])('encodes each once for each version and change, %s', async (_, keys) => {
    const { client, names, encodedFor } = await brokerWith(count, keys)
    expect(await encodedFor(ALL)).toBe(count * perTopic)
    expect(await encodedFor({ topics: names.map((name) => ({ name })) })).toBe(0)
    const topics = [{ name: 'topic-1', count: 3, assignments: null }]
    await client.send('CreatePartitions', 3, { topics, timeoutMs: 30_000, validateOnly: false })
    expect(await encodedFor(ALL)).toBe(3 * VERSIONS.length)
    const changed = await client.send('Metadata', 12, { topics: [{ name: 'topic-1' }] })
    expect(changed.topics[0]?.partitions).toHaveLength(3)
  })

  it('leaves out a topic that was encoded before an ACL hid it, and encodes nothing anew', async () => {
    const { client, names, encodedFor, deny } = await brokerWith(count, AUTHORIZER)
    await encodedFor(ALL)
    await deny('topic-1', Operation.ALL)
    expect(await encodedFor(ALL)).toBe(0)
    for (const version of VERSIONS) {
      const { topics } = await client.send('Metadata', version, ALL)
      expect(topics.map(({ name }) => name).sort()).toEqual(names.toSpliced(1, 1).sort())
      const named = await client.send('Metadata', version, { topics: [{ name: 'topic-1' }] })
      expect(named.topics).toMatchObject([{ errorCode: 29, partitions: [] }])
    }
  })

  it('encodes a topic once for each set of authorized operations', async () => {
    const { client, encodedFor, deny } = await brokerWith(count, AUTHORIZER)
    const request = { includeTopicAuthorizedOperations: true, ...ALL }
    const mayWrite = async () =>
      (await client.send('Metadata', 12, request)).topics.filter(
        ({ topicAuthorizedOperations }) => topicAuthorizedOperations & (1 << Operation.WRITE),
      )
    expect(await encodedFor(request)).toBe(count * perTopic)
    expect(await mayWrite()).toHaveLength(count)
    await deny('topic-1', Operation.WRITE)
    expect(await encodedFor(request)).toBe(perTopic)
    expect(await mayWrite()).toHaveLength(count - 1)
  })
})
