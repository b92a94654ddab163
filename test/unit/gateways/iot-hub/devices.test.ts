import { connectAsync } from 'mqtt'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { createPartitions, deleteTopics } from '../../../../src/client/topics.ts'
import { TransactionalProducer } from '../../../../src/client/transactional-producer.ts'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { tool } from '../../cli/tools/tool-run.ts'
import {
  COMMANDS,
  DESIRED,
  METHODS,
  type Registered,
  soon,
  TELEMETRY,
  TestHub,
  tokenFor,
} from './hub.ts'

const V5 = { protocolVersion: 5 } as const
let broker: EmbeddedBroker
let hub: TestHub

beforeAll(async () => {
  const properties = {
    'transaction.state.log.num.partitions': 1,
    'auto.create.topics.enable': false,
  }
  broker = await startBroker({ mqtt: true, properties })
  hub = new TestHub(broker.mqttUrl)
})
afterAll(() => broker.close())

async function telemetryOf({ id }: Registered, count: number) {
  const where = ({ key }: { key: Buffer | null }) => key?.toString() === id
  const records = await broker.waitForRecords(TELEMETRY, { where, count, timeoutMs: 30_000 })
  return records.map(({ value, headers }) => ({
    text: value?.toString(),
    headers: Object.fromEntries(headers.map(({ key, value }) => [key, value?.toString() ?? null])),
  }))
}

async function kafkaClient() {
  const client = await clusterClient(broker.bootstrapServers, { timeoutMs: 30_000 })
  onTestFinished(() => client.close())
  return client
}

describe('the registry', () => {
  it('creates a device once, changes it by its etag, and deletes it', async () => {
    const { id, etag, key } = await hub.create()
    const path = `/devices/${id}`
    expect(await hub.call('PUT', path)).toMatchObject({
      status: 409,
      json: { Message: `ErrorCode:DeviceAlreadyExists;there is already a device ${id}` },
    })
    const disable = (tag: string) =>
      hub.call('PUT', path, { status: 'disabled' }, { 'if-match': tag })
    expect((await disable(`"${etag}"`)).json).toMatchObject({
      status: 'disabled',
      authentication: { symmetricKey: { primaryKey: key } },
    })
    expect((await disable(`"${etag}"`)).status).toBe(412)
    expect((await hub.call('DELETE', path, undefined, { 'if-match': etag })).status).toBe(412)
    expect((await hub.call('DELETE', path)).status).toBe(204)
    expect(await hub.call('GET', path)).toMatchObject({ status: 404, json: { errorCode: 404001 } })
  })

  it('lists devices in pages', async () => {
    for (const id of ['z3', 'z1', 'z2']) await hub.create(id)
    const { json } = await hub.call('GET', '/devices?after=z1&top=1')
    expect(json).toMatchObject([{ deviceId: 'z2', connectionState: 'Disconnected' }])
  })

  it.each([
    ['a%2Fb', {}],
    ['a%23', {}],
    ['x'.repeat(129), {}],
    ['a', '{'],
    ['a', { deviceId: 'b' }],
    ['a', { status: 7 }],
    ['a', { authentication: { type: 'selfSigned' } }],
    ['a', { authentication: { symmetricKey: { primaryKey: 'c2hvcnQ=' } } }],
  ])('refuses the device %s with %j', async (id, body) => {
    expect((await hub.call('PUT', `/devices/${id}`, body)).json).toMatchObject({
      errorCode: 400004,
    })
  })
})

