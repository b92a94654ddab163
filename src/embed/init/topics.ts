import { ErrorCode } from '#protocol'
import { throwIfError } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { HEADER_BYTES } from '../../records/batch.ts'
import { recordBytes } from '../../records/build.ts'
import { partitionOf } from '../../services/input/record-options.ts'
import { failingAt } from './init-error.ts'
import type { DeclaredTopic } from './init-file.ts'
import type { Target } from './target.ts'

/** The settings that a topic has, or will have once it is created. */
export interface TopicShape {
  readonly partitions: number
  readonly configs: ReadonlyMap<string, string>
}

/** Rejects if the cluster would refuse a new topic, or the topic one of its records. */
export async function checkNewTopic(
  client: KafkaClient,
  { broker }: Target,
  topic: DeclaredTopic,
): Promise<void> {
  const { name, place } = topic
  const partitions = topic.partitions < 0 ? broker.config.get('num.partitions') : topic.partitions
  const configs = Object.entries(topic.configs).map(([name, value]) => ({
    name,
    value: `${value}`,
  }))
  // One replica is asked for, since the other brokers may still be starting.
  const topics = [
    { name, numPartitions: partitions, replicationFactor: 1, assignments: [], configs },
  ]
  await failingAt(`${place}: cannot create the topic ${name}`, () =>
    client.withRetries(async () => {
      const response = await client.send('CreateTopics', { topics, validateOnly: true })
      for (const result of response.topics) {
        if (result.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) throwIfError(result)
      }
    }),
  )
  const byName = new Map(configs.map(({ name, value }) => [name, value]))
  await checkRecords(broker, topic, { partitions, configs: byName })
}

/** Rejects if a record does not fit the topic's partitions, its size limit or its compaction. */
export async function checkRecords(
  { config }: Target['broker'],
  { name, sources }: DeclaredTopic,
  { partitions, configs }: TopicShape,
): Promise<void> {
  const { 'max.message.bytes': maxBytes, 'cleanup.policy': policy } = config.topicConfig(configs)
  for (const { place, placement, codec, extremes } of sources) {
    await failingAt(place, () => {
      if ((placement.partition ?? 0) >= partitions) {
        throw new Error(`${name} has no partition ${placement.partition}, only ${partitions}`)
      }
      for (const record of extremes) {
        partitionOf(record, placement, partitions)
        const what = `the record in line ${record.line}`
        if (record.key === null && policy.includes('compact')) {
          throw new Error(`${what} has no key, which the compacted topic ${name} needs`)
        }
        const sizeBytes = HEADER_BYTES + recordBytes(record, 0, 0)
        if (sizeBytes > maxBytes && codec === 'none') {
          const limit = `max.message.bytes of ${name} is ${maxBytes}`
          throw new Error(`${what} takes ${sizeBytes} bytes, but ${limit}`)
        }
      }
    })
  }
}

/** Returns the declared settings that an existing topic does not have, as `key=value`. */
export function unmetSettings(topic: DeclaredTopic, { partitions, configs }: TopicShape): string[] {
  const unmet = Object.entries(topic.configs).filter(
    ([key, value]) => configs.get(key) !== `${value}`,
  )
  if (topic.partitions > 0 && topic.partitions !== partitions) {
    unmet.unshift(['partitions', topic.partitions])
  }
  return unmet.map((pair) => pair.join('='))
}
