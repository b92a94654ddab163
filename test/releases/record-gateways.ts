// npm run build && node test/releases/record-gateways.ts FOLDER
//
// Records one node of this build with the state of Kinesis, Pub/Sub and MQTT, in a new folder here.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { archive, fileOf } from './archives.ts'
import {
  base64,
  callsOf,
  DEVICE_KEY,
  mqttSession,
  SCHEMA,
  SNAPSHOT,
  SUBSCRIPTION,
  startOn,
  TOPIC,
} from './gateways.ts'
import { RECORDED_MS } from './webhooks.ts'

const name = process.argv[2] ?? ''
mkdirSync(fileOf(name, ''))
const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const broker = await startOn(fileURLToPath(new URL('../../dist/main.js', import.meta.url)), folder)
try {
  await broker.clock.advance(RECORDED_MS - broker.clock.now())
  const { kinesis, pubsub, hub } = callsOf(broker)

  const stream = { StreamName: 'clicks' }
  await kinesis('CreateStream', { ...stream, ShardCount: 1, Tags: { team: 'web' } })
  await kinesis('PutRecord', { ...stream, PartitionKey: 'a', Data: base64('parent') })
  const half = String(2n ** 127n)
  await kinesis('SplitShard', {
    ...stream,
    ShardToSplit: 'shardId-000000000000',
    NewStartingHashKey: half,
  })
  await kinesis('PutRecord', { ...stream, PartitionKey: 'a', Data: base64('child') })
  const { StreamARN } = (await kinesis('DescribeStream', stream)).StreamDescription
  await kinesis('RegisterStreamConsumer', { StreamARN, ConsumerName: 'report' })

  const schemaId = SCHEMA.split('/').at(-1)
  const schema = { type: 'AVRO', definition: '"int"' }
  await pubsub('POST', `projects/default/schemas?schemaId=${schemaId}`, schema)
  await pubsub('PUT', TOPIC, { schemaSettings: { schema: SCHEMA, encoding: 'JSON' } })
  await pubsub('PUT', SUBSCRIPTION, { topic: TOPIC, ackDeadlineSeconds: 30 })
  await pubsub('POST', `${TOPIC}:publish`, {
    messages: ['1', '2'].map((text) => ({ data: base64(text) })),
  })
  await pubsub('PUT', SNAPSHOT, { subscription: SUBSCRIPTION })
  const { receivedMessages } = await pubsub('POST', `${SUBSCRIPTION}:pull`, { maxMessages: 1 })
  await pubsub('POST', `${SUBSCRIPTION}:acknowledge`, { ackIds: [receivedMessages[0].ackId] })

  const away = await mqttSession(broker, 'away')
  await away.client.subscribeAsync('doors/#', { qos: 1 })
  await away.client.endAsync()
  const { client } = await mqttSession(broker, 'door')
  await client.publishAsync('doors/1', 'open', { qos: 2, retain: true })
  await client.endAsync()

  const symmetricKey = { primaryKey: DEVICE_KEY, secondaryKey: DEVICE_KEY }
  await hub('PUT', 'devices/pump', { deviceId: 'pump', authentication: { symmetricKey } })
  await hub('PATCH', 'twins/pump', { properties: { desired: { speed: 3 } } })
  await hub('POST', 'devices/pump/messages/deviceBound', { stop: true })
} finally {
  await broker.close()
}

archive(name, 'gateways', folder)
rmSync(folder, { recursive: true })
