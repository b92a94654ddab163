import { expect } from 'vitest'
import type { Stage } from '../stage.ts'
import { bytes, type ConnectOptions } from '../wire-client.ts'
import type { Checks } from './check.ts'

type Will = NonNullable<ConnectOptions['will']>
const willOf = (stage: Stage, payload: string, rest?: Partial<Will>): Will => ({
  topic: stage.topic('will'),
  payload: Buffer.from(payload),
  qos: 1,
  ...rest,
})

/** Resolves when the gateway has stored what the ends of connections so far have caused. */
async function settled(stage: Stage): Promise<void> {
  const client = await stage.client({ clean: false, properties: { sessionExpiryInterval: 1 } })
  await client.publish('elsewhere', '')
  await client.leave()
}

export const sessions: Checks = {
  'client ids': async (stage) => {
    for (const clientId of [
      'a',
      '0123456789abcdefghijXYZ',
      `${stage.name} é/+#${'x'.repeat(200)}`,
    ]) {
      await (await stage.client({ clientId })).leave()
    }
    const nameless = [await stage.client({ clientId: '' }), await stage.client({ clientId: '' })]
    for (const client of nameless) await client.ping()
    const refused = await stage.open()
    const code = await refused.connect({ clientId: 'x'.repeat(2_000) })
    expect([code, await refused.rest()]).toEqual([stage.version === 5 ? 0x85 : 2, []])
    if (stage.version === 5) {
      const clientId = nameless[0]!.connack?.properties?.assignedClientIdentifier ?? ''
      await stage.client({ clientId })
      await nameless[0]!.isDisconnected(0x8e)
    } else {
      const lasting = (await stage.open()).send(bytes(0x10, 12, 'MQTT', 4, 0, 0, 0, ''))
      expect(await lasting.rest()).toMatchObject([{ returnCode: 2 }])
    }
  },

  'packets behind CONNECT': async (stage) => {
    const watcher = await stage.watcher()
    await (await stage.persistent()).leave()
    const refused = await stage.open()
    const badWill = willOf(stage, '', { topic: '$SYS/x' })
    refused.send(
      refused.connectPacket({ clientId: stage.name, clean: false, will: badWill }),
      refused.publishPacket(stage.topic(), 'refused'),
    )
    const code = stage.version === 5 ? { reasonCode: 0x87 } : { returnCode: 5 }
    expect(await refused.rest()).toMatchObject([{ cmd: 'connack', sessionPresent: false, ...code }])
    const hasty = await stage.open()
    hasty.send(hasty.connectPacket({}), { cmd: 'pingreq' })
    hasty.send(hasty.publishPacket(stage.topic(), 'hasty', { qos: 0 }), { cmd: 'disconnect' })
    expect(await hasty.rest()).toMatchObject([{ cmd: 'connack' }, { cmd: 'pingresp' }])
    expect(await watcher.payloads(1)).toEqual(['hasty'])
  },

  takeover: async (stage) => {
    const watcher = await stage.watcher()
    const first = await stage.client({ clientId: stage.name, will: willOf(stage, 'replaced') })
    const second = await stage.client({ clientId: stage.name })
    await first.isDisconnected(0x8e)
    await second.ping()
    expect(await watcher.payloads(1)).toEqual(['replaced'])
  },

  'persistent session': async (stage) => {
    const first = await stage.persistent()
    expect(first.connack?.sessionPresent).toBe(false)
    await first.subscribe(stage.topic())
    await first.leave()
    const sender = await stage.client()
    await sender.publish(stage.topic(), 'one')
    await sender.publish(stage.topic(), 'two', { qos: 2 })
    const second = await stage.persistent()
    expect(second.connack?.raw.subarray(2, 4)).toEqual(bytes(1, 0))
    expect(await second.payloads(2)).toEqual(['one', 'two'])
  },

  'clean start': async (stage) => {
    const first = await stage.persistent()
    await first.subscribe(stage.topic('old'))
    await first.leave()
    const sender = await stage.client()
    await sender.publish(stage.topic('old'), 'queued')
    const clean = await stage.client({ clientId: stage.name })
    expect(clean.connack?.sessionPresent).toBe(false)
    await clean.subscribe(stage.topic())
    await sender.publish(stage.topic('old'), 'unsubscribed')
    await stage.getsNothing(clean)
    await clean.leave()
    expect((await stage.persistent()).connack?.sessionPresent).toBe(false)
  },

  'session expiry': async (stage) => {
    const options = { properties: { sessionExpiryInterval: 60 } }
    const first = await stage.persistent(options)
    await first.subscribe(stage.topic())
    await stage.broker.clock.advance('2m')
    await stage.getsNothing(first)
    await first.leave()
    await settled(stage)
    await stage.broker.clock.advance('20s')
    const second = await stage.persistent(options)
    expect(second.connack?.sessionPresent).toBe(true)
    await second.leave()
    await settled(stage)
    await stage.broker.clock.advance('61s')
    const third = await stage.persistent(options)
    expect(third.connack?.sessionPresent).toBe(false)
    await third
      .send({ cmd: 'disconnect', reasonCode: 0, properties: { sessionExpiryInterval: 0 } })
      .rest()
    const fourth = await stage.persistent({ properties: { sessionExpiryInterval: 0 } })
    expect(fourth.connack?.sessionPresent).toBe(false)
    await fourth.send({ cmd: 'disconnect', reasonCode: 0, ...options }).isDisconnected(0x82)
  },

  will: async (stage) => {
    const watcher = await stage.watcher()
    ;(await stage.client()).socket.destroy()
    ;(await stage.persistent({ will: willOf(stage, 'lost') })).socket.destroy()
    const lost = { topic: stage.topic('will'), payload: Buffer.from('lost'), qos: 1, retain: false }
    expect(await watcher.next('publish')).toMatchObject(lost)
    ;(await stage.persistent()).socket.destroy()
    await settled(stage)
    await stage.getsNothing(watcher)
    await stage.getsNothing(await stage.watcher())
    expect(await watcher.payloads(1)).toEqual(['marker'])
    const faulty = await stage.client({ will: willOf(stage, 'kept', { qos: 2, retain: true }) })
    await faulty.send(bytes(0, 0)).rest()
    expect(await watcher.next('publish')).toMatchObject({ qos: 2, payload: Buffer.from('kept') })
    await settled(stage)
    expect(await (await stage.watcher()).next('publish')).toMatchObject({ retain: true })
  },

  DISCONNECT: async (stage) => {
    const watcher = await stage.watcher()
    const client = await stage.client({ will: willOf(stage, 'unwanted') })
    client.send({ cmd: 'disconnect' }, client.publishPacket(stage.topic(), 'late'))
    expect(await client.rest()).toEqual([])
    await settled(stage)
    await stage.getsNothing(watcher)
    if (stage.version < 5) return
    const leaving = await stage.client({ will: willOf(stage, 'wanted') })
    leaving.send({ cmd: 'disconnect', reasonCode: 4 })
    expect(await watcher.payloads(1)).toEqual(['wanted'])
    const [last, ...more] = await (await stage.persistent()).send(bytes(0, 0, 0xc0, 0)).rest()
    expect(more).toEqual([])
    expect(last).toHaveProperty('properties', { reasonString: 'there is no packet type 0' })
  },

  'will delay': async (stage) => {
    const watcher = await stage.watcher()
    const properties = { willDelayInterval: 60, userProperties: { z: '1', a: '2' } }
    const drop = async (payload: string, sessionExpiryInterval: number) => {
      const will = willOf(stage, payload, { properties })
      const client = await stage.persistent({ will, properties: { sessionExpiryInterval } })
      await client.send({ cmd: 'disconnect', reasonCode: 4 }).rest()
      await settled(stage)
    }
    await drop('came back', 600)
    await stage.broker.clock.advance('30s')
    await drop('stayed away', 600)
    await stage.broker.clock.advance('40s')
    await stage.getsNothing(watcher)
    await stage.broker.clock.advance('21s')
    const { payload, raw } = await watcher.next('publish')
    expect(String(payload)).toBe('stayed away')
    expect(raw.includes(bytes(0x26, 'z', '1', 0x26, 'a', '2'))).toBe(true)
    await drop('session ended', 5)
    await stage.broker.clock.advance('6s')
    expect(await watcher.payloads(1)).toEqual(['session ended'])
  },

  'keep-alive': async (stage) => {
    const watcher = await stage.watcher()
    const silent = await stage.client({ keepalive: 1, will: willOf(stage, 'silent') })
    expect(silent.connack?.properties?.serverKeepAlive).toBeUndefined()
    const properties = { reasonString: 'the client was silent for 1500 ms' }
    const last = stage.version === 5 ? [{ cmd: 'disconnect', reasonCode: 0x8d, properties }] : []
    expect(await silent.rest()).toMatchObject(last)
    expect(await watcher.payloads(1)).toEqual(['silent'])
  },

  ping: async (stage) => {
    const { raw } = await (await stage.client()).send({ cmd: 'pingreq' }).next('pingresp')
    expect(raw).toEqual(bytes(0xd0, 0))
  },

  capabilities: async (stage) => {
    const client = await stage.client({ will: willOf(stage, '', { qos: 2, retain: true }) })
    // No limit on QoS or retained messages, and no Response Information.
    expect(client.connack?.properties).toEqual({
      receiveMaximum: 30_000,
      maximumPacketSize: 4 * 1024 * 1024,
      topicAliasMaximum: 100,
    })
    await client.leave()
  },
}
