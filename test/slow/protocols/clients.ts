import '../../cloud-sdks.ts'
import * as aws from '@aws-sdk/client-kinesis'
import { EventHubConsumerClient, EventHubProducerClient } from '@azure/event-hubs'
import { PubSub } from '@google-cloud/pubsub'
import { EventSource } from 'eventsource'
import { Kafka, type KafkaConfig, logLevel, Partitioners } from 'kafkajs'
import { connectAsync } from 'mqtt'
import type { ServiceAddresses } from '../../../src/embed/contract/contract.ts'
import { kinesisOptions, onLoopback, pubsubOptions } from '../../cloud-sdks.ts'

/** The stream, the topic of Pub/Sub and the topic of all MQTT messages. It has one partition. */
export const TOPIC = 'matrix'
export const SUBSCRIPTION = 'matrix-reader'

export type Node = ServiceAddresses & { readonly bootstrapServers: string }

export interface Written {
  readonly key: string
  readonly value: Buffer
  readonly headers: Record<string, string>
}

/** A record as a client shows it. */
export interface Seen {
  readonly key: string | undefined
  readonly value: Buffer | null
  /** Undefined if the protocol has none. */
  readonly headers: Record<string, unknown> | undefined
}

/** A stock client on one node. */
export interface Client {
  /** Resolves when the record is acknowledged. */
  write(record: Written): Promise<unknown>
  /**
   * Calls `seen` for each record after those that `progress` knows of, until the client is closed.
   * Resolves when no later record can be missed. Calls `failed` when it cannot go on.
   */
  read(progress: Progress, seen: (record: Seen) => void, failed: Failed): Promise<void>
  close(): Promise<void>
}

type Failed = (error: unknown) => void

/** What a reader takes with it to another node. Empty at first. */
export interface Progress {
  position?: string
}

export function kafkaOf(servers: string, more: Partial<KafkaConfig> = {}): Kafka {
  const brokers = [onLoopback(`tcp://${servers}`).host]
  return new Kafka({ brokers, logLevel: logLevel.NOTHING, ...more })
}

async function kafkaClient(kafka: Kafka, groupId: string): Promise<Client> {
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  const retry = { restartOnFailure: async () => false }
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 100, retry })
  await producer.connect()
  return {
    write: (record) => producer.send({ topic: TOPIC, messages: [record] }),
    read: async (_, seen, failed) => {
      consumer.on(consumer.events.CRASH, ({ payload }) => failed(payload.error))
      await consumer.subscribe({ topic: TOPIC, fromBeginning: true })
      await consumer.run({
        eachMessage: async ({ message: { key, value, headers = {} } }) => {
          const texts = Object.entries(headers).map(([name, each]) => [name, each?.toString()])
          seen({ key: key?.toString(), value, headers: Object.fromEntries(texts) })
        },
      })
    },
    close: async () => void (await Promise.all([producer.disconnect(), consumer.disconnect()])),
  }
}

async function amqpClient({ eventHubsConnectionString: connection = '' }: Node): Promise<Client> {
  onLoopback(/sb:[^;]*/.exec(connection)?.[0])
  const options = { retryOptions: { maxRetries: 0 } }
  const producer = new EventHubProducerClient(connection, TOPIC, options)
  const consumer = new EventHubConsumerClient('$Default', connection, TOPIC, options)
  return {
    write: ({ key: partitionKey, value: body, headers: properties }) =>
      producer.sendBatch([{ body, properties }], { partitionKey }),
    read: async (progress, seen, failed) => {
      const handlers = {
        processEvents: async (events) => {
          for (const { partitionKey: key, body: value, properties, offset } of events) {
            progress.position = offset
            seen({ key, value, headers: { ...properties } })
          }
        },
        processError: async (error) => failed(error),
      }
      const startPosition = { offset: progress.position ?? '-1' }
      const batches = { maxBatchSize: 500, maxWaitTimeInSeconds: 0.1 }
      consumer.subscribe('0', handlers, { startPosition, skipParsingBodyAsJson: true, ...batches })
    },
    close: async () => void (await Promise.all([producer.close(), consumer.close()])),
  }
}

async function httpClient({ httpUrl }: Node): Promise<Client> {
  const url = `${onLoopback(httpUrl).origin}/v1/topics/${TOPIC}`
  let events: EventSource | undefined
  return {
    write: async ({ key, value, headers }) => {
      const body = JSON.stringify({ key, valueBase64: value.toString('base64'), headers })
      const response = await fetch(`${url}/records?format=records`, { method: 'POST', body })
      const text = await response.text()
      if (!response.ok) throw new Error(text)
    },
    read: async (progress, seen, failed) => {
      const { position } = progress
      events = new EventSource(
        `${url}/events?${position ? `lastEventId=${position}` : 'from=start'}`,
      )
      events.onerror = failed
      events.onmessage = ({ data, lastEventId }) => {
        const { key, value, valueType, valueBase64, headers } = JSON.parse(data)
        const text = valueType === 'json' ? JSON.stringify(value) : value
        const bytes = valueBase64 ? Buffer.from(valueBase64, 'base64') : Buffer.from(text ?? '')
        progress.position = lastEventId
        seen({ key: key ?? undefined, value: valueType === 'null' ? null : bytes, headers })
      }
    },
    close: async () => events?.close(),
  }
}

