import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { deleteRecords } from '../../../../../src/client/records-deletion.ts'
import { createPartitions, deleteTopics } from '../../../../../src/client/topics.ts'
import { TransactionalProducer } from '../../../../../src/client/transactional-producer.ts'
import type { EmbeddedBroker } from '../../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../../src/embed/index.ts'
import { clusterClient } from '../../../../cluster-client.ts'
import { Device, type DeviceOptions, numbers } from './device.ts'

let broker: EmbeddedBroker
let sender: Device
const join = (options?: DeviceOptions) => Device.connect(broker.mqttUrl, options)

beforeAll(async () => {
  const properties = {
    'ottla.mqtt.routes': 'sensors/+/heat=heat,wide/#=wide,moving/#=moving',
    'ottla.mqtt.retained.max.bytes': 1_000_000,
    'ottla.mqtt.subscriptions.max.bytes': 4_000_000,
  }
  // The state topic as a consumer would create it.
  const topics = ['wide', '_ottla_mqtt'].map((name) => ({ name, partitions: 5 }))
  broker = await startBroker({ mqtt: true, properties, topics })
  sender = await join()
})

afterAll(() => broker.close())

async function kafka(of = broker) {
  const client = await clusterClient(of.bootstrapServers, { timeoutMs: 30_000 })
  onTestFinished(() => client.close())
  return client
}

async function valuesOf(topic: string): Promise<string[]> {
  const records = (await broker.records('mqtt')).filter(({ key }) => `${key}` === topic)
  return records.map(({ value }) => `${value}`)
}

async function publishAll(topicOf: (text: string) => string, payloads: string[], pad = '') {
  for (const payload of payloads) sender.post(topicOf(payload), payload + pad)
  for (const _ of payloads) await sender.next('puback')
}

describe('the log', () => {
  it('has a message as a record of its route, and gives it back unchanged', async () => {
    const reader = await join()
    await reader.subscribe('sensors/#', 2)
    const properties = {
      payloadFormatIndicator: true,
      contentType: 'text/plain',
      responseTopic: 'answers',
      correlationData: Buffer.from([0xff, 0]),
      userProperties: { unit: ['C', 'K'], 'mqtt.qos': '0' },
    }
    await sender.publish('sensors/7/heat', '21.5', { qos: 2, properties })
    const [record] = await broker.records('heat')
    expect(`${record?.key} ${record?.value}`).toBe('sensors/7/heat 21.5')
    expect(record?.headers.map(({ key, value }) => `${key}=${value}`).slice(0, 4)).toEqual([
      'unit=C',
      'unit=K',
      'mqtt.user.mqtt.qos=0',
      'mqtt.qos=2',
    ])
    expect(await reader.next('publish')).toMatchObject({ qos: 2, properties })
  })

  it('brings the committed records of Kafka producers, whatever their keys', async () => {
    const reader = await join()
    await reader.subscribe('#', 2)
    const producer = new TransactionalProducer(await kafka(), { transactionalId: 'commands' })
    await producer.init()
    const send = (key: Buffer | null, value: string | null) =>
      producer.send({
        topic: 'mqtt',
        key,
        value: value === null ? null : Buffer.from(value),
        headers: [
          { key: 'binary', value: Buffer.from([0xff]) },
          { key: 'none', value: null },
        ],
      })
    await producer.begin()
    await (await send(Buffer.from('lamp'), 'aborted')).delivery
    await producer.abort()
    await producer.begin()
    await send(Buffer.from('lamp'), null)
    for (const key of [null, Buffer.from([0xc3]), Buffer.from('a/+'), Buffer.alloc(70_000, 'k')]) {
      await send(key, 'odd')
    }
    await producer.commit()
    const messages = await reader.messages(5)
    expect(messages.map(({ topic, payload }) => `${topic} ${payload}`)).toEqual([
      'lamp ',
      ...new Array(4).fill('mqtt odd'),
    ])
    expect(messages[0]?.qos).toBe(1)
    expect({ ...messages[0]?.properties?.userProperties }).toEqual({ none: '' })
    await reader.end()
  })

  it('is followed into new partitions, and into a topic that is made again', async () => {
    const [reader, client] = [await join(), await kafka()]
    await reader.subscribe('moving/#')
    await createPartitions(client, [{ name: 'moving', partitionCount: 2 }])
    await broker.produce('moving', [{ key: 'moving/a', value: 'added', partition: 1 }])
    // A subscription reads the metadata, which otherwise takes a second.
    await reader.subscribe('moving/#')
    expect(await reader.payloads(1)).toEqual(['added'])
    await deleteTopics(client, ['moving'])
    await reader.subscribe('moving/#')
    await sender.publish('moving/a', 'again')
    expect(await reader.payloads(1)).toEqual(['again'])
  })
})

