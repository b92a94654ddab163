import {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  type Admin,
  type ConfigEntries,
  ConfigResourceTypes,
  ConfigSource,
  type ITopicConfig,
  ResourcePatternTypes,
} from 'kafkajs'
import { describe, expect, inject, it } from 'vitest'
import { isSecured, nodeCount } from '../servers/nodes.ts'
import { timeoutMs, until } from '../servers/until.ts'
import { createTopic, fresh, newKafka, openAdmin, openConsumer, openProducer } from './clients.ts'
import { listen, numbered, readFromBeginning } from './inbox.ts'

const impatientAdmin = () => openAdmin(newKafka({ retry: { initialRetryTime: 50, retries: 1 } }))

async function partitionsOf(admin: Admin, topic: string) {
  const { topics } = await admin.fetchTopicMetadata({ topics: [topic] })
  return topics[0]?.partitions ?? []
}

async function topicWith(values: readonly string[], partitions = 1): Promise<string> {
  // Otherwise retention would delete records with old timestamps 30 seconds after a broker's start.
  const topic = await createTopic({ partitions, config: { 'retention.ms': '-1' } })
  const producer = await openProducer()
  await producer.send({
    topic,
    messages: values.map((value, index) => ({
      value,
      partition: index % partitions,
      timestamp: String(1_700_000_000_000 + index * 1_000),
    })),
  })
  return topic
}

describe('admin: cluster', () => {
  it('describeCluster returns brokers, controller and a cluster id of 22 characters', async () => {
    const admin = await openAdmin()
    const cluster = await admin.describeCluster()
    const addresses = cluster.brokers.map(({ host, port }) => `${host}:${port}`)
    expect(addresses).toHaveLength(nodeCount())
    expect(addresses).toContain(inject('address'))
    expect(cluster.brokers.map(({ nodeId }) => nodeId)).toContain(cluster.controller)
    expect(cluster.clusterId).toMatch(/^[A-Za-z0-9_-]{22}$/)
  })
})

