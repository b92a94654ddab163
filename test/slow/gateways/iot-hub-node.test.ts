import { createPrivateKey, X509Certificate } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { deleteRecords } from '../../../src/client/records-deletion.ts'
import type { EmbeddedBroker } from '../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../src/embed/index.ts'
import type { Authority } from '../../../src/gateways/mqtt/iot-hub/state/stored.ts'
import { clusterClient } from '../../cluster-client.ts'
import { COMMANDS, soon, TestHub } from '../../unit/gateways/iot-hub/hub.ts'

describe('commands beyond memory', { timeout: 120_000 }, () => {
  let broker: EmbeddedBroker
  let hub: TestHub
  beforeAll(async () => {
    broker = await startBroker({ mqtt: true })
    hub = new TestHub(broker.mqttUrl)
  })
  afterAll(() => broker.close())

  it('are read again from the log', async () => {
    const registered = await hub.create()
    for (let at = 0; at < 22; at++) {
      await broker.produce(COMMANDS, [{ key: registered.id, value: String(at).padEnd(900_000) }])
    }
    await hub.describe(registered)
    const device = await hub.connect(registered)
    await device.takeCommands()
    await soon(() => device.texts.map(Number)).toEqual([...Array(22).keys()])
  })

  it('all arrive, in order, however many a producer has written', async () => {
    const registered = await hub.create()
    const { id } = registered
    const values = Array.from({ length: 13_000 }, (_, at) => String(at))
    const produce = (some: string[]) =>
      broker.produce(
        COMMANDS,
        some.flatMap((value) => [
          { key: id, value },
          { key: null, value: 'for nobody' },
        ]),
      )
    for (let at = 0; at < 12_000; at += 2_000) await produce(values.slice(at, at + 2_000))
    expect(await hub.describe(registered)).toMatchObject({ cloudToDeviceMessageCount: 12_000 })
    const device = await hub.connect(registered)
    await device.client.subscribeAsync(`devices/${id}/messages/devicebound/#`, { qos: 0 })
    await produce(values.slice(12_000))
    await soon(() => device.received.at(-1)?.text).toBe(values.at(-1))
    expect(device.texts).toEqual(values)
    expect(await hub.describe(registered)).toMatchObject({
      cloudToDeviceMessageCount: 0,
      droppedCommandCount: 0,
    })
  })

  it('count as dropped if they are removed from the log, however many wait', async () => {
    const registered = await hub.create()
    const commands = Array.from({ length: 10_010 }, (_, at) => ({
      key: registered.id,
      value: `${at}`,
    }))
    const places = await broker.produce(COMMANDS, commands)
    await hub.describe(registered)
    const client = await clusterClient(broker.bootstrapServers, { timeoutMs: 30_000 })
    await deleteRecords(client, [{ ...places.at(-1)!, topic: COMMANDS }]).finally(() =>
      client.close(),
    )
    const device = await hub.connect(registered)
    await device.client.subscribeAsync(`devices/${device.id}/messages/devicebound/#`, { qos: 0 })
    await soon(() => device.received.at(-1)?.text).toBe('10009')
    const droppedCommandCount = commands.length - device.received.length
    await soon(() => hub.describe(registered)).toMatchObject({ droppedCommandCount })
  })
})

describe('the authority', { timeout: 120_000 }, () => {
  const KEY = 'ottla.iot.hub.certificate.names'

  async function storedWith(dir: string, names: string): Promise<Authority> {
    const broker = await startBroker({
      mqtt: true,
      storage: { dir },
      properties: { [KEY]: names },
    })
    try {
      const { ca } = (await new TestHub(broker.mqttUrl).call('GET', '/hub')).json as { ca: string }
      const where = ({ value }: { value: Buffer | null }) =>
        JSON.parse(String(value)).certificate === ca
      const [record] = await broker.waitForRecords('_ottla_devices', { where })
      return JSON.parse(String(record?.value))
    } finally {
      await broker.close()
    }
  }

  it('keeps no key that can sign, and is replaced only for a new name', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ottla-hub-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const first = await storedWith(folder, '*.a.example')
    const keys = Object.values(first).filter((value) => String(value).includes('PRIVATE KEY'))
    expect(keys).toEqual([first.serverKey])
    const ca = new X509Certificate(first.certificate)
    expect(ca.checkPrivateKey(createPrivateKey(first.serverKey))).toBe(false)
    expect(new X509Certificate(first.serverCertificate).ca).toBe(false)
    expect(await storedWith(folder, 'hub.a.example')).toEqual(first)
    const server = new X509Certificate((await storedWith(folder, 'b.example')).serverCertificate)
    for (const host of ['localhost', 'hub.a.example', 'b.example']) {
      expect(server.checkHost(host)).toBeDefined()
    }
  })

  it.each(['hub.example:1883', 'mqtts://hub', '10.1', 'a b'])('is not for %s', async (name) => {
    const starting = startBroker({ mqtt: true, properties: { [KEY]: `::1,${name}` } })
    await expect(starting).rejects.toThrow(`has ${name}, which is no host`)
  })
})