describe('a subscription', () => {
  it('gets what follows it on the connection, and nothing from before', async () => {
    const device = await join()
    device.post('order', 'before')
    const subscribed = device.subscribe('order')
    device.post('order', 'after')
    await subscribed
    expect(await device.payloads(1)).toEqual(['after'])
  })

  it('brings one copy with the highest QoS and all identifiers where filters overlap', async () => {
    const device = await join()
    await device.subscribe('over/+', 0, { id: 1 })
    await device.subscribe('over/#', 2, { id: 2 })
    await device.subscribe('over/lap', 2, { id: 3, nl: true })
    await device.publish('over/lap', 'own')
    await sender.publish('over', 'parent')
    const [own, parent] = await device.messages(2)
    expect([own?.qos, [own?.properties?.subscriptionIdentifier].flat().sort()]).toEqual([1, [1, 2]])
    expect(parent?.properties?.subscriptionIdentifier).toBe(2)
  })

  it('is refused beyond the memory of one client', async () => {
    const device = await join()
    const reasons = []
    for (const at of numbers(20))
      reasons.push(await device.subscribe(at + '/'.repeat(200) + 'x'.repeat(60_000)))
    expect([reasons[0], reasons.at(-1)]).toEqual([1, 0x97])
  })

  it('of a client that does not read delays nobody, and misses nothing', async () => {
    const [slow, quick] = [await join({ receiveMaximum: 7 }), await join()]
    await Promise.all([slow.subscribe('wide/#'), quick.subscribe('wide/#', 0)])
    slow.socket.pause()
    await publishAll((text) => `wide/${Number(text) % 10}`, numbers(1_500), ' '.repeat(500))
    for (const device of [quick, slow]) {
      device.socket.resume()
      const got = (await device.payloads(1_500)).map(Number)
      const byTopic = got.toSorted((left, right) => (left % 10) - (right % 10))
      const all = numbers(1_500).map(Number)
      expect(byTopic).toEqual(all.sort((left, right) => (left % 10) - (right % 10)))
    }
  })
})

describe('retained messages', () => {
  it('come as the options say, until an empty one deletes them', async () => {
    await sender.publish('kept/a', 'old', { retain: true })
    await sender.publish('kept/a', 'new', { retain: true })
    await sender.publish('kept/b', 'gone', { retain: true })
    await sender.publish('kept/b', '', { retain: true })
    const device = await join()
    await device.subscribe('kept/#', 1, { rh: 2 })
    await device.subscribe('kept/#', 1, { rh: 1 })
    await device.subscribe('kept/#', 1, { rh: 0, rap: true })
    await sender.publish('kept/c', 'live', { retain: true })
    const messages = await device.messages(2)
    expect(messages.map(({ payload, retain }) => `${payload} ${retain}`)).toEqual([
      'new true',
      'live true',
    ])
  })

  it('end with the newest for a subscription that begins while they change', async () => {
    const devices = await Promise.all(numbers(10).map(() => join()))
    const results = devices.map(async (device, at) => {
      await Promise.all(numbers(at).map(() => device.ping()))
      await device.subscribe('racing')
      return (await device.until('29')).map(Number)
    })
    for (const payload of numbers(30)) await sender.publish('racing', payload, { retain: true })
    for (const got of await Promise.all(results)) {
      expect(got.map(String)).toEqual(numbers(got.length, 29 - got.length))
    }
  })

  it('pass a small window, and are refused beyond their memory until some expire', async () => {
    const large = { retain: true, properties: { messageExpiryInterval: 60 } }
    for (const at of numbers(3)) await sender.publish(`big/${at}`, at.repeat(300_000), large)
    const device = await join({ receiveMaximum: 1 })
    await device.subscribe('big/+')
    expect((await device.payloads(3)).map((text) => text[0]).sort()).toEqual(numbers(3))
    expect(await sender.publish('big/3', '3'.repeat(300_000), large)).toBe(0x97)
    await broker.clock.advance('61s')
    expect(await sender.publish('big/3', '3'.repeat(300_000), large)).toBe(0)
  })
})