describe('admin: topics', () => {
  it('createTopics creates a topic with partitions, and returns false if it exists', async () => {
    const admin = await openAdmin()
    const topic = fresh('created')
    const topics = [{ topic, numPartitions: 3, replicationFactor: 1 }]
    const request = { timeout: timeoutMs, topics }
    expect(await admin.createTopics(request)).toBe(true)
    expect(await admin.createTopics(request)).toBe(false)
    expect(await admin.listTopics()).toContain(topic)
    const partitions = await partitionsOf(admin, topic)
    expect(partitions.map(({ partitionId }) => partitionId).sort()).toEqual([0, 1, 2])
    for (const partition of partitions) {
      expect(partition).toMatchObject({ partitionErrorCode: 0, offlineReplicas: [] })
      expect(partition.replicas).toEqual([partition.leader])
      expect(partition.isr).toEqual([partition.leader])
    }
  })

  it('createTopics uses the default numbers of partitions and replicas', async () => {
    const admin = await openAdmin()
    const topic = fresh('defaults')
    await admin.createTopics({ timeout: timeoutMs, topics: [{ topic }] })
    const partitions = await partitionsOf(admin, topic)
    expect(partitions).toHaveLength(1)
    expect(partitions[0]?.replicas).toHaveLength(1)
  })

  it('createTopics with an explicit assignment', async () => {
    const admin = await openAdmin()
    const { brokers } = await admin.describeCluster()
    const nodeId = brokers[0]!.nodeId
    const topic = fresh('assigned')
    const replicaAssignment = [
      { partition: 0, replicas: [nodeId] },
      { partition: 1, replicas: [nodeId] },
    ]
    await admin.createTopics({ timeout: timeoutMs, topics: [{ topic, replicaAssignment }] })
    expect(await partitionsOf(admin, topic)).toHaveLength(2)
  })

  it('createTopics with validateOnly creates nothing', async () => {
    const admin = await openAdmin()
    const topic = fresh('validated')
    // With waitForLeaders, kafkajs would wait for the leaders of a topic that does not exist.
    const request = { validateOnly: true, waitForLeaders: false, topics: [{ topic }] }
    expect(await admin.createTopics(request)).toBe(true)
    expect(await admin.listTopics()).not.toContain(topic)
  })

  const refusals: readonly [string, Partial<ITopicConfig>, string][] = [
    ['an invalid name', { topic: 'what/ever' }, 'INVALID_TOPIC_EXCEPTION'],
    ['a name longer than 249', { topic: 'x'.repeat(250) }, 'INVALID_TOPIC_EXCEPTION'],
    ['zero partitions', { numPartitions: 0 }, 'INVALID_PARTITIONS'],
    ['more replicas than brokers', { replicationFactor: 5 }, 'INVALID_REPLICATION_FACTOR'],
    [
      'an unknown broker in the assignment',
      { replicaAssignment: [{ partition: 0, replicas: [4711] }] },
      'INVALID_REPLICA_ASSIGNMENT',
    ],
    [
      'an unknown configuration',
      { configEntries: [{ name: 'no.such.config', value: '1' }] },
      'INVALID_CONFIG',
    ],
    [
      'a bad configuration value',
      { configEntries: [{ name: 'retention.ms', value: 'soon' }] },
      'INVALID_CONFIG',
    ],
  ]
  for (const [reason, wrong, type] of refusals) {
    it(`createTopics refuses ${reason} with ${type}`, async () => {
      const admin = await impatientAdmin()
      const topic = fresh('refused')
      const error = await admin
        .createTopics({ topics: [{ topic, ...wrong }] })
        .then(() => undefined)
        .catch((refusal: { errors?: { type: string }[]; type?: string }) => refusal)
      expect(error?.errors?.[0]?.type ?? error?.type).toBe(type)
      expect(await admin.listTopics()).not.toContain(topic)
    })
  }

  it('createTopics creates the valid topics of a request with an invalid one', async () => {
    const admin = await impatientAdmin()
    const topic = fresh('good')
    const topics = [{ topic }, { topic: fresh('bad'), numPartitions: 0 }]
    await expect(admin.createTopics({ timeout: timeoutMs, topics })).rejects.toThrow()
    expect(await admin.listTopics()).toContain(topic)
  })

  it('deleteTopics removes topic and data; a new topic of that name is empty', async () => {
    const admin = await openAdmin()
    const topic = await topicWith(numbered(5))
    await admin.deleteTopics({ topics: [topic] })
    await until('the topic is gone', async () => !(await admin.listTopics()).includes(topic))
    await createTopic({ name: topic })
    expect(await admin.fetchTopicOffsets(topic)).toEqual([
      { partition: 0, offset: '0', high: '0', low: '0' },
    ])
    const producer = await openProducer()
    await producer.send({ topic, messages: [{ value: 'second life' }] })
    const [delivery] = await readFromBeginning(topic, 1)
    expect(delivery?.value?.toString()).toBe('second life')
  })

  it('deleteTopics of an unknown topic is an error', async () => {
    const admin = await impatientAdmin()
    await expect(admin.deleteTopics({ topics: [fresh('absent')] })).rejects.toMatchObject({
      name: expect.stringMatching(/KafkaJS/),
    })
  })

  it('createPartitions grows a topic, and refuses to shrink it', async () => {
    const admin = await impatientAdmin()
    const topic = await topicWith(numbered(4), 2)
    await admin.createPartitions({ timeout: timeoutMs, topicPartitions: [{ topic, count: 5 }] })
    await until('five', async () => (await partitionsOf(admin, topic)).length === 5)
    await expect(
      admin.createPartitions({ topicPartitions: [{ topic, count: 3 }] }),
    ).rejects.toMatchObject({ type: 'INVALID_PARTITIONS' })
    const deliveries = await readFromBeginning(topic, 4)
    expect(deliveries).toHaveLength(4)
  })

  it('createPartitions with validateOnly changes nothing', async () => {
    const admin = await openAdmin()
    const topic = await createTopic()
    await admin.createPartitions({ validateOnly: true, topicPartitions: [{ topic, count: 5 }] })
    expect(await partitionsOf(admin, topic)).toHaveLength(1)
  })

  it('fetchTopicMetadata returns all topics, or an error for an unknown one', async () => {
    const admin = await impatientAdmin()
    const names = [await createTopic(), await createTopic()]
    const { topics } = await admin.fetchTopicMetadata()
    expect(topics.map(({ name }) => name)).toEqual(expect.arrayContaining(names))
    await expect(admin.fetchTopicMetadata({ topics: ['not a legal name'] })).rejects.toMatchObject({
      type: 'INVALID_TOPIC_EXCEPTION',
    })
  })
})