describe('the login', () => {
  it('takes both keys, and TLS with the authority of the hub', async () => {
    const device = await hub.create("it's:$50%")
    const { ca } = (await hub.call('GET', '/hub')).json as { ca: string }
    const password = tokenFor(device.id, device.secondaryKey)
    await hub.connect(device, { protocol: 'mqtts', ca, password })
    await expect(hub.connect(device, { protocol: 'mqtts' })).rejects.toThrow('certificate')
  })

  it('refuses tokens that have expired, are forged or are those of another device', async () => {
    const [device, other] = [await hub.create(), await hub.create()]
    const { id, key } = device
    for (const options of [
      { password: tokenFor(id, key, -5) },
      { password: tokenFor(id, key, -5).replace('se=', 'se=9') },
      { password: tokenFor(id, other.key) },
      { password: tokenFor(other.id, key) },
      { password: `${tokenFor(id, key)}&skn=iothubowner` },
      { password: 'SharedAccessSignature sr=%&sig=%&se=' },
      { username: `localhost/${other.id}/` },
      { clientId: other.id },
    ]) {
      await expect(hub.connect(device, options)).rejects.toMatchObject({ code: 5 })
    }
  })

  it('takes a token in lower case, unless it is that of another device with the key', async () => {
    const device = await hub.create('Pump')
    const password = tokenFor('pump', device.key)
    await hub.connect(device, { password })
    const authentication = { symmetricKey: { primaryKey: device.key } }
    await hub.call('PUT', '/devices/pump', { authentication })
    await expect(hub.connect(device, { password })).rejects.toMatchObject({ code: 5 })
  })

  it('ends when the device is deleted or disabled, or its key is replaced', async () => {
    const symmetricKey = { primaryKey: Buffer.alloc(16).toString('base64') }
    for (const [method, body] of [
      ['DELETE', undefined],
      ['PUT', { status: 'disabled' }],
      ['PUT', { authentication: { symmetricKey } }],
    ] as const) {
      const device = await hub.create()
      const { closed } = await hub.connect(device, V5)
      await hub.call(method, `/devices/${device.id}`, body, { 'if-match': '*' })
      expect(await closed).toBe(0x87)
      await expect(hub.connect(device)).rejects.toMatchObject({ code: 5 })
    }
  })

  it('confines a device to its own topics', async () => {
    const [device, other] = [await hub.create(), await hub.create()]
    const { client } = await hub.connect(device, V5)
    for (const filter of [
      '#',
      `devices/${other.id}/messages/devicebound/#`,
      '$share/g/$iothub/#',
    ]) {
      await expect(client.subscribeAsync(filter)).rejects.toThrow('Not authorized')
    }
    for (const topic of ['news', `devices/${other.id}/messages/events/`, '$iothub/twin/GET/']) {
      const { client, closed } = await hub.connect(device, V5)
      client.publish(topic, 'x')
      expect(await closed).toBe(0x87)
    }
    const will = { topic: 'news', payload: 'x' }
    await expect(hub.connect(device, { will })).rejects.toMatchObject({ code: 5 })
  })

  it('lets no other client pose as a device, or hear what it is told', async () => {
    const registered = await hub.create()
    const { id } = registered
    const device = await hub.connect(registered)
    await device.answerMethods(() => [200, '"real"'])
    const stranger = await connectAsync(`mqtt://${hub.host}`, { clientId: id })
    onTestFinished(() => stranger.endAsync(true))
    const heard: string[] = []
    stranger.on('message', (_, bytes) => heard.push(bytes.toString()))
    await stranger.subscribeAsync([METHODS, `devices/${id}/messages/devicebound/#`, 'end'])
    await stranger.publishAsync(`devices/${id}/messages/events/`, 'forged', { qos: 1 })
    await hub.send(registered, 'secret')
    expect((await hub.invoke(registered, 'who')).json).toEqual({ status: 200, payload: 'real' })
    await device.client.publishAsync(`devices/${id}/messages/events/`, 'real', { qos: 1 })
    expect(await telemetryOf(registered, 1)).toMatchObject([{ text: 'real' }])
    await stranger.publishAsync('end', 'end')
    await soon(() => heard).toEqual(['end'])
  })
})