describe('a persistent session', () => {
  it('gets packets in flight again with their ids, and then what came meanwhile', async () => {
    const first = await join({ clientId: 'away', keep: 60, acks: false })
    await first.subscribe('away', 2)
    for (const qos of [1, 1, 2, 2] as const) await sender.publish('away', `sent ${qos}`, { qos })
    const ids = (await first.messages(4)).map(({ messageId = 0 }) => messageId)
    first.send({ cmd: 'puback', messageId: ids[0] ?? 0 })
    first.send({ cmd: 'pubrec', messageId: ids[2] ?? 0 })
    await first.next('pubrel')
    await first.end()
    await sender.publish('away', 'not kept', { qos: 0 })
    await sender.publish('away', 'expired', { properties: { messageExpiryInterval: 5 } })
    await sender.publish('away', 'waited', { properties: { messageExpiryInterval: 30 } })
    await broker.clock.advance('10s')
    const second = await join({ clientId: 'away', keep: 60, acks: false })
    expect(second.connack?.sessionPresent).toBe(true)
    expect((await second.next('pubrel')).messageId).toBe(ids[2])
    const messages = await second.messages(3)
    expect(messages).toMatchObject([
      { messageId: ids[1], dup: true, qos: 1 },
      { messageId: ids[3], dup: true, qos: 2 },
      { payload: Buffer.from('waited'), dup: false },
    ])
    expect(messages[2]?.properties?.messageExpiryInterval).toBeLessThanOrEqual(20)
  })

  it('stores a message of QoS 2 once until it is released', async () => {
    const once = { qos: 2, messageId: 9 } as const
    for (const payload of ['first', 'repeated']) {
      const device = await join({ clientId: 'twice', keep: 60 })
      device.post('twice', payload, once)
      await device.next('pubrec')
      await device.drop()
    }
    const device = await join({ clientId: 'twice', keep: 60 })
    device.send({ cmd: 'pubrel', messageId: 9 })
    await device.publish('twice', 'second', once)
    expect(await valuesOf('twice')).toEqual(['first', 'second'])
  })

  it('keeps the subscriptions of a client that has not waited for their answers', async () => {
    const options = { clientId: 'hasty', keep: 60 }
    const will = { topic: 'hasty-will', payload: Buffer.from('gone') }
    const first = await join({ will, ...options })
    const topics = ['hasty/a', '$share/g/hasty/b', 'hasty/c']
    const subscriptions = topics.map((topic) => ({ topic, qos: 1 as const }))
    first.socket.cork()
    first.send({ cmd: 'subscribe', messageId: 1, subscriptions })
    first.send({ cmd: 'unsubscribe', messageId: 2, unsubscriptions: ['hasty/c'] })
    first.socket.end()
    await expect.poll(() => valuesOf('hasty-will'), { interval: 5 }).toEqual(['gone'])
    for (const name of ['c', 'b', 'a']) await sender.publish(`hasty/${name}`, name)
    expect((await (await join(options)).payloads(2)).sort()).toEqual(['a', 'b'])
  })

  it('releases a packet id that only the client remembers', async () => {
    const device = await join({ clientId: 'remembers', keep: 60, acks: false })
    device.send({ cmd: 'pubrec', messageId: 77 })
    expect((await device.next('pubrel')).messageId).toBe(77)
  })

  it('goes on with retained messages where it was interrupted', async () => {
    const kept = { qos: 2, retain: true } as const
    for (const name of ['c', 'a', 'd', 'b']) await sender.publish(`owed/${name}`, name, kept)
    const options = { clientId: 'owed', keep: 60, receiveMaximum: 1 }
    const first = await join({ acks: false, ...options })
    await first.subscribe('owed/+', 2)
    expect(await first.payloads(1)).toEqual(['a'])
    await first.drop()
    await sender.publish('owed/c', 'new c', kept)
    const second = await join(options)
    await sender.publish('owed/mark', 'mark')
    expect(await second.until('mark')).toEqual(['a', 'b', 'd', 'new c'])
  })

  it('finds its few messages in a log that others have read', async () => {
    const sparse = (id: string) => join({ clientId: `sparse-${id}`, keep: 60 })
    for (const id of numbers(4)) {
      const device = await sparse(id)
      await device.subscribe(`sparse/${id}/#`)
      await device.end()
    }
    const keyOf = (at: number) => (at % 511 === 0 ? `sparse/${(at / 511) % 4}` : 'sparse/other')
    await broker.produce(
      'mqtt',
      numbers(4_000).map((value, at) => ({ key: keyOf(at), value })),
    )
    for (const id of [0, 1, 2, 3]) {
      expect(await (await sparse(`${id}`)).payloads(2)).toEqual([
        `${511 * id}`,
        `${511 * (id + 4)}`,
      ])
    }
  })

  it('goes on at the start of the log if retention has passed it', async () => {
    // Here no page is kept for others.
    const own = await startBroker({ mqtt: true })
    onTestFinished(() => own.close())
    const late = () => Device.connect(own.mqttUrl, { clientId: 'late', keep: 60 })
    const first = await late()
    await first.subscribe('#')
    await first.end()
    await own.produce('mqtt', numbers(5))
    await deleteRecords(await kafka(own), [{ topic: 'mqtt', partition: 0, offset: 3 }])
    expect(await (await late()).payloads(2)).toEqual(['3', '4'])
  })

  it('ends after its expiry, or with a clean start', async () => {
    const isPresent = async (options: DeviceOptions = {}) => {
      const device = await join({ clientId: 'brief', keep: 100, ...options })
      await device.end()
      return device.connack?.sessionPresent
    }
    expect([await isPresent(), await isPresent(), await isPresent({ clean: true })]).toEqual([
      false,
      true,
      false,
    ])
    await broker.clock.advance('50s')
    expect(await isPresent()).toBe(true)
    await sender.ping()
    await broker.clock.advance('101s')
    expect(await isPresent()).toBe(false)
  })
})

