import { type ConsumerConfig, Kafka, logLevel, Partitioners } from 'kafkajs'
import { onTestFinished } from 'vitest'
import type { ChaosKind } from '../../../../src/config/chaos-kinds.ts'
import { type EmbeddedKafka, startBroker, startCluster } from '../../../../src/embed/index.ts'
import { connected } from '../../../connected.ts'
import { HOST } from '../../../host.ts'

export const WAIT = { timeout: 20_000, interval: 10 }

/** Starts nodes whose chaos has only these kinds, and is aimed at these patterns. */
export async function started(
  only: readonly ChaosKind[],
  seed: number,
  brokers = 1,
  on: string[] = [],
) {
  const options = { host: HOST, chaos: { only, on }, seed }
  const kafka = await (brokers === 1 ? startBroker(options) : startCluster({ brokers, ...options }))
  onTestFinished(() => kafka.close())
  return kafka
}

export function clientOf({ brokers }: EmbeddedKafka, clientId = 'tests'): Kafka {
  return new Kafka({
    clientId,
    brokers,
    logLevel: logLevel.NOTHING,
    retry: { initialRetryTime: 10 },
  })
}

export function producerOf(kafka: EmbeddedKafka, clientId?: string) {
  const options = { createPartitioner: Partitioners.DefaultPartitioner }
  return connected(clientOf(kafka, clientId).producer(options))
}

/** Starts a consumer in the group `g`. Resolves after its first fetch, with the values of each batch. */
export async function consuming(
  kafka: EmbeddedKafka,
  topics: string[],
  {
    fromBeginning = true,
    autoCommit = true,
    ...config
  }: { fromBeginning?: boolean; autoCommit?: boolean } & Partial<ConsumerConfig> = {},
) {
  const consumer = await connected(
    clientOf(kafka).consumer({ groupId: 'g', maxWaitTimeInMs: 50, ...config }),
  )
  const batches: string[][] = []
  const shares: number[] = []
  consumer.on('consumer.group_join', ({ payload }) =>
    shares.push(Object.values(payload.memberAssignment).flat().length),
  )
  const fetched = new Promise((resolve) => consumer.on('consumer.fetch', resolve))
  await consumer.subscribe({ topics, fromBeginning })
  await consumer.run({
    autoCommit,
    eachBatch: async ({ batch }) =>
      void batches.push(batch.messages.map(({ value }) => `${value}`)),
  })
  await fetched
  return { consumer, batches, shares }
}

export async function valuesIn(kafka: EmbeddedKafka, topic: string) {
  return (await kafka.records(topic)).map((record) => record.text())
}