describe('telemetry', () => {
  it('has a stamp that the user property of another client does not get', async () => {
    const stranger = await connectAsync(`mqtt://${hub.host}`, V5)
    onTestFinished(() => stranger.endAsync(true))
    const userProperties = { 'iothub-connection-device-id': 'boiler' }
    await stranger.publishAsync('boiler', 'x', { qos: 1, properties: { userProperties } })
    const where = ({ key }: { key: Buffer | null }) => key?.toString() === 'boiler'
    const [record] = await broker.waitForRecords('mqtt', { where, timeoutMs: 30_000 })
    expect(record?.headers[0]?.key).toBe('mqtt.user.iothub-connection-device-id')
  })

  it('has its properties as headers, and stamps that no device can forge', async () => {
    const device = await hub.create()
    const username = `localhost/${device.id}/?api-version=1&model-id=dtmi%3Aa%3B1`
    const { client } = await hub.connect(device, { username })
    const bag = '%24.mid=m1&$.ct=text%2Fplain&a%20b=%C3%A4%26&empty=&none&odd=%zz'
    const topic = `devices/${device.id}/messages/events/${bag}&iothub-connection-device-id=other`
    await client.publishAsync(topic, 'hot', { qos: 1, retain: true })
    expect(await telemetryOf(device, 1)).toEqual([
      {
        text: 'hot',
        headers: {
          'message-id': 'm1',
          'content-type': 'text/plain',
          'a b': 'ä&',
          empty: '',
          none: null,
          odd: '%zz',
          'mqtt-retain': 'true',
          'dt-dataschema': 'dtmi:a;1',
          'iothub-connection-device-id': device.id,
          'iothub-connection-auth-generation-id': device.generationId,
          'iothub-connection-auth-method': '{"scope":"device","type":"sas","issuer":"iothub"}',
          'iothub-enqueuedtime': expect.stringMatching(/^\d{4}-.*Z$/),
          'iothub-message-source': 'Telemetry',
        },
      },
    ])
  })

  it('ends the connection at QoS 2 and beyond 256 KiB, and then stores the will', async () => {
    const device = await hub.create()
    const topic = `devices/${device.id}/messages/events/`
    const first = await hub.connect(device, V5)
    await first.client.publishAsync(topic, Buffer.alloc(256 * 1024), { qos: 1 })
    first.client.publish(topic, Buffer.alloc(256 * 1024 + 1))
    expect(await first.closed).toBe(0x95)
    const second = await hub.connect(device, { will: { topic, payload: 'gone' }, ...V5 })
    second.client.publish(topic, 'x', { qos: 2 })
    expect(await second.closed).toBe(0x9b)
    const [, will] = await telemetryOf(device, 2)
    expect(will).toMatchObject({ text: 'gone', headers: { 'iothub-MessageType': 'Will' } })
  })
})

describe('a topic that was deleted', () => {
  it('is there again for the telemetry of the next connection', async () => {
    const device = await hub.create()
    await hub.connect(device)
    await deleteTopics(await kafkaClient(), [TELEMETRY])
    const { client } = await hub.connect(device)
    await client.publishAsync(`devices/${device.id}/messages/events/`, 'again', { qos: 1 })
    expect(await telemetryOf(device, 1)).toMatchObject([{ text: 'again' }])
  })

  it('takes its devices with it', async () => {
    const { closed } = await hub.connect(await hub.create())
    await deleteTopics(await kafkaClient(), ['_ottla_devices'])
    expect((await hub.call('GET', '/devices')).json).toEqual([])
    await closed
    await hub.connect(await hub.create())
  })
})

