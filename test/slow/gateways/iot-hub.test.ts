import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { EmbeddedCluster } from '../../../src/embed/contract/contract.ts'
import { startCluster } from '../../../src/embed/index.ts'
import { DESIRED, soon, TELEMETRY, TestHub } from '../../unit/gateways/iot-hub/hub.ts'

let cluster: EmbeddedCluster
const at = (node: number) => new TestHub(cluster.nodes[node]?.mqttUrl)

beforeAll(async () => {
  cluster = await startCluster({ mqtt: true })
}, 60_000)
afterAll(() => cluster.close())

describe('IoT Hub on three nodes', { timeout: 120_000 }, () => {
  it('has one authority, however many nodes make one at once', async () => {
    const answers = await Promise.all([0, 1, 2].map((node) => at(node).call('GET', '/hub')))
    expect(new Set(answers.map(({ text }) => text)).size).toBe(1)
    const { ca } = answers[0]!.json as { ca: string }
    const device = await at(0).create()
    for (const node of [0, 1, 2]) await at(node).connect(device, { protocol: 'mqtts', ca })
  })

  it('serves a device on one node to a back end on another', async () => {
    const registered = await at(0).create()
    const earlier = await at(2).connect(registered)
    const device = await at(1).connect(registered)
    await earlier.closed
    await device.answerMethods((_, payload) => [200, payload])
    expect((await at(2).invoke(registered, 'echo', { payload: 7 })).json).toMatchObject({
      payload: 7,
    })
    await device.client.subscribeAsync(DESIRED)
    await device.takeCommands()
    await at(0).send(registered, 'go')
    await soon(() => device.texts).toEqual(['7', 'go'])
    const desire = (_: unknown, index: number) =>
      at(index % 3).call('PATCH', `/twins/${registered.id}`, {
        properties: { desired: { [`p${index}`]: index } },
      })
    await Promise.all([...Array.from({ length: 12 }, desire), device.report({ a: 1 })])
    const versions = () =>
      device.received
        .flatMap(({ topic }) => /desired\/.*=(\d+)$/.exec(topic)?.[1] ?? [])
        .map(Number)
    await soon(versions).toEqual(Array.from({ length: 12 }, (_, index) => index + 2))
    const { desired } = (await device.ask('GET')).json as { desired: object }
    expect(Object.keys(desired)).toHaveLength(13)
    await at(2).call('DELETE', `/devices/${registered.id}`)
    await device.closed
  })

  it('goes on when the node with the device and with the state is killed', async () => {
    const victim = await cluster.leaderOf('_ottla_devices')
    const index = cluster.nodes.indexOf(victim)
    const other = at((index + 1) % 3)
    const registered = await other.create()
    const will = { topic: `devices/${registered.id}/messages/events/`, payload: 'gone' }
    const device = await at(index).connect(registered, { clean: false, will })
    await device.answerMethods(() => [200, '1'])
    await device.takeCommands()
    await other.send(registered, 'done')
    await soon(() => other.describe(registered)).toMatchObject({ cloudToDeviceMessageCount: 0 })
    await device.report({ battery: 80 })
    device.stopAcknowledging()
    await other.send(registered, 'in flight')
    await soon(() => device.texts.at(-1)).toBe('in flight')
    await victim.kill()
    await soon(() => other.describe(registered)).toMatchObject({ connectionState: 'Disconnected' })
    expect((await other.invoke(registered, 'any')).status).toBe(404)
    const [record] = await cluster.waitForRecords(TELEMETRY, { timeoutMs: 60_000 })
    expect(record?.text()).toBe('gone')
    const moved = await other.connect(registered, { clean: false })
    await soon(() => moved.texts).toEqual(['in flight'])
    expect((await moved.ask('GET')).json).toMatchObject({ reported: { battery: 80 } })
    await victim.start()
    await soon(() => at(index).describe(registered)).toMatchObject({
      connectionState: 'Connected',
      cloudToDeviceMessageCount: 0,
    })
  })
})
