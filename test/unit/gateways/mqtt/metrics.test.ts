import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { startBroker } from '../../../../src/embed/index.ts'
import { type RunningServices, startStandalone } from '../../../../src/launch/service-host.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { soon, TestHub } from '../iot-hub/hub.ts'
import { WITH_MQTT } from './stage.ts'
import { WireClient } from './wire-client.ts'

const SMALL = { properties: { maximumPacketSize: 500 } }
const LARGE = 'x'.repeat(1_000)
let gateway: RunningServices

// The library serves no metrics, so the gateway is started beside its broker.
beforeAll(async () => {
  const broker = await startBroker({ topics: WITH_MQTT.topics })
  const client = await clusterClient(broker.bootstrapServers, { timeoutMs: 30_000 })
  client.close()
  const options = { host: '127.0.0.1', port: 0, client: client.settings, settings: [] }
  gateway = await startStandalone('mqtt', { failed: expect.unreachable, ...options })
  return () => broker.close()
})
afterAll(() => gateway.close())

async function metric(name: string): Promise<number | undefined> {
  return (await gateway.metrics()).find((each) => each.name === name)?.samples[0]?.value
}

it('does not count a message as sent that is too large for its subscriber', async () => {
  const client = await WireClient.open(Number(new URL(gateway.urls.mqtt ?? '').port), 5)
  onTestFinished(() => void client.socket.destroy())
  await client.connect(SMALL)
  await client.subscribe('a')
  for (const payload of [LARGE, 'small']) await client.publish('a', payload, { qos: 0 })
  expect(await client.payloads(1)).toEqual(['small'])
  expect(await metric('ottla_mqtt_messages_sent_total')).toBe(1)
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
  },
)