describe('admin: records and offsets of topics', () => {
  it('fetchTopicOffsets returns start and end offset of every partition', async () => {
    const topic = await topicWith(numbered(5), 2)
    const admin = await openAdmin()
    const offsets = await admin.fetchTopicOffsets(topic)
    expect(offsets.sort((a, b) => a.partition - b.partition)).toEqual([
      { partition: 0, offset: '3', high: '3', low: '0' },
      { partition: 1, offset: '2', high: '2', low: '0' },
    ])
  })

  it('fetchTopicOffsetsByTimestamp finds the first record at or after a time', async () => {
    const topic = await topicWith(numbered(10))
    const admin = await openAdmin()
    const at = async (timestamp: number) =>
      (await admin.fetchTopicOffsetsByTimestamp(topic, timestamp))[0]?.offset
    expect(await at(1_700_000_003_000)).toBe('3')
    expect(await at(1_700_000_003_001)).toBe('4')
    expect(await at(0)).toBe('0')
    expect(await at(1_700_000_009_001)).toBe('10')
    expect((await admin.fetchTopicOffsetsByTimestamp(topic))[0]?.offset).toBe('10')
  })

  it('deleteTopicRecords moves the log start; -1 empties the partition', async () => {
    const topic = await topicWith(numbered(10), 2)
    const admin = await openAdmin()
    await admin.fetchTopicOffsets(topic)
    await admin.deleteTopicRecords({
      topic,
      partitions: [
        { partition: 0, offset: '3' },
        { partition: 1, offset: '-1' },
      ],
    })
    const offsets = await admin.fetchTopicOffsets(topic)
    expect(offsets.sort((a, b) => a.partition - b.partition)).toEqual([
      { partition: 0, offset: '5', high: '5', low: '3' },
      { partition: 1, offset: '5', high: '5', low: '5' },
    ])
  })

  it('deleteTopicRecords beyond the end is refused', async () => {
    const topic = await topicWith(numbered(3))
    const admin = await impatientAdmin()
    await admin.fetchTopicOffsets(topic)
    await expect(
      admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '4' }] }),
    ).rejects.toThrow()
    expect((await admin.fetchTopicOffsets(topic))[0]?.low).toBe('0')
  })
})

describe('admin: group offsets', () => {
  it('setOffsets and fetchOffsets, for one topic and for all', async () => {
    const topics = [await topicWith(numbered(6), 2), await topicWith(numbered(2))]
    const groupId = fresh('group')
    const admin = await openAdmin()
    await admin.setOffsets({
      groupId,
      topic: topics[0]!,
      partitions: [
        { partition: 0, offset: '1' },
        { partition: 1, offset: '2' },
      ],
    })
    await admin.setOffsets({
      groupId,
      topic: topics[1]!,
      partitions: [{ partition: 0, offset: '2' }],
    })
    const [first] = await admin.fetchOffsets({ groupId, topics: [topics[0]!] })
    expect(first?.partitions.sort((a, b) => a.partition - b.partition)).toEqual([
      expect.objectContaining({ partition: 0, offset: '1' }),
      expect.objectContaining({ partition: 1, offset: '2' }),
    ])
    const all = await admin.fetchOffsets({ groupId })
    expect(all.map(({ topic }) => topic).sort()).toEqual([...topics].sort())
  })

  it('fetchOffsets returns -1 for a group without commits', async () => {
    const topic = await createTopic({ partitions: 2 })
    const admin = await openAdmin()
    const [entry] = await admin.fetchOffsets({ groupId: fresh('never'), topics: [topic] })
    expect(entry?.partitions.map(({ offset }) => offset)).toEqual(['-1', '-1'])
  })

  it('resetOffsets to earliest and latest, seen through resolveOffsets', async () => {
    const topic = await topicWith(numbered(4))
    const groupId = fresh('group')
    const admin = await openAdmin()
    const resolved = async () => {
      const [entry] = await admin.fetchOffsets({ groupId, topics: [topic], resolveOffsets: true })
      return entry?.partitions[0]?.offset
    }
    await admin.resetOffsets({ groupId, topic, earliest: true })
    expect(await resolved()).toBe('0')
    await admin.resetOffsets({ groupId, topic, earliest: false })
    expect(await resolved()).toBe('4')
  })

  it('setOffsets is refused while the group has members', async () => {
    const topic = await topicWith(numbered(2))
    const groupId = fresh('group')
    await listen(await openConsumer({ groupId }), { topics: [topic] })
    const admin = await impatientAdmin()
    await expect(
      admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: '0' }] }),
    ).rejects.toThrow()
  })
})

