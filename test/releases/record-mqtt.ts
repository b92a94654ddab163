// npm run build && node test/releases/record-mqtt.ts FOLDER
//
// Records one node of this build with an MQTT session in parts and the retained record of a producer.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Device, numbers } from '../unit/gateways/mqtt/store/device.ts'
import { archive } from './archives.ts'
import { startOn } from './gateways.ts'
import { RECORDED_MS } from './webhooks.ts'

const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
const broker = await startOn(fileURLToPath(new URL('../../dist/main.js', import.meta.url)), folder)
try {
  await broker.clock.advance(RECORDED_MS - broker.clock.now())
  await broker.produce('mqtt', [
    { key: 'config', value: 'kept', headers: { 'mqtt.retain': 'true' } },
  ])
  const will = {
    topic: 'will',
    payload: Buffer.from('gone'),
    qos: 1 as const,
    properties: { willDelayInterval: 30 },
  }
  const device = await Device.connect(broker.mqttUrl, {
    clientId: 'large',
    keep: 0xffff_ffff,
    acks: false,
    will,
  })
  for (const filter of [...numbers(60), 'will']) await device.subscribe(filter, 2)
  device.post('0', 'in flight', { qos: 2, messageId: 7 })
  await Promise.all([device.next('pubrec'), device.next('publish')])
  await broker.waitForRecords('_ottla_mqtt', { where: ({ key }) => `${key}` === 'c/' })
} finally {
  await broker.close()
}

archive(process.argv[2] ?? '', 'mqtt', folder)
rmSync(folder, { recursive: true })
