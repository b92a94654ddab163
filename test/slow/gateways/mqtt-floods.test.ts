import mqtt from 'mqtt'
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import type { EmbeddedBroker } from '../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { sessions } from '../../unit/gateways/mqtt/conformance/sessions.ts'
import { Stage, WITH_MQTT } from '../../unit/gateways/mqtt/stage.ts'
import { bytes, type WireClient } from '../../unit/gateways/mqtt/wire-client.ts'

const MIB = 1024 * 1024
let broker: EmbeddedBroker
let stage: Stage

beforeAll(async () => {
  broker = await startBroker({ ...WITH_MQTT, properties: { 'ottla.mqtt.send.timeout.ms': 2_000 } })
})
afterAll(() => broker.close())
beforeEach(() => {
  stage = new Stage(broker, 5)
})
afterEach(() => stage.close())

/** Its will tells that it was disconnected, which it would not notice itself. */
async function deafClient(): Promise<{ deaf: WireClient; mourner: WireClient }> {
  const will = { topic: `${stage.name}will`, payload: Buffer.from('gone') }
  const [deaf, mourner] = [await stage.watcher({ will }), await stage.client()]
  await mourner.subscribe(will.topic)
  deaf.socket.pause()
  return { deaf, mourner }
}

it('passes the check of the keep-alive', async () => {
  const older = new Stage(broker, 4)
  onTestFinished(() => older.close())
  await Promise.all([older, stage].map(sessions['keep-alive']!))
})

it('passes a message of the largest size', async () => {
  const watcher = await stage.watcher()
  const payload = Buffer.alloc(4 * 1024 * 1024 - 10 - stage.topic().length, 'abcdefg')
  const sender = await stage.client()
  expect(sender.encode(sender.publishPacket(stage.topic(), payload))).toHaveLength(4 * 1024 * 1024)
  expect(await sender.publish(stage.topic(), payload)).toBe(0)
  expect(payload.equals(Buffer.from((await watcher.next('publish')).payload))).toBe(true)
})

it('refuses a size as soon as it is announced', async () => {
  await (await stage.client()).send(bytes(0x30, 0xff, 0xff, 0xff, 0x7f)).isDisconnected(0x95)
})

it('disconnects a subscriber that does not read, while another gets everything', async () => {
  const { mourner } = await deafClient()
  const [reader, sender] = [await stage.watcher(), await stage.client()]
  for (let count = 0; count < 200; count++) {
    await sender.publish(stage.topic(), Buffer.alloc(100_000, count), { qos: 0 })
    expect((await reader.next('publish')).payload[0]).toBe(count)
  }
  expect(await mourner.payloads(1)).toEqual(['gone'])
})

it('stops reading a client that floods and reads no answers, and serves others', async () => {
  const { deaf, mourner } = await deafClient()
  // Each answer has a reason string, so the buffers of the system fill quickly.
  const refused = deaf.encode(deaf.publishPacket('$SYS/x', ''))
  const flood = Buffer.alloc(refused.length * 10_000, refused)
  let isGone = false
  const gone = mourner.payloads(1).finally(() => {
    isGone = true
  })
  const other = await stage.client()
  let sentBytes = 0
  while (!isGone && sentBytes < 200 * MIB) {
    if (deaf.socket.writableLength === 0 && deaf.socket.writable) {
      deaf.socket.write(flood)
      sentBytes += flood.length
    }
    await other.ping()
  }
  expect(isGone).toBe(true)
  await gone
})

it('answers a client between the packets of a flood', async () => {
  const [flooder, other] = [await stage.client(), await stage.client()]
  const floodBytes = 2 * MIB
  let answeredBytes = 0
  flooder.socket.removeAllListeners('data').on('data', ({ length }: Buffer) => {
    answeredBytes += length
  })
  flooder.send(Buffer.alloc(floodBytes, bytes(0xc0, 0)))
  let pings = 0
  for (; answeredBytes < floodBytes; pings++) await other.ping()
  // Without turns, the system delivers 512 KiB of the flood at once.
  expect(pings).toBeGreaterThan(100)
})

it('takes more large packets at once than it has memory for', async () => {
  const senders = []
  while (senders.length < 40) senders.push(await stage.client())
  const packet = senders[0]!.encode(senders[0]!.publishPacket('$SYS/x', Buffer.alloc(4 * MIB - 99)))
  for (const { socket } of senders) socket.write(packet.subarray(0, -1))
  for (const { socket } of senders) socket.write(packet.subarray(-1))
  for (const sender of senders) await sender.next('puback')
})

it('serves a burst of MQTT.js, and a large message, over WebSocket', async () => {
  const url = `ws://127.0.0.1:${stage.port}/mqtt`
  const client = await mqtt.connectAsync(url, { protocolVersion: 5, reconnectPeriod: 0 })
  onTestFinished(() => client.endAsync(true))
  await client.subscribeAsync(stage.topic('large'))
  const echo = new Promise((resolve) => client.once('message', (_, payload) => resolve(payload)))
  await client.publishAsync(stage.topic('large'), Buffer.alloc(MIB))
  expect(await echo).toHaveLength(MIB)
  const texts = Array.from({ length: 2_000 }, (_, index) => String(index))
  await Promise.all(texts.map((text) => client.publishAsync(stage.topic(), text, { qos: 2 })))
  const records = (await broker.records('mqtt')).filter(({ key }) => String(key) === stage.topic())
  expect(records.map((record) => record.text())).toEqual(texts)
})

it('disconnects a client beyond Receive Maximum', async () => {
  const client = await stage.client()
  const packets = Array.from({ length: 30_001 }, () => client.publishPacket('a', '', { qos: 2 }))
  const answers = await client.send(...packets).rest()
  expect(answers.at(-1)).toMatchObject({ cmd: 'disconnect', reasonCode: 0x93 })
})
