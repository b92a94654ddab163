import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { deleteRecords } from '../../../../src/client/records-deletion.ts'
import { deleteTopics } from '../../../../src/client/topics.ts'
import { EMULATOR_LOGIN } from '../../../../src/config/event-hubs.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import { encode } from '../../../../src/gateways/event-hubs/amqp/encoder.ts'
import {
  describeValue,
  mapOf,
  symbol,
  uint,
} from '../../../../src/gateways/event-hubs/amqp/values.ts'
import { BATCH_FORMAT } from '../../../../src/gateways/event-hubs/events/to-records.ts'
import { HOST } from '../../../host.ts'
import { freePort } from '../../../start-node.ts'
import { startGateway, type TestGateway } from '../gateway.ts'
import { connected, loggedIn } from './clients.ts'
import { AMQP_HEADER, event, frame, partitionOf, SASL_HEADER } from './wire-client.ts'

let gateway: TestGateway
const warnings: object[] = []
const errors: object[] = []
beforeAll(async () => {
  const logger = {
    ...quietLogger,
    level: 'warn',
    warn: (fields: object) => warnings.push(fields),
    error: (fields: object) => errors.push(fields),
    child: () => logger,
  }
  gateway = await startGateway({ http: false, eventHubs: true, logger })
})
afterAll(async () => {
  await gateway.close()
  expect(errors).toEqual([])
})

const stored = async (hub: string) => (await gateway.broker.records(hub)).map((each) => each.text())
const batchOf = (events: Buffer[]) => Buffer.concat(events.map(event))
const keyed = (key: string, rest = event('x')) => {
  const annotations = mapOf({ 'x-opt-partition-key': key }, symbol)
  return Buffer.concat([encode(describeValue('message-annotations', annotations)), rest])
}
const numbers = (length: number) => Array.from({ length }, (_, at) => String(at))

describe('a sender', () => {
  async function sender(configs = {}) {
    const [hub, client] = [await gateway.topic(1, configs), await loggedIn(gateway.broker)]
    return { hub, client, link: await client.attach(false, hub) }
  }

  it('has its messages stored in order, also behind a long batch and beyond its first credit', async () => {
    const { hub, link } = await sender()
    const all = numbers(18_000)
    link.transfer(batchOf(all.slice(0, 12_000).map(event)), { format: BATCH_FORMAT, settled: true })
    for (const text of all.slice(12_000, -1)) link.transfer(event(text), { settled: true })
    await link.send(event(all.at(-1)!))
    const records = await gateway.broker.records(hub, { limit: 20_000 })
    expect(records.map((each) => each.text())).toEqual(all)
  })

  it('has none of a batch stored if one event is refused or malformed', async () => {
    const { hub, link } = await sender({ 'cleanup.policy': 'compact' })
    const good = keyed('k', event('good'))
    const send = (last: Buffer) => link.send(batchOf([good, last]), BATCH_FORMAT)
    await expect(send(event('no key'))).rejects.toThrow('amqp:not-allowed')
    await expect(send(good.subarray(0, -1))).rejects.toThrow('amqp:decode-error')
    expect(await stored(hub)).toEqual([])
    await send(good)
    expect(await stored(hub)).toEqual(['good', 'good'])
  })

  it('gives each event its own key, or else that of the batch', async () => {
    const { hub, link } = await sender()
    await link.send(keyed('a', batchOf([keyed('a'), keyed('b'), event('x')])), BATCH_FORMAT)
    await link.send(keyed('c', batchOf([event('x'), event('x')])), BATCH_FORMAT)
    const keys = (await gateway.broker.records(hub)).map(({ key }) => key?.toString())
    expect(keys).toEqual(['a', 'b', undefined, 'c', 'c'])
  })

  it('has a full batch that cannot be compressed stored in order, and whole or not at all', async () => {
    const { hub, link } = await sender({ 'cleanup.policy': 'compact' })
    const properties = encode(describeValue('properties', ['', Buffer.of(), '', '', '', '']))
    const large = () => Buffer.concat([properties, event(randomBytes(104_774))])
    const events = Array.from({ length: 9 }, () => keyed('k', large()))
    await expect(link.send(batchOf([...events, large()]), BATCH_FORMAT)).rejects.toThrow('key')
    link.transfer(batchOf([...events, events[0]]), { format: BATCH_FORMAT, settled: true })
    await link.send(keyed('k'))
    const records = await gateway.broker.waitForRecords(hub, { count: 11 })
    expect(records.map(({ value }) => value.length)).toEqual([...Array(10).fill(104_774), 1])
    expect(gateway.broker.recorder.requests.map(({ api }) => api)).toContain('EndTxn')
  })

  it('is accepted only when the log has answered, and stored once if that answer is lost', async () => {
    const { hub, link } = await sender()
    const lost = gateway.broker.faults.add({ api: 'Produce', times: 1, action: { drop: 'after' } })
    await link.send(event('once'))
    const action = { error: 'POLICY_VIOLATION' } as const
    gateway.broker.faults.add({ api: 'Produce', times: 1, action })
    await expect(link.send(event('never'))).rejects.toThrow('amqp:not-allowed')
    expect([lost.fired, await stored(hub)]).toEqual([1, ['once']])
  })

  it('may abort a message, and hears of the loss of one that it has settled itself', async () => {
    const { hub, link } = await sender({ 'max.message.bytes': 1_000 })
    link.transfer(event('aborted'), { aborts: true })
    await link.send(event('kept'))
    link.transfer(event('x'.repeat(1_000)), { settled: true })
    await expect(link.ended()).rejects.toThrow(/message-size-exceeded .* 1000 bytes/)
    expect(await stored(hub)).toEqual(['kept'])
  })

  it('is told what is not served, and keeps its connection', async () => {
    const { hub, client, link } = await sender()
    for (const attempt of [
      () => client.attach(false, hub, { desires: 'com.microsoft:idempotent-producer' }),
      () => client.attach(false, hub, { terminus: describeValue('coordinator', []) }),
      () => client.attach(false, hub, { terminus: describeValue('target', []) }),
      () => client.request('$management', { operation: 'DELETE', name: hub }),
      () => link.send(event('x'), 7),
    ]) {
      await expect(attempt()).rejects.toThrow(/amqp:not-allowed .* is not served/)
    }
    await gateway.broker.createTopics(['_ottla_state'])
    await expect(client.attach(false, '_ottla_state')).rejects.toThrow('amqp:not-found')
  })
})

