import { once } from 'node:events'
import * as fc from 'fast-check'
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
} from 'vitest'
import { WebSocket } from 'ws'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { Memory } from '../../../../src/gateways/mqtt/connection/memory.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'
import { mutated } from './mutations.ts'
import { Stage, WITH_MQTT } from './stage.ts'
import { bytes, frame } from './wire-client.ts'

const RUNS = Number(process.env['OTTLA_TEST_RUNS'] ?? 100)

async function ownStage(properties: Record<string, string | number>): Promise<Stage> {
  const broker = await startBroker({ ...WITH_MQTT, properties })
  onTestFinished(() => broker.close())
  return new Stage(broker, 5)
}

describe('on one broker', () => {
  const log: LogLine[] = []
  let broker: EmbeddedBroker
  let stage: Stage
  beforeAll(async () => {
    broker = await startBroker({ ...WITH_MQTT, logger: recordingLogger(log) })
  })
  afterAll(() => broker.close())
  beforeEach(() => {
    stage = new Stage(broker, 5)
  })
  afterEach(() => stage.close())

  it('serves MQTT 3.1, which has no flag for a present session', async () => {
    const options = { clientId: stage.name, clean: false }
    const first = await stage.client(options, 3)
    await first.subscribe(stage.topic())
    await first.leave()
    await (await stage.client({}, 3)).publish(stage.topic(), 'old', { qos: 2 })
    const second = await stage.client(options, 3)
    expect([second.connack?.raw, await second.payloads(1)]).toEqual([bytes(0x20, 2, 0, 0), ['old']])
  })

  it('serves a bridge of mosquitto: its will, no echo, and RETAIN as published', async () => {
    const state = `$SYS/broker/connection/${stage.name}/state`
    const [bridge, other] = [await stage.open(4), await stage.client()]
    await other.subscribe(state)
    bridge.send(frame(0x10, 'MQTT', 0x84, 0x2c, 0, 60, stage.name, state, '0'))
    expect(await bridge.next('connack')).toMatchObject({ returnCode: 0 })
    await bridge.subscribe(stage.topic())
    await bridge.publish(stage.topic(), 'own')
    await other.publish(stage.topic(), 'kept', { retain: true })
    expect(await bridge.next('publish')).toMatchObject({
      payload: Buffer.from('kept'),
      retain: true,
    })
    bridge.socket.destroy()
    expect(await other.payloads(1)).toEqual(['0'])
  })

  it('handles many filters in pieces, ahead of the next packet', async () => {
    const client = await stage.client()
    const subscriptions = Array.from({ length: 250 }, (_, index) => ({
      topic: stage.topic(String(index)),
      qos: index % 7 === 0 ? (1 as const) : (0 as const),
    }))
    const unsubscriptions = subscriptions.map(({ topic }) => topic).reverse()
    client.send(
      { cmd: 'subscribe', messageId: 1, subscriptions },
      { cmd: 'unsubscribe', messageId: 2, unsubscriptions },
    )
    expect((await client.next('suback')).granted).toEqual(subscriptions.map(({ qos }) => qos))
    expect((await client.next('unsuback')).granted).toEqual(subscriptions.map(() => 0))
    await client.ping()
  })

  it.each(['half-closes', 'sends DISCONNECT'])('answers a client that %s at once', async (how) => {
    const client = await stage.open(4)
    const subscriptions = [{ topic: stage.topic('in'), qos: 1 as const }]
    client.send(
      client.connectPacket({ clientId: stage.name, clean: false }),
      client.publishPacket(stage.topic(), 'first'),
      { cmd: 'subscribe', messageId: 9, subscriptions },
      client.publishPacket(stage.topic(), 'last', { qos: 0 }),
    )
    if (how === 'half-closes') client.socket.end()
    else client.send({ cmd: 'disconnect' })
    expect((await client.rest()).map(({ cmd }) => cmd)).toEqual(['connack', 'puback', 'suback'])
    const records = (await broker.records('mqtt')).filter(({ key }) => `${key}` === stage.topic())
    expect(records.map((record) => record.text())).toEqual(['first', 'last'])
    await stage.getsNothing(await stage.persistent(), stage.topic('in'))
  })

  it('does not publish a will that was withdrawn behind an unanswered packet', async () => {
    const watcher = await stage.watcher()
    const will = { topic: stage.topic(), payload: Buffer.from('unwanted') }
    const client = await stage.client({ clientId: stage.name, will })
    broker.faults.add({ api: 'Produce', topic: 'mqtt', action: { hang: true } })
    onTestFinished(() => broker.faults.clear())
    await client.send(client.publishPacket('a', ''), { cmd: 'disconnect' }).rest()
    const again = stage.client({ clientId: stage.name })
    broker.faults.clear()
    await again
    await stage.getsNothing(watcher)
  })

  it('refuses a payload that claims to be UTF-8', async () => {
    const properties = { payloadFormatIndicator: true }
    const client = await stage.client()
    client.send(client.publishPacket('a', Buffer.from([0xff]), { properties }))
    expect(await client.next('puback')).toMatchObject({
      reasonCode: 0x99,
      properties: { reasonString: 'the payload is marked as UTF-8, but is not' },
    })
  })

  it('keeps clients when a test moves the clock', async () => {
    const client = await stage.client({ keepalive: 600 })
    await broker.clock.advance('1h')
    await client.ping()
  })

  it('stops reading while the log does not keep up, and then answers all in order', {
    tags: 'system',
  }, async () => {
    const [sender, other] = [await stage.client(), await stage.client()]
    const fault = broker.faults.add({ api: 'Produce', topic: 'mqtt', action: { hang: true } })
    onTestFinished(() => broker.faults.clear())
    const packets = Array.from({ length: 1_100 }, () => sender.publishPacket(stage.topic(), 'x'))
    sender.send(...packets, { cmd: 'pingreq' })
    await expect.poll(() => fault.fired, { interval: 2 }).toBeGreaterThan(0)
    for (let count = 0; count < 20; count++) await other.ping()
    broker.faults.clear()
    const answers = []
    while (answers.length <= packets.length) answers.push(await sender.any())
    // The PINGREQ was not read before there was room.
    expect(answers.findIndex((each) => each?.cmd === 'pingresp')).toBeGreaterThan(0)
    expect(answers.flatMap((each) => each?.messageId ?? [])).toEqual(
      packets.map(({ messageId }) => messageId),
    )
  })

  it('takes WebSocket on any path, but not from foreign pages', async () => {
    const outcome = (path: string, origin?: string) => {
      const socket = new WebSocket(
        `ws://127.0.0.1:${stage.port}${path}`,
        'mqtt',
        origin ? { origin } : {},
      )
      return once(socket, 'open').then(() => socket.close(), String)
    }
    for (const path of ['/', '/mqtt', '/ws?a=1', '/a/b'])
      expect(await outcome(path)).toBeUndefined()
    expect(await outcome('/mqtt', 'http://localhost:1')).toContain('403')
  })

  it('survives damaged packets, and others notice nothing', { tags: 'system' }, async () => {
    const bystander = await stage.watcher()
    const property = fc.property(mutated, async ({ version, stream }) => {
      const client = await stage.open(version)
      client.socket.end(stream)
      if (!client.socket.closed) await new Promise((resolve) => client.socket.on('close', resolve))
    })
    await fc.assert(property, { numRuns: Math.ceil(RUNS / 2) })
    await stage.getsNothing(bystander)
    expect(log.filter(({ level }) => level === 'error')).toEqual([])
  })
})

