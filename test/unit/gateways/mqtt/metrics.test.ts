import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import type { KafkaClient } from '../../../../src/client/kafka-client.ts'
import { deleteRecords } from '../../../../src/client/records-deletion.ts'
import { deleteTopics } from '../../../../src/client/topics.ts'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { type RunningServices, startStandalone } from '../../../../src/launch/service-host.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { COMMANDS, DESIRED, METHODS, soon, TestHub } from '../iot-hub/hub.ts'
import { WITH_MQTT } from './stage.ts'
import { Device, type DeviceOptions, numbers } from './store/device.ts'
import { WireClient } from './wire-client.ts'

const SMALL = { properties: { maximumPacketSize: 500 } }
const LARGE = 'x'.repeat(1_000)
const warnings: object[] = []
let broker: EmbeddedBroker
let kafka: KafkaClient
let gateway: RunningServices

// The library serves no metrics, so the gateway is started beside its broker.
beforeAll(async () => {
  broker = await startBroker({ topics: WITH_MQTT.topics })
  kafka = await clusterClient(broker.bootstrapServers, { timeoutMs: 30_000 })
  await startGateway()
  return () => {
    kafka.close()
    return broker.close()
  }
})
afterAll(() => gateway.close())

async function startGateway(): Promise<void> {
  const warn = (fields: object) => void warnings.push(fields)
  const options = { host: '127.0.0.1', port: 0, client: kafka.settings, settings: [] }
  gateway = await startStandalone('mqtt', { failed: expect.unreachable, warn, ...options })
}

async function metric(name: string): Promise<number | undefined> {
  return (await gateway.metrics()).find((each) => each.name === name)?.samples[0]?.value
}

async function lost(reason: string): Promise<number> {
  const found = (await gateway.metrics()).find(({ name }) => name.endsWith('_records_lost_total'))
  return found?.samples.find(({ labels }) => labels['reason'] === reason)?.value ?? 0
}

const join = (options: DeviceOptions) => Device.connect(gateway.urls.mqtt, options)

/** Removes all records of the topic, and so many new ones, but for one more with the value `last`. */
async function produceAndRemove(topic: string, key: string, count: number) {
  const places = await broker.produce(
    topic,
    [...numbers(count), 'last'].map((value) => ({ key, value })),
  )
  await deleteRecords(kafka, [{ topic, partition: 0, offset: places.at(-1)!.offset }])
}

it('does not count a message as sent that is too large for its subscriber', async () => {
  const client = await WireClient.open(Number(new URL(gateway.urls.mqtt ?? '').port), 5)
  onTestFinished(() => void client.socket.destroy())
  await client.connect(SMALL)
  await client.subscribe('a')
  for (const payload of [LARGE, 'small']) await client.publish('a', payload, { qos: 0 })
  expect(await client.payloads(1)).toEqual(['small'])
  expect(await metric('ottla_mqtt_messages_sent_total')).toBe(1)
  expect(await lost('too_large')).toBe(1)
})

it.each([
  ['away', { clientId: 'away' }],
  ['$share/g/away', { filter: '$share/g/away' }],
])('reports the records that were removed while nobody read %s', async (filter, fields) => {
  const options = { clientId: filter, keep: 60 }
  const first = await join({ acks: false, ...options })
  await first.subscribe(filter)
  await first.publish('away', 'in flight')
  await first.next('publish')
  await first.end()
  // The next gateway has none of them in memory.
  await gateway.close()
  await produceAndRemove('mqtt', 'away', 20)
  await startGateway()
  const second = await join(options)
  expect(await second.payloads(1)).toEqual(['last'])
  expect(await lost('removed')).toBe(21)
  await expect
    .poll(() => warnings)
    .toContainEqual(expect.objectContaining({ topic: 'mqtt', count: 20, ...fields }))
  await second.end()
})