describe('a receiver', () => {
  async function receiver(values: string[], options = {}) {
    const [hub, client] = [await gateway.topic(), await loggedIn(gateway.broker)]
    await gateway.broker.produce(hub, values)
    const link = await client.attach(true, partitionOf(hub), options)
    const unread = () => client.frames.filter(({ name }) => name === 'transfer').length
    return { hub, client, link, unread }
  }

  it('gets as many events as it gives credit, and the rest of its credit back on request', async () => {
    const { link, unread } = await receiver(numbers(5))
    expect([await link.flow(2).text(), await link.text()]).toEqual(['0', '1'])
    await link.flow(2, { echo: true }).next('flow')
    expect(unread()).toBe(0)
    const { fields } = await link.flow(10, { drain: true }).next('flow')
    expect([unread(), ...fields.slice(5, 7)]).toEqual([3, uint(10), uint(0)])
  })

  it('gets no more frames than the window of its session', async () => {
    const large = 'x'.repeat(200_000)
    const { link, unread } = await receiver([large, 'next'], { window: 2 })
    link.flow(10)
    await expect.poll(unread).toBe(2)
    await link.flow(10, { echo: true }).next('flow')
    expect(unread()).toBe(2)
    expect([await link.flow(10, { window: 5 }).text(), await link.text()]).toEqual([large, 'next'])
  })

  it('holds up no other while it does not read, and misses nothing', async () => {
    const { hub, client, link } = await receiver(['first'])
    const values = numbers(30).map((text) => text.padEnd(900_000))
    for (const value of values) await gateway.broker.produce(hub, [value])
    client.socket.pause()
    link.flow(100)
    const other = await (await loggedIn(gateway.broker)).attach(true, partitionOf(hub))
    for (const each of [other.flow(100), link]) {
      for (const value of ['first', ...values]) expect((await each.text()) === value).toBe(true)
      client.socket.resume()
    }
  })

  it('takes no memory from senders while it waits for credit, and goes on without its page', async () => {
    const { hub, client, link } = await receiver(['a', 'b', 'x'.repeat(400_000)])
    let last = link
    for (let count = 0; count < 200; count++) {
      last = await client.attach(true, partitionOf(hub))
      await last.flow(1).text()
    }
    await (await client.attach(false, hub)).send(event('x'.repeat(1_000_000)))
    expect(await last.flow(2).text()).toBe('b')
  })

  it('starts at the end as it was at the attach, or at a time that is still to come', async () => {
    const filter = "amqp.annotation.x-opt-offset > '@latest'"
    const { hub, client, link } = await receiver(['old'], { filter })
    const time = Date.now() + 600_000
    const future = { filter: `amqp.annotation.x-opt-enqueued-time >= '${time}'` }
    const later = (await client.attach(true, partitionOf(hub), future)).flow(2)
    await gateway.broker.produce(hub, ['new', { value: 'due', timestamp: time }, 'late'])
    expect(await link.flow(1).text()).toBe('new')
    expect([await later.text(), await later.text()]).toEqual(['due', 'late'])
    const other = client.attach(true, partitionOf(hub), { filter: "colour = 'red'" })
    await expect(other).rejects.toThrow('com.microsoft:argument-error')
  })

  it('goes on behind removed records, which the log reports, and ends with its hub', async () => {
    const { hub: topic, link } = await receiver(numbers(5))
    await deleteRecords(gateway.client, [{ topic, partition: 0, offset: 3 }])
    expect(await link.flow(10).text()).toBe('3')
    const told = expect.objectContaining({ topic, group: '$Default', offset: 0, count: 3 })
    await expect.poll(() => warnings).toContainEqual(told)
    await deleteTopics(gateway.client, [topic])
    await expect(link.ended()).rejects.toThrow('amqp:not-found')
  })
})