describe('commands', () => {
  it('wait for the device, and come again until it acknowledges them', async () => {
    const registered = await hub.create()
    await hub.send(registered, 'one', { 'iothub-messageid': 'm/1', 'iothub-app-Level': 'high' })
    await hub.send(registered, 'two')
    const first = await hub.connect(registered)
    first.stopAcknowledging()
    await first.takeCommands()
    const { id } = registered
    const bag = `%24.to=%2Fdevices%2F${id}%2Fmessages%2FdeviceBound&%24.mid=m%2F1&Level=high`
    await soon(() => first.received).toEqual([
      { topic: `devices/${id}/messages/devicebound/${bag}`, text: 'one' },
    ])
    expect(await hub.describe(registered)).toMatchObject({ cloudToDeviceMessageCount: 2 })
    const second = await hub.connect(registered)
    await second.takeCommands()
    await soon(() => second.texts).toEqual(['one', 'two'])
    await soon(() => hub.describe(registered)).toMatchObject({ cloudToDeviceMessageCount: 0 })
    const third = await hub.connect(registered)
    await third.takeCommands()
    await hub.send(registered, 'three')
    await soon(() => third.texts).toEqual(['three'])
  })

  it('come from Kafka producers, in any partition, once they are committed', async () => {
    const registered = await hub.create()
    const device = await hub.connect(registered)
    await device.takeCommands()
    const client = await kafkaClient()
    const producer = new TransactionalProducer(client, { transactionalId: 'commands' })
    await producer.init()
    await producer.begin()
    const record = { topic: COMMANDS, key: Buffer.from(registered.id), value: Buffer.from('no') }
    await (await producer.send(record)).delivery
    await producer.abort()
    const headers = { raw: Buffer.from([0xff]), twice: ['a', 'b'], none: null }
    await broker.produce(COMMANDS, [{ value: 'for nobody' }, { key: registered.id, headers }])
    await soon(() => device.received).toEqual([
      { topic: expect.stringMatching(/&raw=%EF%BF%BD&twice=a&twice=b&none$/), text: '' },
    ])
    await createPartitions(client, [{ name: COMMANDS, partitionCount: 3 }])
    await broker.produce(COMMANDS, [{ key: registered.id, value: 'far', partition: 2 }])
    await hub.describe(registered)
    await soon(() => device.texts).toEqual(['', 'far'])
    await deleteTopics(client, [COMMANDS])
    await hub.send(registered, 'anew')
    await soon(() => device.texts).toEqual(['', 'far', 'anew'])
  })

  it('are limited to 50 that wait, and to 64 KiB', async () => {
    const { id } = await hub.create()
    const send = (body: string) => hub.call('POST', `/devices/${id}/messages/deviceBound`, body)
    expect((await send('x'.repeat(65_537))).status).toBe(413)
    await broker.produce(COMMANDS, Array(49).fill({ key: id, value: 'x' }))
    expect((await send('x'.repeat(65_536))).status).toBe(204)
    expect(await send('x')).toMatchObject({ status: 403, json: { errorCode: 403004 } })
  })

  it('and the twin of a deleted device do not pass to the next of that id', async () => {
    const old = await hub.create()
    await hub.send(old, 'old')
    await hub.call('PATCH', `/twins/${old.id}`, { properties: { desired: { a: 1 } } })
    await hub.call('DELETE', `/devices/${old.id}`)
    const registered = await hub.create(old.id)
    await hub.send(registered, 'new')
    const device = await hub.connect(registered)
    await device.takeCommands()
    await soon(() => device.texts).toEqual(['new'])
    expect((await device.ask('GET')).json).toEqual({
      desired: { $version: 1 },
      reported: { $version: 1 },
    })
  })
})

describe('direct methods', () => {
  it('return the status and the exact JSON of the device', async () => {
    const registered = await hub.create()
    const device = await hub.connect(registered)
    const answers: Record<string, string> = { big: '9007199254740993', none: '', bad: '{' }
    await device.answerMethods((name, payload) => [501, answers[name] ?? payload])
    expect(await hub.invoke(registered, 'echo', { payload: { a: [1] } })).toMatchObject({
      status: 200,
      json: { status: 501, payload: { a: [1] } },
    })
    expect((await hub.invoke(registered, 'big')).text).toContain('9007199254740993')
    expect((await hub.invoke(registered, 'none')).json).toEqual({ status: 501, payload: null })
    expect((await hub.invoke(registered, 'bad')).status).toBe(502)
    expect((await hub.invoke(registered, 'a/b')).status).toBe(400)
    expect((await hub.invoke(registered, 'a', { responseTimeoutInSeconds: 301 })).status).toBe(400)
    expect((await hub.invoke(registered, 'a', { payload: 'x'.repeat(131_072) })).status).toBe(413)
  })

  it('fail for a device that is not online, or wait for it', async () => {
    const registered = await hub.create()
    const waiting = hub.invoke(registered, 'late', { connectTimeoutInSeconds: 60 })
    const notOnline = { status: 404, json: { errorCode: 404103 } }
    expect(await hub.invoke(registered, 'now')).toMatchObject(notOnline)
    const device = await hub.connect(registered)
    expect(await hub.invoke(registered, 'now')).toMatchObject(notOnline)
    await device.answerMethods((name) => [200, `"${name}"`])
    expect((await waiting).json).toEqual({ status: 200, payload: 'late' })
  })

  it('reach a device that has resumed its session, but not one with a clean session', async () => {
    const registered = await hub.create()
    await (await hub.connect(registered, { clean: false })).answerMethods(() => [200, '1'])
    const resumed = await hub.connect(registered, { clean: false })
    resumed.client.on('message', (topic) =>
      resumed.client.publish(`$iothub/methods/res/200/${topic.split('/').at(-1)}`, '2'),
    )
    expect((await hub.invoke(registered, 'which')).json).toMatchObject({ payload: 2 })
    await hub.connect(registered)
    expect((await hub.invoke(registered, 'which')).status).toBe(404)
  })
})

