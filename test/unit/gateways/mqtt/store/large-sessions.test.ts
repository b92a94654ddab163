import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import type { EmbeddedBroker } from '../../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../../src/embed/index.ts'
import { Device, type DeviceOptions, numbers } from './device.ts'

const STATE_TOPIC = '_ottla_mqtt'

let broker: EmbeddedBroker
beforeAll(async () => {
  broker = await startBroker({ mqtt: true })
})
beforeEach(() => broker.reset())
afterAll(() => broker.close())

const join = (options?: DeviceOptions) =>
  Device.connect(broker.mqttUrl, { clientId: 'large', keep: 600, ...options })

async function joinWithFilters(options?: DeviceOptions): Promise<Device> {
  const device = await join(options)
  const subscriptions = numbers(300).map((at) => ({ topic: `in/${at}`, qos: 2 as const }))
  device.send({ cmd: 'subscribe', messageId: 60_000, subscriptions })
  await device.next('suback')
  return device
}

async function bytesOf(change: () => Promise<unknown>): Promise<number> {
  const { length } = await broker.records(STATE_TOPIC)
  await change()
  const written = (await broker.records(STATE_TOPIC)).slice(length)
  return written.map(({ key, value }) => `${key}${value}`).join('').length
}

async function storedParts(): Promise<string[]> {
  const last = new Map(
    (await broker.records(STATE_TOPIC)).map(({ key, value }) => [`${key}`, value]),
  )
  return [...last.keys()].filter((key) => key.startsWith('e/') && last.get(key) !== null)
}

it('writes only what changes of a session, and has all of it after a crash', async () => {
  const will = { topic: 'will', payload: Buffer.alloc(20_000, 'w') }
  const first = await joinWithFilters({ will, acks: false })
  for (const at of numbers(200)) first.post(`in/${at}`, at, { qos: 2 })
  const ids = (await first.messages(200)).map(({ messageId }) => messageId)
  const changes = [
    () => first.subscribe('added'),
    () => first.unsubscribe('in/7'),
    () => {
      first.send({ cmd: 'pubrec', messageId: ids[0]! })
      return first.next('pubrel')
    },
    () => {
      first.send({ cmd: 'pubrel', messageId: 1 })
      return first.next('pubcomp')
    },
  ]
  for (const change of changes) expect(await bytesOf(change)).toBeLessThan(8_000)

  await broker.restore(broker.snapshot())
  const second = await join({ acks: false })
  expect((await second.next('pubrel')).messageId).toBe(ids[0])
  expect((await second.messages(199)).map(({ messageId }) => messageId)).toEqual(ids.slice(1))
  second.post('in/0', 'repeated', { qos: 2, messageId: 2 })
  second.post('in/0', 'released', { qos: 2, messageId: 1 })
  for (const topic of ['in/7', 'in/299', 'added']) second.post(topic, topic, { qos: 0 })
  expect(await second.until('added')).toEqual(['released', 'in/299'])
  const wills = (await broker.records('mqtt')).filter(({ key }) => `${key}` === 'will')
  expect(wills.map(({ value }) => value?.length)).toEqual([20_000])
})

it('keeps a shared subscription while the client is away, and nothing once it has ended', async () => {
  const first = await joinWithFilters()
  await first.subscribe('$share/g/jobs')
  await first.end()
  await broker.restore(broker.snapshot())
  await broker.produce('mqtt', [{ key: 'jobs', value: 'waited' }])
  expect(await (await join()).payloads(1)).toEqual(['waited'])
  expect((await storedParts()).length).toBeGreaterThan(300)
  await join({ clean: true })
  expect(await storedParts()).toEqual([])
})

it('stores no part for a node that has lost the session', async () => {
  const device = await joinWithFilters()
  const records = await broker.records(STATE_TOPIC)
  const { key, value } = records.findLast((each) => `${each.key}`.startsWith('s/'))!
  await broker.produce(STATE_TOPIC, [{ key, value }])
  await expect(device.unsubscribe('in/7')).rejects.toThrow('closed')
  expect(await (await join()).unsubscribe('in/7')).toBe(0)
})

it('disconnects a client whose session is too large to store', async () => {
  const device = await join()
  const action = { error: 'MESSAGE_TOO_LARGE' } as const
  broker.faults.add({ api: 'Produce', topic: STATE_TOPIC, action })
  onTestFinished(() => broker.faults.clear())
  await expect(device.subscribe('more')).rejects.toThrow('closed')
  expect((await device.next('disconnect')).reasonCode).toBe(0x97)
})
