import { ConfigResourceTypes, Kafka, logLevel } from 'kafkajs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { startBroker, startCluster } from '../../../src/embed/index.ts'
import { HOST } from '../../host.ts'

function warnings(): string[] {
  const all: string[] = []
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((text) => {
    if (String(text).startsWith('topic ')) all.push(String(text))
  })
  onTestFinished(() => spy.mockRestore())
  return all
}

async function described(started: Promise<{ brokers: readonly string[]; close(): Promise<void> }>) {
  const running = await started
  onTestFinished(() => running.close())
  const admin = new Kafka({ brokers: [...running.brokers], logLevel: logLevel.NOTHING }).admin()
  await admin.connect()
  const { topics } = await admin.fetchTopicMetadata({ topics: ['a'] })
  const { resources } = await admin.describeConfigs({
    includeSynonyms: false,
    resources: [{ type: ConfigResourceTypes.TOPIC, name: 'a', configNames: ['cleanup.policy'] }],
  })
  await admin.disconnect()
  return {
    replicas: topics[0]?.partitions.map(({ replicas }) => replicas.length),
    policy: resources[0]?.configEntries[0]?.configValue,
  }
}

describe("topics in kafkajs's form", () => {
  const configEntries = [{ name: 'cleanup.policy', value: 'compact' }]

  it('are created as they say', async () => {
    const warned = warnings()
    const topics = [{ topic: 'a', numPartitions: 3, replicationFactor: 2, configEntries }]
    expect(await described(startCluster({ host: HOST, topics }))).toEqual({
      replicas: [2, 2, 2],
      policy: 'compact',
    })
    expect(warned).toEqual([])
  }, 25_000)

  it('get a warning for too many replicas', async () => {
    const warned = warnings()
    const topics = [{ name: 'a', numPartitions: 2, replicationFactor: 3, replicaAssignment: [] }]
    expect(await described(startBroker({ topics }))).toEqual({ replicas: [1, 1], policy: 'delete' })
    expect(warned).toEqual(['topic a: replicationFactor is 1, the number of brokers, not 3'])
  })

  it.each([
    [
      { name: 'a', configEntries: [{ name: 'no.such', value: '1' }] },
      /cannot be created.*no\.such/,
    ],
    [{ name: 'a', partitions: 2, numPartitions: 3 }, 'has both partitions and numPartitions'],
    [{ name: 'a', replicaAssignment: [{ partition: 0, replicas: [0] }] }, 'must be an empty list'],
    [{ partitions: 2 }, 'a topic needs a name'],
  ])('are refused if they cannot be created as they say: %j', async (topic, reason) => {
    await expect(startBroker({ topics: [topic] })).rejects.toThrow(reason)
  })
})