it('refuses clients beyond the limit until one leaves', { tags: 'system' }, async () => {
  const stage = await ownStage({ 'ottla.mqtt.max.connections.per.ip': 1 })
  const first = await stage.client()
  expect(await (await stage.open(5)).connect({})).toBe(0x97)
  expect(await (await stage.open(4)).connect({})).toBe(3)
  await first.leave()
  await expect.poll(async () => (await stage.open()).connect({}), { interval: 2 }).toBe(0)
})

it('closes a connection whose CONNECT is never complete', async () => {
  const stage = await ownStage({ 'ottla.mqtt.connect.timeout.ms': 50 })
  expect(await (await stage.open()).send(bytes(0x10, 20, 0)).rest()).toEqual([])
})

it('tells clients of a limit on the keep-alive, and says goodbye when it stops', async () => {
  const stage = await ownStage({ 'ottla.mqtt.max.keep.alive.seconds': 600 })
  const told = []
  for (const keepalive of [0, 600, 601]) {
    told.push((await stage.client({ keepalive })).connack?.properties?.serverKeepAlive)
  }
  expect(told).toEqual([600, undefined, 600])
  const client = await stage.client()
  await Promise.all([stage.broker.close(), client.isDisconnected(0x8b)])
})

it('lets a small packet pass large ones that stall', () => {
  const limits = { waitingBytes: 10, incompleteBytes: 1_000, patienceMs: 5 }
  const memory = new Memory({ monotonicMs: () => 0 }, limits)
  const passes = (size: number) => memory.holds({ tooSlow: () => {} }, size)
  expect([900, 900, 40, 40].map(passes)).toEqual([true, false, true, false])
})

it('lets the oldest large packet go on, and ends it if it is slow', () => {
  let nowMs = 0
  const limits = { waitingBytes: 10, incompleteBytes: 100, patienceMs: 5 }
  const memory = new Memory({ monotonicMs: () => nowMs }, limits)
  const ended: string[] = []
  const [old, young] = ['old', 'young'].map((name) => ({ tooSlow: () => ended.push(name) }))
  expect([memory.holds(old!, 60), memory.holds(young!, 60), memory.holds(old!, 70)]).toEqual([
    true,
    false,
    true,
  ])
  nowMs = 5
  expect([memory.holds(young!, 60), ended, memory.incompleteBytes]).toEqual([true, ['old'], 60])
  memory.waitingBytes = 10
  nowMs = 100
  expect(memory.holds(young!, 61)).toBe(false)
  // It has only waited for the log.
  memory.waitingBytes = 0
  expect([memory.holds(old!, 60), ended]).toEqual([false, ['old']])
})
