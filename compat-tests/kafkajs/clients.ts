import { randomUUID } from 'node:crypto'
import {
  type Admin,
  type Consumer,
  type ConsumerConfig,
  Kafka,
  type KafkaConfig,
  logLevel,
  type Producer,
  type ProducerConfig,
} from 'kafkajs'
import { inject, onTestFinished } from 'vitest'
import { accessProfile } from '../servers/nodes.ts'
import { timeoutMs, within } from '../servers/until.ts'

/**
 * Returns a stock kafkajs client for the shared broker or for `brokers`, without logging and with
 * long timeouts for slow machines.
 */
export function newKafka(options: Partial<KafkaConfig> = {}): Kafka {
  return new Kafka({
    clientId: 'compat',
    brokers: [inject('address')],
    logLevel: logLevel.NOTHING,
    connectionTimeout: timeoutMs,
    retry: { initialRetryTime: 50, maxRetryTime: 1_000, retries: 30 },
    ...accessProfile()?.kafkajs,
    ...options,
  })
}

/** Returns a unique name, since all test files share the broker. */
export function fresh(what: string): string {
  return `${what}-${randomUUID().slice(0, 8)}`
}

function disconnectAtEnd(client: { disconnect(): Promise<void> }): void {
  onTestFinished(() => within('client disconnects', client.disconnect()))
}

export async function openProducer(
  options: ProducerConfig = {},
  kafka: Kafka = newKafka(),
): Promise<Producer> {
  const producer = kafka.producer(options)
  disconnectAtEnd(producer)
  await producer.connect()
  return producer
}

export async function openAdmin(kafka: Kafka = newKafka()): Promise<Admin> {
  const admin = kafka.admin()
  disconnectAtEnd(admin)
  await admin.connect()
  return admin
}

/** Opens a consumer with short wait times, so that it notices rebalances immediately. */
export async function openConsumer(
  options: Partial<ConsumerConfig> = {},
  kafka: Kafka = newKafka(),
): Promise<Consumer> {
  const consumer = kafka.consumer({
    groupId: fresh('group'),
    sessionTimeout: 20_000,
    rebalanceTimeout: 30_000,
    heartbeatInterval: 200,
    maxWaitTimeInMs: 200,
    ...options,
  })
  disconnectAtEnd(consumer)
  await consumer.connect()
  return consumer
}

export async function createTopic(
  options: { partitions?: number; config?: Readonly<Record<string, string>>; name?: string } = {},
  kafka: Kafka = newKafka(),
): Promise<string> {
  const topic = options.name ?? fresh('topic')
  const admin = kafka.admin()
  await admin.connect()
  try {
    await admin.createTopics({
      waitForLeaders: true,
      timeout: timeoutMs,
      topics: [
        {
          topic,
          numPartitions: options.partitions ?? 1,
          configEntries: Object.entries(options.config ?? {}).map(([name, value]) => ({
            name,
            value,
          })),
        },
      ],
    })
  } finally {
    await admin.disconnect()
  }
  return topic
}
