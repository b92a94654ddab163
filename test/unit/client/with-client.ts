import { onTestFinished } from 'vitest'
import type { KafkaClient } from '../../../src/client/kafka-client.ts'
import { Producer } from '../../../src/client/producer.ts'
import type { ReceivedRecord } from '../../../src/client/received-records.ts'
import { clusterClient } from '../../cluster-client.ts'

interface Brokers {
  readonly bootstrapServers: string
  close(): Promise<void>
}

/** Returns a client of a broker or cluster. Both are closed at the end of the test. */
export async function clientOf(
  brokers: Brokers,
  options: Parameters<typeof clusterClient>[1] = {},
): Promise<KafkaClient> {
  const client = await clusterClient(brokers.bootstrapServers, { timeoutMs: 30_000, ...options })
  onTestFinished(async () => {
    client.close()
    await brokers.close()
  })
  return client
}

export function record(topic: string, value: string, partition = 0) {
  return { topic, partition, key: null, value: Buffer.from(value) }
}

/** Stores the values, in the partitions in turn. */
export async function produce(
  client: KafkaClient,
  topic: string,
  values: readonly string[],
  partitionCount = 1,
): Promise<void> {
  const producer = new Producer(client)
  const deliveries = []
  for (const [index, value] of values.entries()) {
    deliveries.push((await producer.send(record(topic, value, index % partitionCount))).delivery)
  }
  await Promise.all(deliveries)
}

/** Reads until it has at least `count` records. */
export async function take<Each>(
  consumer: { next(timeoutMs: number): Promise<readonly Each[]> },
  count: number,
): Promise<Each[]> {
  const records: Each[] = []
  while (records.length < count) {
    const more = await consumer.next(30_000)
    if (more.length === 0) throw new Error(`only ${records.length} of ${count} records arrived`)
    records.push(...more)
  }
  return records
}

export function valuesOf(records: readonly ReceivedRecord[]): string[] {
  return records.map(({ value }) => String(value))
}

/** Returns '0', '1', … */
export function numbers(count: number): string[] {
  return Array.from({ length: count }, (_, index) => String(index))
}