describe('admin: groups', () => {
  it('listGroups shows live groups with their protocol type', async () => {
    const topic = await createTopic()
    const groupId = fresh('group')
    await listen(await openConsumer({ groupId }), { topics: [topic] })
    const admin = await openAdmin()
    const { groups } = await admin.listGroups()
    expect(groups.find((group) => group.groupId === groupId)).toEqual({
      groupId,
      protocolType: 'consumer',
    })
  })

  it('describeGroups: stable, empty and unknown groups', async () => {
    const topic = await createTopic()
    const groupId = fresh('group')
    const consumer = await openConsumer({ groupId })
    await listen(consumer, { topics: [topic] })
    const admin = await openAdmin()
    const state = async (group: string) => (await admin.describeGroups([group])).groups[0]
    expect(await state(groupId)).toMatchObject({ state: 'Stable', protocolType: 'consumer' })
    await consumer.disconnect()
    expect(await state(groupId)).toMatchObject({ state: 'Empty', members: [] })
    expect(await state(fresh('unknown'))).toMatchObject({ state: 'Dead', members: [] })
  })

  it('deleteGroups removes an empty group with its offsets and refuses a live one', async () => {
    const topic = await topicWith(numbered(2))
    const [live, empty] = [fresh('live'), fresh('empty')]
    await listen(await openConsumer({ groupId: live }), { topics: [topic] })
    const admin = await impatientAdmin()
    await admin.setOffsets({ groupId: empty, topic, partitions: [{ partition: 0, offset: '1' }] })
    const results = await admin.deleteGroups([empty])
    expect(results).toEqual([expect.objectContaining({ groupId: empty, errorCode: 0 })])
    const { groups } = await admin.listGroups()
    expect(groups.map(({ groupId }) => groupId)).not.toContain(empty)
    const [entry] = await admin.fetchOffsets({ groupId: empty, topics: [topic] })
    expect(entry?.partitions[0]?.offset).toBe('-1')
    await expect(admin.deleteGroups([live])).rejects.toMatchObject({
      groups: [expect.objectContaining({ groupId: live, errorCode: 68 })],
    })
    await expect(admin.deleteGroups([fresh('unknown')])).rejects.toMatchObject({
      groups: [expect.objectContaining({ errorCode: 69 })],
    })
  })
})

describe('admin: configurations', () => {
  async function topicConfig(admin: Admin, topic: string, configNames?: string[]) {
    const { resources } = await admin.describeConfigs({
      includeSynonyms: true,
      resources: [
        { type: ConfigResourceTypes.TOPIC, name: topic, ...(configNames && { configNames }) },
      ],
    })
    const entries = new Map<string, ConfigEntries>()
    for (const entry of resources[0]?.configEntries ?? []) entries.set(entry.configName, entry)
    return entries
  }

  it('describeConfigs of a topic: set and default values with source and synonyms', async () => {
    const topic = await createTopic({ config: { 'retention.ms': '123456789' } })
    const admin = await openAdmin()
    const entries = await topicConfig(admin, topic)
    expect(entries.get('retention.ms')).toMatchObject({
      configValue: '123456789',
      isDefault: false,
      configSource: ConfigSource.TOPIC_CONFIG,
      readOnly: false,
      isSensitive: false,
    })
    expect(entries.get('retention.ms')?.configSynonyms[0]).toEqual({
      configName: 'retention.ms',
      configValue: '123456789',
      configSource: ConfigSource.TOPIC_CONFIG,
    })
    expect(entries.get('cleanup.policy')).toMatchObject({
      configValue: 'delete',
      configSource: ConfigSource.DEFAULT_CONFIG,
    })
    expect([...entries.keys()]).toEqual(
      expect.arrayContaining([
        'cleanup.policy',
        'compression.type',
        'max.message.bytes',
        'min.insync.replicas',
        'retention.bytes',
        'retention.ms',
        'segment.bytes',
        'segment.ms',
      ]),
    )
  })

  it('describeConfigs with names returns only these, without unknown ones', async () => {
    const topic = await createTopic()
    const admin = await openAdmin()
    const entries = await topicConfig(admin, topic, ['segment.bytes', 'no.such.config'])
    expect([...entries.keys()]).toEqual(['segment.bytes'])
  })

  it('describeConfigs of the broker shows its settings', async () => {
    const admin = await openAdmin()
    const { brokers } = await admin.describeCluster()
    const { resources } = await admin.describeConfigs({
      includeSynonyms: false,
      resources: [{ type: ConfigResourceTypes.BROKER, name: String(brokers[0]!.nodeId) }],
    })
    const value = (name: string) =>
      resources[0]?.configEntries.find(({ configName }) => configName === name)?.configValue
    expect(value('message.max.bytes')).toBe('1048588')
    expect(value('auto.create.topics.enable')).toBe('true')
    expect(value('offsets.topic.num.partitions')).toBe('4')
  })

  it('describeConfigs of an unknown topic is an error', async () => {
    const admin = await impatientAdmin()
    await expect(topicConfig(admin, fresh('absent'))).rejects.toThrow()
  })

  it('alterConfigs replaces the whole set; values take effect', async () => {
    const topic = await createTopic({ config: { 'retention.ms': '1000000' } })
    const admin = await impatientAdmin()
    await admin.alterConfigs({
      validateOnly: false,
      resources: [
        {
          type: ConfigResourceTypes.TOPIC,
          name: topic,
          configEntries: [{ name: 'max.message.bytes', value: '2000' }],
        },
      ],
    })
    const entries = await until('the new value', async () => {
      const now = await topicConfig(admin, topic)
      return now.get('max.message.bytes')?.configValue === '2000' ? now : undefined
    })
    expect(entries.get('retention.ms')?.configValue).toBe('604800000')
    const producer = await openProducer(
      {},
      newKafka({ retry: { initialRetryTime: 50, retries: 1 } }),
    )
    await expect(
      producer.send({ topic, messages: [{ value: Buffer.alloc(3_000) }] }),
    ).rejects.toMatchObject({ type: 'MESSAGE_TOO_LARGE' })
  })

  it('alterConfigs with validateOnly or a bad value changes nothing', async () => {
    const topic = await createTopic()
    const admin = await impatientAdmin()
    const alter = (validateOnly: boolean, name: string, value: string) =>
      admin.alterConfigs({
        validateOnly,
        resources: [
          { type: ConfigResourceTypes.TOPIC, name: topic, configEntries: [{ name, value }] },
        ],
      })
    await alter(true, 'retention.ms', '5')
    await expect(alter(false, 'retention.ms', 'soon')).rejects.toMatchObject({
      type: 'INVALID_CONFIG',
    })
    await expect(alter(false, 'no.such.config', '5')).rejects.toMatchObject({
      type: 'INVALID_CONFIG',
    })
    const entries = await topicConfig(admin, topic)
    expect(entries.get('retention.ms')?.configValue).toBe('604800000')
  })
})