describe('a connection', () => {
  it('may arrive a byte at a time, and gets the heartbeats that it asks for', async () => {
    const client = connected(gateway.broker)
    for (const byte of [...AMQP_HEADER, ...frame(0, 'open', ['a', null, null, null, uint(200)])]) {
      await new Promise((resolve) =>
        client.socket.write(Buffer.of(byte), () => setImmediate(resolve)),
      )
    }
    await client.next(0, 'open')
    await expect.poll(() => client.frames.filter(({ name }) => !name).length).toBeGreaterThan(1)
  })

  it.each([
    ['framing-error', Buffer.of(0, 1, 0, 1, 2, 0, 0, 0)],
    ['decode-error', Buffer.of(0, 0, 0, 9, 2, 0, 0, 0, 0xd0)],
    ['illegal-state', frame(9, 'flow', [])],
  ])('is closed with a %s', async (condition, bytes) => {
    const client = await loggedIn(gateway.broker)
    client.socket.write(bytes)
    await expect(client.next(0, 'end')).rejects.toThrow(condition)
    await expect.poll(() => client.socket.destroyed).toBe(true)
  })

  it('is told our version if it speaks that of RabbitMQ', async () => {
    const { socket } = connected(gateway.broker)
    socket.write('AMQP\x00\x00\x09\x01')
    expect(await once(socket, 'data')).toEqual([SASL_HEADER])
  })

  it('has few links before its login', async () => {
    const client = await connected(gateway.broker).open()
    for (let count = 0; count < 64; count++) await client.attach(false, '$cbs')
    await expect(client.attach(false, '$cbs')).rejects.toThrow('amqp:resource-limit-exceeded')
  })

  it('counts against the limit of the listener on both ports, and is told of a stop', async () => {
    const port = await freePort()
    const properties = { 'ottla.eventhubs.amqp.port': port, 'max.connections.per.ip': 1 }
    const broker = await startBroker({ host: HOST, eventHubs: true, topics: ['hub'], properties })
    onTestFinished(() => broker.close())
    await broker.restore(broker.snapshot())
    const first = await loggedIn({ eventHubsUrl: `sb://${HOST}:${port}` })
    await expect(loggedIn(broker)).rejects.toThrow('closed')
    first.socket.destroy()
    let client = first
    const again = async () => {
      client = await connected(broker).open(EMULATOR_LOGIN)
    }
    await expect.poll(again).toBeUndefined()
    const link = await client.attach(false, 'hub')
    await link.send(event('x'))
    await broker.close()
    await expect(link.ended()).rejects.toThrow('amqp:connection:forced')
  })
})
