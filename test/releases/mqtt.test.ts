import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { built } from '../unit/cli/process.ts'
import { Device } from '../unit/gateways/mqtt/store/device.ts'
import { extract } from './archives.ts'
import { startOn } from './gateways.ts'
import { RECORDED_MS } from './webhooks.ts'

it('format 8 opens with an MQTT session in parts, and the retained record of a producer', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-release-'))
  extract('format-8', 'mqtt', folder)
  const broker = await startOn(built, folder)
  onTestFinished(() => broker.close().then(() => rmSync(folder, { recursive: true })))
  await broker.clock.advance(RECORDED_MS + 600_000 - broker.clock.now())
  const device = await Device.connect(broker.mqttUrl, { clientId: 'large', keep: 60 })
  await device.publish('0', 'repeated', { qos: 2, messageId: 7 })
  await device.publish('59', 'new')
  expect(await device.until('new')).toEqual(['in flight', 'gone'])
  await device.subscribe('config')
  expect(await device.payloads(1)).toEqual(['kept'])
})
