import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { deleteTopics } from '../../../../../src/client/topics.ts'
import { TransactionalProducer } from '../../../../../src/client/transactional-producer.ts'
import type { EmbeddedBroker } from '../../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../../src/embed/index.ts'
import { quietLogger } from '../../../../../src/env/quiet-logger.ts'
import {
  EXPECTED_OFFSET_HEADER,
  isConditional,
} from '../../../../../src/records/expected-offset.ts'
import { clusterClient } from '../../../../cluster-client.ts'
import { soon } from '../../iot-hub/hub.ts'
import { Device, type DeviceOptions, numbers } from './device.ts'

const STATE_TOPIC = '_ottla_mqtt'
const RETAIN = { retain: true }

const warnings: object[] = []
let broker: EmbeddedBroker
beforeAll(async () => {
  const properties = {
    'ottla.mqtt.routes': 'wide/#=wide',
    'ottla.mqtt.retained.max.bytes': 100_000,
  }
  const logger = {
    ...quietLogger,
    level: 'warn',
    warn: (fields: object) => void warnings.push(fields),
    child: () => logger,
  }
  broker = await startBroker({ mqtt: true, properties, logger })
})
beforeEach(() => broker.reset())
afterAll(() => broker.close())

const join = (options?: DeviceOptions) => Device.connect(broker.mqttUrl, options)
const crash = () => broker.restore(broker.snapshot())
const produce = (key: string, value: string | null, more = {}, topic = 'mqtt') =>
  broker.produce(topic, [{ key, value, headers: { 'mqtt.retain': 'true' }, ...more }])
const recordsOf = async (topic: string, name: string) =>
  (await broker.records(topic)).filter(({ key }) => `${key}` === name)
const valuesOf = async (topic: string, name: string) =>
  (await recordsOf(topic, name)).map(({ value }) => `${value}`)

async function kafka() {
  const client = await clusterClient(broker.bootstrapServers, { timeoutMs: 30_000 })
  onTestFinished(() => client.close())
  return client
}

/** What a new subscriber gets, in the order of the topics. */
async function retained(): Promise<string[]> {
  const device = await join()
  await device.subscribe('#')
  await device.publish('end', 'end')
  return device.until('end')
}

describe("a producer's record with mqtt.retain", () => {
  it('is retained before any client has come, and cleared by an empty one', {
    tags: 'system',
  }, async () => {
    for (const name of ['a', 'b', 'c']) await produce(name, name)
    await crash()
    await soon(() => valuesOf(STATE_TOPIC, 'r/c')).toEqual(['c'])
    await produce('a', '')
    await produce('b', null)
    await produce('d', 'd', { headers: { 'mqtt.retain': 'true', 'mqtt.client.id': 'mirrored' } })
    await produce('e', 'e', { headers: { 'mqtt.retain': 'false' } })
    await crash()
    expect(await retained()).toEqual(['c', 'd'])
    const device = await join()
    await device.subscribe('c')
    const { retain, properties } = await device.next('publish')
    expect([retain, properties?.userProperties]).toEqual([true, undefined])
  })

  it('takes its place among the messages of clients, whatever its timestamp', async () => {
    await broker.createTopics([{ name: 'wide', partitions: 2 }])
    const device = await join()
    for (const name of ['a', 'b']) await produce(name, 'replaced')
    await device.publish('a', 'client', RETAIN)
    await device.publish('b', '', RETAIN)
    await device.publish('c', 'replaced', RETAIN)
    await produce('c', 'producer', { timestamp: 1 })
    await produce('wide/a', 'replaced', { partition: 1, timestamp: 2 }, 'wide')
    await produce('wide/a', 'newer', { partition: 0, timestamp: 3 }, 'wide')
    expect(await retained()).toEqual(['client', 'producer', 'newer'])
    await produce('wide/a', 'later', { partition: 1, timestamp: 1 }, 'wide')
    expect(await retained()).toEqual(['client', 'producer', 'later'])
  })

  it('replaces one of a topic that was deleted', async () => {
    for (const value of numbers(5)) await produce('a', value)
    expect(await retained()).toEqual(['4'])
    await deleteTopics(await kafka(), ['mqtt'])
    expect(await retained()).toEqual(['4'])
    await produce('a', 'again')
    expect(await retained()).toEqual(['again'])
  })

  it.each([
    ['newer', ['newer']],
    [null, []],
  ])('with the value %s stays if an older copy comes after it', async (value, wanted) => {
    await (value === null ? produce('a', 'older') : (await join()).publish('a', 'older', RETAIN))
    await retained()
    const copies = await recordsOf(STATE_TOPIC, 'r/a')
    // That of the search, or that of the client's gateway.
    const copy = copies.find((each) => isConditional(each) === (value === null))!
    const headers = Object.fromEntries(copy.headers.map((each) => [each.key, each.value]))
    delete headers[EXPECTED_OFFSET_HEADER]
    await produce('a', value)
    await retained()
    await broker.produce(STATE_TOPIC, [
      { key: 'r/a', value: 'older', headers, timestamp: copy.timestamp },
    ])
    expect(await retained()).toEqual(wanted)
    await soon(async () => (await valuesOf(STATE_TOPIC, 'r/a')).at(-1)).toBe(`${value}`)
  })

  it('is not retained if it is aborted, in the topic of another route, or beyond the limit', async () => {
    await retained()
    const producer = new TransactionalProducer(await kafka(), {
      transactionalId: 'retains',
      codec: 'gzip',
    })
    await producer.init()
    for (const end of ['abort', 'commit'] as const) {
      const [key, headers] = [
        Buffer.from(end),
        numbers(9).map(() => ({ key: 'mqtt.retain', value: Buffer.from('true') })),
      ]
      await producer.begin()
      await (await producer.send({ topic: 'mqtt', key, value: key, headers })).delivery
      await producer[end]()
    }
    await produce('wide/a', 'misplaced')
    await produce('large', 'x'.repeat(100_000))
    await produce('small', 'small')
    await soon(retained).toEqual(['commit', 'small'])
    await expect
      .poll(() => warnings)
      .toContainEqual(expect.objectContaining({ name: 'large', count: 1 }))
  })
})