describe('admin: access control', () => {
  const acl = {
    resourceType: AclResourceTypes.TOPIC,
    resourceName: 'topic',
    resourcePatternType: ResourcePatternTypes.LITERAL,
    principal: 'User:otter',
    host: '*',
    operation: AclOperationTypes.READ,
    permissionType: AclPermissionTypes.ALLOW,
  }

  if (isSecured()) {
    it('createAcls, describeAcls and deleteAcls manage ACLs', async () => {
      const admin = await impatientAdmin()
      await admin.createAcls({ acl: [acl] })
      expect((await admin.describeAcls(acl)).resources).toHaveLength(1)
      expect((await admin.deleteAcls({ filters: [acl] })).filterResponses).toHaveLength(1)
    })
    return
  }

  it('createAcls, describeAcls and deleteAcls fail with SECURITY_DISABLED', async () => {
    const admin = await impatientAdmin()
    const disabled = { type: 'SECURITY_DISABLED' }
    await expect(admin.createAcls({ acl: [acl] })).rejects.toMatchObject(disabled)
    await expect(admin.describeAcls(acl)).rejects.toMatchObject(disabled)
    await expect(admin.deleteAcls({ filters: [acl] })).rejects.toMatchObject(disabled)
  })
})

describe('admin: reassignments', () => {
  it('listPartitionReassignments is empty without reassignments', async () => {
    const topic = await createTopic()
    const admin = await openAdmin()
    const { topics } = await admin.listPartitionReassignments({
      topics: [{ topic, partitions: [0] }],
    })
    expect(topics).toEqual([])
  })

  it('alterPartitionReassignments to the present replicas succeeds, to an unknown broker fails', async () => {
    const topic = await createTopic()
    const admin = await impatientAdmin()
    const { replicas } = (await partitionsOf(admin, topic))[0]!
    const move = (wanted: number[]) =>
      admin.alterPartitionReassignments({
        topics: [{ topic, partitionAssignment: [{ partition: 0, replicas: wanted }] }],
      })
    await move(replicas)
    await expect(move([4711])).rejects.toThrow()
    expect((await partitionsOf(admin, topic))[0]?.replicas).toEqual(replicas)
  })
})
