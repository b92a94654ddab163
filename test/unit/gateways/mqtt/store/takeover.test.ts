import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { EmbeddedBroker } from '../../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../../src/embed/index.ts'
import { isConditional } from '../../../../../src/records/expected-offset.ts'
import { Device } from './device.ts'

const STATE_TOPIC = '_ottla_mqtt'

let broker: EmbeddedBroker
beforeAll(async () => {
  broker = await startBroker({ mqtt: true })
})
afterAll(() => broker.close())

const join = (clientId: string) => Device.connect(broker.mqttUrl, { clientId, keep: 60 })

async function recordsOf(topic: string, keyEnd: string) {
  return (await broker.records(topic)).filter(({ key }) => `${key}`.endsWith(keyEnd))
}

/** Writes the record of a session again, as another node does. */
async function rewriteSession(clientId: string, change: (text: string) => string) {
  const { key, value } = (await recordsOf(STATE_TOPIC, `"${clientId}"]`)).at(-1)!
  await broker.produce(STATE_TOPIC, [{ key, value: change(`${value}`) }])
}

/** Resolves when all that the gateway has begun to store is stored. */
async function flush(clientId: string) {
  const device = await join(clientId)
  await device.publish('flush', '', { qos: 2, retain: true })
  await device.publish('flush', 'flush', { qos: 2, retain: true })
}

describe('a session that another node takes over', () => {
  it('stores none of the messages that wait for its first one of QoS 2', async () => {
    const device = await join('preparing')
    // The holder stays, so that the node learns of it only when it writes, as if it were deaf.
    await rewriteSession('preparing', (text) => text)
    device.socket.cork()
    for (const payload of ['first', 'second']) device.post('waiting', payload, { qos: 2 })
    device.socket.uncork()
    expect((await device.next('disconnect')).reasonCode).toBe(0x8e)
    await flush('after-preparing')
    expect(await recordsOf('mqtt', 'waiting')).toEqual([])
  })

  it('leaves the copy of a message whose response comes late to the search of the log', async () => {
    const device = await join('slow')
    const held = broker.faults.add({ api: 'Produce', topic: 'mqtt', action: { hang: true } })
    device.post('late', 'stale', { retain: true })
    await expect.poll(() => held.fired, { interval: 1 }).toBe(1)
    await rewriteSession('slow', (text) => text.replace(/"run":"[^"]+"/, '"run":"2-other"'))
    expect((await device.next('disconnect')).reasonCode).toBe(0x8e)
    broker.faults.clear()
    await flush('after-slow')
    expect(await recordsOf('mqtt', 'late')).toHaveLength(1)
    const copies = await recordsOf(STATE_TOPIC, 'late')
    expect(copies.filter((copy) => !isConditional(copy))).toEqual([])
    expect(await recordsOf(STATE_TOPIC, '/flush')).not.toEqual([])
  })
})