describe('a will', () => {
  const will = (topic: string, willDelayInterval = 0) => ({
    topic,
    payload: Buffer.from(topic),
    qos: 1 as const,
    properties: { willDelayInterval },
  })

  it('is sent at a takeover, after its delay, and not after a return or a DISCONNECT', async () => {
    const reader = await join()
    await reader.subscribe('wills/#')
    await (await join({ will: will('wills/polite') })).end()
    await (await join({ clientId: 'back', keep: 99, will: will('wills/back', 30) })).drop()
    await join({ clientId: 'back', keep: 99 })
    await (await join({ keep: 99, will: will('wills/delayed', 30) })).drop()
    const replaced = await join({ clientId: 'twin', will: will('wills/replaced') })
    await join({ clientId: 'twin' })
    expect((await replaced.next('disconnect')).reasonCode).toBe(0x8e)
    await sender.publish('wills/mark', 'mark')
    expect(await reader.until('mark')).toEqual(['wills/replaced'])
    await broker.clock.advance('31s')
    expect(await reader.payloads(1)).toEqual(['wills/delayed'])
  })
})

describe('a client id', () => {
  it('passes through connections that come at once, with one will for each', async () => {
    const reader = await join()
    await reader.subscribe('rush')
    const rush = (text: string) =>
      join({
        clientId: 'rush',
        keep: 9,
        will: { topic: 'rush', payload: Buffer.from(text), qos: 1 },
      })
    await rush('first')
    await Promise.all(numbers(5).map(rush))
    await join({ clientId: 'rush' })
    await sender.publish('rush', 'mark')
    expect((await reader.until('mark')).sort()).toEqual([...numbers(5), 'first'])
  })
})