/** Resolves when the long poll for the topic is held. */
async function holdFetches(topic: string, key: string) {
  const held = broker.faults.add({ api: 'Fetch', topic, action: { hang: true } })
  await broker.produce(topic, [{ key, value: 'first' }])
  await soon(() => held.fired).toBeGreaterThan(0)
}

it('reports the records that were removed before the node has read them', async () => {
  const device = await join({ clientId: 'live' })
  await device.subscribe('live')
  const before = await lost('removed')
  await holdFetches('mqtt', 'live')
  await produceAndRemove('mqtt', 'live', 5)
  broker.faults.clear()
  const count = 6 - (await device.until('last')).length
  expect(await lost('removed')).toBe(before + count)
  await expect
    .poll(() => warnings)
    .toContainEqual(expect.objectContaining({ clientId: 'live', count }))
})

it.each([0, 1] as const)(
  'counts a command that is too large for a device at QoS %i',
  async (qos) => {
    const hub = new TestHub(gateway.urls.mqtt)
    const registered = await hub.create()
    const before = await metric('ottla_iot_hub_dropped_commands_total')
    const device = await hub.connect(registered, { protocolVersion: 5, ...SMALL })
    await device.client.subscribeAsync(`devices/${device.id}/messages/devicebound/#`, { qos })
    for (const text of [LARGE, 'small']) await hub.send(registered, text)
    await soon(() => device.texts).toEqual(['small'])
    expect(await metric('ottla_iot_hub_dropped_commands_total')).toBe(before! + 1)
    await soon(() => hub.describe(registered)).toMatchObject({ droppedCommandCount: 1 })
  },
)

it('reports the commands that were removed before their delivery', async () => {
  const hub = new TestHub(gateway.urls.mqtt)
  const registered = await hub.create()
  const { id: key } = registered
  await broker.produce(COMMANDS, [{ key, value: 'known' }])
  // These push it out of the node's memory.
  const { id: other } = await hub.create()
  for (const _ of numbers(20))
    await broker.produce(COMMANDS, [{ key: other, value: Buffer.alloc(1e6) }])
  await hub.describe(registered)
  const before = await metric('ottla_iot_hub_dropped_commands_total')
  await holdFetches(COMMANDS, key)
  await produceAndRemove(COMMANDS, key, 5)
  broker.faults.clear()
  const device = await hub.connect(registered)
  await device.takeCommands()
  await soon(() => device.texts.at(-1)).toBe('last')
  expect(await metric('ottla_iot_hub_dropped_commands_total')).toBe(
    before! + 8 - device.texts.length,
  )
  await expect.poll(() => warnings).toContainEqual({ deviceId: key, count: 1, reason: 'removed' })
  await soon(() => hub.describe(registered)).toMatchObject({ droppedCommandCount: 1 })
})

it('refuses a method that is too large for a device, and disconnects it for such a twin', async () => {
  const hub = new TestHub(gateway.urls.mqtt)
  const device = await hub.connect(await hub.create(), { protocolVersion: 5, ...SMALL })
  await device.client.subscribeAsync([METHODS, DESIRED])
  const call = { methodName: 'large', payload: LARGE, responseTimeoutInSeconds: 5 }
  expect((await hub.call('POST', `/twins/${device.id}/methods`, call)).status).toBe(413)
  await hub.call('PATCH', `/twins/${device.id}`, { properties: { desired: { text: LARGE } } })
  expect(await device.closed).toBe(0x95)
})

it('reports a topic that was deleted while a subscriber was away', async () => {
  const options = { clientId: 'absent', keep: 60 }
  const first = await join(options)
  await first.subscribe('absent')
  await first.end()
  await gateway.close()
  await broker.produce('mqtt', [{ key: 'absent', value: 'unread' }])
  await deleteTopics(kafka, ['mqtt'])
  await broker.createTopics(['mqtt'])
  await startGateway()
  await join(options)
  await expect.poll(() => warnings).toContainEqual({ clientId: 'absent', topic: 'mqtt' })
})