describe('twins', () => {
  it('merge what a back end desires and what the device reports', async () => {
    const registered = await hub.create()
    const path = `/twins/${registered.id}`
    const device = await hub.connect(registered)
    await device.client.subscribeAsync(DESIRED)
    const desire = (desired: object, method = 'PATCH') =>
      hub.call(method, path, { properties: { desired } })
    await desire({ fan: { speed: 1, mode: 'auto' }, list: [1, 2] })
    await hub.call('PATCH', path, { tags: { floor: 2 } })
    await desire({ fan: { mode: null }, list: [3] })
    await soon(() => device.received.at(1)).toEqual({
      topic: '$iothub/twin/PATCH/properties/desired/?$version=3',
      text: '{"fan":{"mode":null},"list":[3],"$version":3}',
    })
    expect((await device.report('{"__proto__":{"a":1},"b":null}')).status).toBe('204&$version=2')
    expect(JSON.stringify((await device.ask('GET')).json)).toBe(
      '{"desired":{"fan":{"speed":1},"list":[3],"$version":3},"reported":{"__proto__":{"a":1},"$version":2}}',
    )
    const fan = { $lastUpdatedVersion: 3, speed: { $lastUpdatedVersion: 2 } }
    expect((await hub.call('GET', path)).json).toMatchObject({
      version: 5,
      connectionState: 'Connected',
      tags: { floor: 2 },
      properties: { desired: { $metadata: { fan } } },
    })
    await desire({ only: true }, 'PUT')
    expect((await device.ask('GET')).json).toEqual(
      expect.objectContaining({ desired: { only: true, $version: 4 } }),
    )
  })

  it('change only from the etag or the version that the writer has seen', async () => {
    const registered = await hub.create()
    const path = `/twins/${registered.id}`
    const { headers, json } = await hub.call('GET', path)
    const device = await hub.connect(registered)
    expect((await device.report({ a: 1 }, '&$version=1')).status).toBe('204&$version=2')
    expect((await device.report({ a: 2 }, '&$version=1')).status).toBe('412')
    const write = () => hub.call('PATCH', path, json, { 'if-match': headers.get('etag') ?? '' })
    const statuses = (await Promise.all([write(), write()])).map(({ status }) => status)
    expect(statuses.sort()).toEqual([200, 412])
  })

  it("keep to IoT Hub's limits", async () => {
    const device = await hub.connect(await hub.create())
    const nested = (depth: number): unknown => (depth === 0 ? 1 : { a: nested(depth - 1) })
    const text = 'x'.repeat(4_095)
    for (const patch of [
      'not JSON',
      [1],
      { 'a.b': 1 },
      { a: { $b: 1 } },
      { 'a b': 1 },
      { ['k'.repeat(1_025)]: 1 },
      { a: `${text}xx` },
      { a: 2 ** 52 },
      nested(12),
    ]) {
      expect(await device.report(patch)).toMatchObject({
        status: '400',
        json: { errorCode: 400004 },
      })
    }
    expect((await device.report(nested(11))).status).toMatch(/^204/)
    const full = Object.fromEntries([...'abcdefgh'].map((key) => [key, text]))
    expect((await device.report(full)).status).toMatch(/^204/)
    expect((await device.report({ i: true })).status).toBe('400')
  })
})