describe('a will from before a crash', () => {
  const leave = (topic: string, willDelayInterval: number, retain = true) => {
    const will = { topic, payload: Buffer.from('off'), retain, properties: { willDelayInterval } }
    return join({ keep: 600, will })
  }
  const allAreDone = () =>
    soon(async () => {
      const last = new Map(
        (await broker.records(STATE_TOPIC)).map(({ key, value }) => [`${key}`, value]),
      )
      return [...last.values()].join()
    }).not.toContain('"will"')

  it.each([true, false])(
    'comes before the first message after it, with RETAIN %s',
    async (retain) => {
      await Promise.all(numbers(3).map(() => leave('a', 0, retain)))
      await crash()
      await (await join()).publish('a', 'on', { retain })
      expect(await valuesOf('mqtt', 'a')).toEqual(['off', 'off', 'off', 'on'])
    },
  )

  it('replaces what was retained before the crash, and nothing later', {
    tags: 'system',
  }, async () => {
    for (const topic of ['before', 'cleared', 'client', 'producer']) await leave(topic, 300)
    await (await join()).publish('before', 'on', RETAIN)
    await crash()
    const device = await join()
    await device.publish('client', 'client', RETAIN)
    await device.publish('cleared', '', RETAIN)
    await crash()
    await join()
    await produce('producer', 'producer')
    await broker.clock.advance('301s')
    await allAreDone()
    expect(await retained()).toEqual(['off', 'client', 'producer'])
    expect(await valuesOf('mqtt', 'client')).toEqual(['client'])
  })

  it('is neither retained nor sent if it is overtaken on its way to the log', async () => {
    await leave('a', 300)
    await crash()
    const reader = await join()
    await reader.subscribe('a')
    const held = broker.faults.add({ api: 'Produce', topic: 'mqtt', action: { hang: true } })
    await broker.clock.advance('301s')
    await soon(() => held.fired).toBeGreaterThan(0)
    await produce('a', 'on')
    broker.faults.clear()
    await allAreDone()
    expect(await valuesOf('mqtt', 'a')).toEqual(['on', 'off'])
    expect(await retained()).toEqual(['on'])
    await reader.publish('a', 'end')
    expect(await reader.until('end')).toEqual(['on'])
  })
})