describe('a shared subscription', () => {
  it('gives each message to one member in turn, and what one leaves to the others', async () => {
    const [stays, leaves] = [await join(), await join({ acks: false })]
    for (const member of [stays, leaves]) await member.subscribe('$share/workers/jobs')
    await publishAll(() => 'jobs', numbers(20))
    const [own, left] = [await stays.payloads(10), await leaves.payloads(10)]
    expect([...own, ...left].sort()).toEqual(numbers(20).sort())
    await leaves.drop()
    expect(await stays.payloads(10)).toEqual(left)
    await stays.end()
    await sender.publish('jobs', 'for nobody')
    const late = await join()
    await late.subscribe('$share/workers/jobs')
    await sender.publish('jobs', 'new')
    expect(await late.payloads(1)).toEqual(['new'])
  })

  it('waits for a persistent member, who keeps what it got with QoS 2', async () => {
    const first = await join({ clientId: 'member', keep: 60, acks: false })
    await first.subscribe('$share/night/tasks', 2)
    await sender.publish('tasks', 'begun', { qos: 2 })
    const { messageId } = await first.next('publish')
    await first.end()
    await publishAll(() => 'tasks', numbers(30))
    const other = await join()
    await other.subscribe('$share/night/tasks', 2)
    expect(await other.payloads(30)).toEqual(numbers(30))
    const second = await join({ clientId: 'member', keep: 60 })
    expect(await second.next('publish')).toMatchObject({ messageId, dup: true })
  })
})

describe('the data of a test', () => {
  it('is restored as after a crash, and gone after a reset', async () => {
    const options = { clientId: 'restored', keep: 600 }
    const will = { topic: 'last/words', payload: Buffer.from('bye'), qos: 1 } as const
    const device = await join({ will, ...options })
    await device.subscribe('last/#')
    await sender.publish('restored', 'kept', { retain: true })
    device.post('once', 'in doubt', { qos: 2, messageId: 5 })
    await device.next('pubrec')
    await broker.restore(broker.snapshot())
    await device.closed
    const again = await join(options)
    expect(await again.payloads(1)).toEqual(['bye'])
    await again.publish('once', 'repeated', { qos: 2, messageId: 5, dup: true })
    expect(await valuesOf('once')).toEqual(['in doubt'])
    await again.subscribe('restored')
    expect(await again.payloads(1)).toEqual(['kept'])
    await broker.reset()
    await again.closed
    const fresh = await join(options)
    expect(fresh.connack?.sessionPresent).toBe(false)
    await fresh.subscribe('#')
    await fresh.publish('first', 'first')
    expect(await fresh.payloads(1)).toEqual(['first'])
  })
})

it('a subscription gets what was published before its UNSUBSCRIBE, and nothing after it', async () => {
  const device = await join()
  await device.subscribe('doors/last')
  for (const text of numbers(20)) {
    await device.subscribe('doors/front')
    device.post('doors/front', text)
    const unsubscribed = device.unsubscribe('doors/front')
    device.post('doors/front', 'late')
    await unsubscribed
  }
  device.post('doors/last', 'last')
  expect(await device.until('last')).toEqual(numbers(20))
})
