import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { startCluster } from '../../../src/embed/index.ts'
import { Device, type DeviceOptions, numbers } from '../../unit/gateways/mqtt/store/device.ts'

let cluster: Awaited<ReturnType<typeof startCluster>>
const join = (node: number, options?: DeviceOptions) =>
  Device.connect(cluster.nodes[node]?.mqttUrl, options)

beforeAll(async () => {
  cluster = await startCluster({ brokers: 3, mqtt: true })
})

afterAll(() => cluster.close())

describe('MQTT in a cluster', () => {
  it('moves a session to another node with its packets in flight, and repeats no other', async () => {
    const [first, sender] = [await join(0, { clientId: 'roams', keep: 60 }), await join(2)]
    await first.subscribe('roams')
    await sender.publish('roams', 'acknowledged')
    await first.next('publish')
    await first.ping()
    first.acks = false
    await sender.publish('roams', 'in flight')
    const { messageId } = await first.next('publish')
    const second = await join(1, { clientId: 'roams', keep: 60 })
    expect((await first.next('disconnect')).reasonCode).toBe(0x8e)
    expect(await second.next('publish')).toMatchObject({ messageId, dup: true })
  })

  it('leaves one of the connections that claim a client id at once', async () => {
    const claims = [0, 1, 2, 0, 1, 2].map((node) => join(node, { clientId: 'contested' }))
    const devices = await Promise.all(claims)
    await expect.poll(() => devices.filter(({ socket }) => !socket.closed).length).toBe(1)
    const winner = devices.find(({ socket }) => !socket.closed)
    expect(await winner?.publish('contested', 'mine')).toBe(0)
  })

  it('has retained messages on all nodes, and spreads a shared subscription over them', async () => {
    const members = await Promise.all([0, 1, 2].map((node) => join(node)))
    await members[0]?.publish('everywhere', 'kept', { retain: true })
    for (const member of members) {
      await member.subscribe('everywhere')
      expect(await member.payloads(1)).toEqual(['kept'])
      await member.subscribe('$share/all/spread')
    }
    const got = members.map((): string[] => [])
    for (const [at, member] of members.entries()) {
      const collect = async () => {
        for (;;) got[at]?.push(...(await member.payloads(1)))
      }
      collect().catch(() => undefined)
    }
    const sender = await join(0)
    let count = 0
    while (got.some(({ length }) => length < 10)) await sender.publish('spread', `${count++}`)
    await expect.poll(() => got.flat().sort()).toEqual(numbers(count).sort())
  })

  it('drops the will of a killed node if another has retained a newer message', async () => {
    const reader = await join(0)
    await reader.subscribe('status/#')
    const online = async (node: number, topic: string) => {
      // The delay makes sure that the will is the later one.
      const properties = { willDelayInterval: topic === 'status/back' ? 300 : 0 }
      const will = { topic, payload: Buffer.from(`${topic} off`), retain: true, properties }
      const device = await join(node, { clientId: `${topic}@${node}`, keep: 6_000, will })
      await device.publish(topic, 'on', { retain: true })
    }
    await reader.publish('status/gone', 'from before', { retain: true })
    for (const topic of ['status/back', 'status/gone']) await online(2, topic)
    await cluster.nodes[2]?.kill()
    await online(1, 'status/back')
    await reader.until('status/gone off')
    await cluster.nodes[2]?.start()
    // A clean start makes the will due.
    const later = await join(2, { clientId: 'status/back@2' })
    await later.subscribe('status/#')
    expect(await later.payloads(2)).toEqual(['on', 'status/gone off'])
  })

  it('sends the will of a killed node once', async () => {
    const reader = await join(0)
    await reader.subscribe('wills/#')
    await join(2, { will: { topic: 'wills/a', payload: Buffer.from('gone'), qos: 1 } })
    await cluster.nodes[2]?.kill()
    expect(await reader.payloads(1)).toEqual(['gone'])
    await cluster.nodes[2]?.start()
    await (await join(2)).publish('wills/mark', 'mark')
    expect(await reader.until('mark')).toEqual([])
  })
})