async function kinesisClient({ kinesisUrl }: Node): Promise<Client> {
  const client = new aws.KinesisClient({ ...kinesisOptions(kinesisUrl), maxAttempts: 1 })
  let isOpen = true
  const follow = async (progress: Progress, seen: (record: Seen) => void) => {
    const { position: StartingSequenceNumber } = progress
    let { ShardIterator } = await client.send(
      new aws.GetShardIteratorCommand({
        StreamName: TOPIC,
        ShardId: 'shardId-000000000000',
        ShardIteratorType: StartingSequenceNumber ? 'AFTER_SEQUENCE_NUMBER' : 'TRIM_HORIZON',
        StartingSequenceNumber,
      }),
    )
    while (isOpen) {
      const page = await client.send(new aws.GetRecordsCommand({ ShardIterator }))
      if (!isOpen) return
      for (const { PartitionKey: key, Data, SequenceNumber } of page.Records ?? []) {
        progress.position = SequenceNumber
        seen({ key, value: Buffer.from(Data!), headers: undefined })
      }
      ShardIterator = page.NextShardIterator
      // The pace of a poller, and no condition to wait for.
      if (page.Records?.length === 0) await new Promise((resolve) => setTimeout(resolve, 50))
    }
  }
  return {
    write: ({ key: PartitionKey, value: Data }) =>
      client.send(new aws.PutRecordCommand({ StreamName: TOPIC, PartitionKey, Data })),
    read: async (progress, seen, failed) => void follow(progress, seen).catch(failed),
    close: async () => {
      isOpen = false
      client.destroy()
    },
  }
}

async function pubsubClient({ pubsubUrl }: Node): Promise<Client> {
  const client = new PubSub(pubsubOptions(pubsubUrl))
  const topic = client.topic(TOPIC, {
    messageOrdering: true,
    batching: { maxMessages: 1 },
    gaxOpts: { timeout: 15_000, retry: { retryCodes: [] } },
  })
  const subscription = client.subscription(SUBSCRIPTION, { streamingOptions: { maxStreams: 1 } })
  return {
    write: ({ key: orderingKey, value: data, headers: attributes }) =>
      topic.publishMessage({ orderingKey, data, attributes }),
    read: async (_, seen, failed) => {
      subscription.on('error', failed).on('message', (message) => {
        const { orderingKey, data: value, attributes: headers } = message
        seen({ key: orderingKey || undefined, value, headers })
        message.ack()
      })
    },
    close: () => subscription.close().then(() => client.close()),
  }
}

async function mqttClient({ mqttUrl }: Node, role: string): Promise<Client> {
  let beginReading = () => {}
  const isReading = new Promise<void>((resolve) => {
    beginReading = resolve
  })
  const client = await connectAsync(
    onLoopback(mqttUrl).href,
    {
      protocolVersion: 5,
      clientId: role,
      clean: role !== 'reader',
      reconnectPeriod: 0,
      properties: { sessionExpiryInterval: role === 'reader' ? 30 * 86_400 : 0 },
      // A returning session gets its messages at once, before `read` is called.
      customHandleAcks: (_topic, _payload, _packet, done) => void isReading.then(() => done(0)),
    },
    false,
  )
  const closed = new Promise<never>((_, reject) => {
    client.on('error', reject).on('close', () => reject(new Error('the connection closed')))
  })
  closed.catch(() => {})
  return {
    write: ({ key, value, headers: userProperties }) => {
      const properties = Object.keys(userProperties).length > 0 ? { userProperties } : {}
      return Promise.race([closed, client.publishAsync(key, value, { qos: 1, properties })])
    },
    read: async (progress, seen, failed) => {
      closed.catch(failed)
      client.on('message', (key, value, { properties }) => {
        seen({ key, value, headers: { ...properties?.userProperties } })
      })
      beginReading()
      if (progress.position) return
      await Promise.race([closed, client.subscribeAsync('#', { qos: 1 })])
      progress.position = 'subscribed'
    },
    close: () => client.endAsync(true),
  }
}

export const PROTOCOLS = {
  Kafka: (node: Node) => kafkaClient(kafkaOf(node.bootstrapServers), 'matrix'),
  'Event Hubs': ({ eventHubsBootstrapServers: servers, eventHubsConnectionString }: Node) => {
    const login = { username: '$ConnectionString', password: eventHubsConnectionString! }
    return kafkaClient(kafkaOf(servers!, { sasl: { mechanism: 'plain', ...login } }), '$Default')
  },
  AMQP: amqpClient,
  HTTP: httpClient,
  Kinesis: kinesisClient,
  'Pub/Sub': pubsubClient,
  MQTT: mqttClient,
} satisfies Record<string, (node: Node, role: 'reader' | 'writer') => Promise<Client>>

export type Protocol = keyof typeof PROTOCOLS
export const NAMES = Object.keys(PROTOCOLS) as Protocol[]
