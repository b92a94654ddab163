import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { MetadataStore } from '../../../../src/broker/metadata/metadata-store.ts'
import { DeadLetters } from '../../../../src/broker/share/dead-letters.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { buildBatch } from '../../../../src/records/build.ts'

/** Gives up the only record of a topic, and returns the topics of the dead letters. */
async function bury(readableUpTo: () => number): Promise<readonly string[]> {
  const clock = new NodeClock()
  const properties = { 'errors.deadletterqueue.auto.create.topics.enable': 'true' }
  const settings = Object.entries(properties).map(([key, value]) => ({ key, value, source: '' }))
  const config = new BrokerConfig(settings)
  const metadata = new MetadataStore('cluster')
  metadata.announce()
  const topicId = Buffer.alloc(16, 7).toString('base64url')
  const written: string[] = []
  const letters = new DeadLetters({
    clock,
    config,
    topics: {
      createOwnTopics: async ([topic]) => {
        const { name, configs } = topic!
        const place = { replicas: [1], inSyncReplicas: [1], leaderId: 1, leaderEpoch: 0 }
        const [{ name: key, value }] = configs as [(typeof configs)[number]]
        metadata.committed(
          [
            { type: 'TopicRecord', name, topicId },
            { type: 'PartitionRecord', topicId, partitionIndex: 0, partitionEpoch: 0, ...place },
            { type: 'ConfigRecord', resourceType: 2, resourceName: name, key, value },
          ],
          0,
        )
        return new Map([[name, 'The partitions did not open in time.']])
      },
    },
    metadata,
    sink: {
      append: async (topic) => {
        written.push(topic)
      },
    },
  })
  const value = Buffer.from('bad')
  const batch = buildBatch({ records: [{ key: null, value }], timestampMs: 0 })
  const source = {
    topic: 'orders',
    topicId,
    index: 0,
    leaderEpoch: 0,
    log: {
      logStartOffset: 0,
      read: (offset: number, _: number, upperOffset: number) =>
        offset < upperOffset
          ? { chunks: [batch], sizeBytes: batch.length, nextOffset: 1 }
          : { chunks: [], sizeBytes: 0, nextOffset: offset },
      abortedTransactions: () => [],
      lookups: { offsetForTimestamp: () => Promise.resolve(undefined) },
    },
    watchers: new Set<() => void>(),
    consumedBytes: 0,
    refusal: () => ErrorCode.NONE,
    readableUpTo,
  }
  const ranges = [{ firstOffset: 0, lastOffset: 0, deliveryCount: 1, isRejected: true }]
  const overrides = new Map([['errors.deadletterqueue.topic.name', 'letters']])
  await letters.write(
    { groupId: 'group', source, ranges, onAttempt() {} },
    () => config.groupConfig(overrides),
    () => false,
  )
  return written
}

it('writes dead letters to a new topic whose partitions took too long to open', async () => {
  expect(await bury(() => 1)).toEqual(['letters'])
})

it('writes dead letters once a new leader has learned that the records are committed', async () => {
  const highWatermarks = [0, 0]
  expect(await bury(() => highWatermarks.pop() ?? 1)).toEqual(['letters'])
})