describe('ottla device', () => {
  const ottla = (line: readonly string[], more = {}) =>
    tool(line, { variables: { ...broker.env, MQTT_URL: `mqtt://${hub.host}` }, ...more })
  const run = (...words: string[]) => ottla(['device', ...words])

  it('creates a device, is its back end, and deletes it', async () => {
    const { stdout } = await run('create', 'boiler')
    const [, host, key = ''] =
      /^HostName=(.+);DeviceId=boiler;SharedAccessKey=(.+)\n$/.exec(stdout) ?? []
    expect(host).toBe(hub.host)
    expect((await run('connection-string', 'boiler')).stdout).toBe(stdout)
    const boiler = { id: 'boiler', key, secondaryKey: '', generationId: '', etag: '' }
    const device = await hub.connect(boiler, { protocol: 'mqtts', ca: (await run('ca')).stdout })
    const elsewhere = await run('connection-string', 'boiler', '--host', '[::2]:1')
    expect(elsewhere.stderr).toContain('certificate is not for ::2')
    await run('send', 'boiler', 'ä', '-H', 'Größe=1 2', '--ttl', '5m')
    expect((await run('list')).stdout).toMatch(/^boiler +enabled +connected +\S+ +1$/m)
    await device.takeCommands()
    await soon(() => device.received).toMatchObject([
      { text: 'ä', topic: expect.stringContaining('&Gr%C3%B6%C3%9Fe=1%202&%24.exp=') },
    ])
    await device.answerMethods((name, payload) => [name === 'echo' ? 200 : 404, payload])
    expect(await run('call', 'boiler', 'echo', '[1]')).toMatchObject({
      code: 0,
      stdout: '200 [1]\n',
    })
    await run('call', 'boiler', 'echo', '{ "id": 9007199254740993 }')
    expect(device.texts.at(-1)).toBe('{"id":9007199254740993}')
    expect((await run('set', 'boiler', '{"a": 1e400}')).stderr).toContain('out of range')
    expect(await run('call', 'boiler', 'other')).toMatchObject({ code: 1, stdout: '404 null\n' })
    await ottla(['device', 'set', 'boiler', '-f', '-'], { input: '\uFEFF{"a": "\u009b2J"}\r\n' })
    const shown = await ottla(['device', 'twin', 'boiler'], { isTerminal: true })
    expect(shown.stdout).toMatch(/"a": "\\\w+9b2J"/)
    const suggested = await ottla(['completion', 'suggest', '--', 'zsh', 'device', 'twin', 'bo'])
    expect(suggested.stdout).toContain('boiler')
    expect((await run('delete', 'boiler')).stdout).toBe('deleted boiler\n')
    await device.closed
  })

  it.each([
    [['twin', 'nobody'], 1, 'there is no device nobody'],
    [['create', '..'], 2, 'is not valid'],
    [['set', 'a', '{a: 1}'], 2, 'is not JSON'],
    [['set', 'a', '7'], 2, 'give a JSON object'],
    [['send', 'a'], 2, 'give the text'],
    [['send', 'a', 'x', '--ttl', '3d'], 2, 'up to 2d'],
  ])('refuses %j', async (words, code, message) => {
    expect(await run(...words)).toEqual({
      code,
      stdout: '',
      stderr: expect.stringContaining(message),
    })
  })
})

describe('with the tools for tests', () => {
  it('methods time out, and commands and tokens expire, by the clock of the broker', async () => {
    onTestFinished(() => broker.clock.reset())
    const registered = await hub.create()
    const device = await hub.connect(registered, V5)
    await device.client.subscribeAsync(METHODS)
    await hub.send(registered, 'for an hour')
    const tomorrow = new Date(Date.now() + 86_400_000).toISOString()
    await hub.send(registered, 'for a day', { 'iothub-expiry': tomorrow })
    const unanswered = hub.invoke(registered, 'silent', { responseTimeoutInSeconds: 300 })
    await soon(() => device.texts).toEqual(['null'])
    await broker.clock.advance('2h')
    expect(await unanswered).toMatchObject({ status: 504, json: { errorCode: 504101 } })
    expect(await device.closed).toBe(0xa0)
    const again = await hub.connect(registered)
    await again.takeCommands()
    await soon(() => again.texts).toEqual(['for a day'])
  })

  it('a reset removes the devices, a snapshot brings them back, and the authority stays', async () => {
    await broker.reset()
    const registered = await hub.create()
    await hub.send(registered, 'kept')
    const { ca } = (await hub.call('GET', '/hub')).json as { ca: string }
    const { closed } = await hub.connect(registered)
    const snapshot = broker.snapshot()
    await broker.reset()
    await closed
    expect((await hub.call('GET', '/devices')).json).toEqual([])
    expect((await hub.call('GET', '/hub')).json).toMatchObject({ ca })
    await broker.restore(snapshot)
    expect(await hub.describe(registered)).toMatchObject({ connectionState: 'Disconnected' })
    const device = await hub.connect(registered, { protocol: 'mqtts', ca })
    await device.takeCommands()
    await soon(() => device.texts).toEqual(['kept'])
  })
})
