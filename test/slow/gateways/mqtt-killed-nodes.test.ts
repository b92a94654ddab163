import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connectAsync, type IClientOptions, type MqttClient } from 'mqtt'
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { randomUuid } from '#protocol'
import { listOffsets, OffsetTime } from '../../../src/client/offsets.ts'
import { Reader } from '../../../src/client/reader.ts'
import { clusterNodes, clusterSettings } from '../../../src/config/cluster-nodes.ts'
import { reservedPorts } from '../../../src/env/free-ports.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { NodeRandom } from '../../../src/env/node/random.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { clusterClient } from '../../cluster-client.ts'
import { signalAll } from '../../process-tree.ts'
import { OttlaProcess } from '../../unit/cli/process.ts'
import { Device } from '../../unit/gateways/mqtt/store/device.ts'

const HOST = '127.0.0.1'
const PARTITIONS = 3
/** How many messages each publisher has on their way. */
const WINDOW = 8
/** OTTLA_TEST_RUNS=n kills more nodes. */
const KILLS = Number(process.env['OTTLA_TEST_RUNS'] ?? 2)

const root = mkdtempSync(join(tmpdir(), 'ottla-mqtt-'))
afterAll(() => rmSync(root, { recursive: true }))

const soon = <Value>(read: () => Value) => expect.poll(read, { timeout: 90_000 })

async function startNodes(count: number, more: readonly string[] = []) {
  const folder = mkdtempSync(join(root, 'test-'))
  const ports = await reservedPorts(new NodeNetwork({ logger: quietLogger }), HOST, 3 * count)
  const mqttPorts = ports.splice(2 * count)
  const plan = { clusterId: randomUuid(new NodeRandom()), nodes: clusterNodes(HOST, ports, []) }
  const start = (id: number) => {
    const settings = [
      ...clusterSettings(plan, plan.nodes[id]!).map(({ key, value }) => `${key}=${value}`),
      ...[`ottla.mqtt.port=${mqttPorts[id]}`, `num.partitions=${PARTITIONS}`, ...more],
    ]
    const options = settings.flatMap((setting) => ['--set', setting])
    return new OttlaProcess(['serve', '--data-dir', join(folder, `${id}`), ...options], folder)
  }
  const nodes = plan.nodes.map(({ id }) => start(id))
  const kill = async (id: number) => {
    nodes[id]!.process.kill('SIGKILL')
    await nodes[id]!.end()
  }
  const clients: MqttClient[] = []
  onTestFinished(async () => {
    for (const client of clients) client.end(true)
    await Promise.all(nodes.map((_, id) => kill(id)))
  })
  await Promise.all(nodes.map((node) => node.ready()))
  return {
    kill,
    signal: (id: number, signal: 'SIGSTOP' | 'SIGCONT') =>
      signalAll(nodes[id]!.process.pid!, signal),
    restart: async (id: number) => {
      nodes[id] = start(id)
      await nodes[id].ready()
    },
    urlOf: (id: number) => `mqtt://${HOST}:${mqttPorts[id]}`,
    /** A persistent session that begins on one node, and moves on to the next when it must. */
    connect: async (clientId: string, first: number, options: IClientOptions = {}) => {
      const client = await connectAsync({
        servers: nodes.map((_, at) => ({ host: HOST, port: mqttPorts[(first + at) % count]! })),
        clientId,
        clean: false,
        protocolVersion: 5,
        properties: { sessionExpiryInterval: 600 },
        reconnectPeriod: 50,
        reconnectOnConnackError: true,
        resubscribe: false,
        ...options,
      })
      clients.push(client.on('error', () => undefined))
      return client
    },
    /** The values of all records, also of transactions that were not committed. */
    stored: async () => {
      const brokers = plan.nodes.map(({ port }) => `${HOST}:${port}`).join()
      const client = await clusterClient(brokers, { timeoutMs: 60_000 })
      const all = Array.from({ length: PARTITIONS }, (_, partition) => ({
        topic: 'mqtt',
        partition,
      }))
      const ends = await listOffsets(
        client,
        all.map((each) => ({ time: OffsetTime.latest, ...each })),
      )
      const reader = new Reader(client, { reset: 'earliest', maxWaitMs: 0 })
      reader.assign(ends.map((end) => ({ ...end, offset: 0, endOffset: end.offset })))
      const values: string[] = []
      while (!reader.isAtEnd)
        for (const { value } of await reader.next(1_000)) values.push(`${value}`)
      client.close()
      return values
    },
  }
}

function repeated(payloads: readonly string[]): string[] {
  const seen = new Set<string>()
  return payloads.filter((payload) => seen.size === seen.add(payload).size)
}

describe('MQTT with killed processes', () => {
  it('loses no acknowledged message, and doubles none of QoS 2', {
    timeout: 90_000 * KILLS,
  }, async () => {
    const { kill, restart, connect, stored } = await startNodes(3)
    const ids = [0, 1, 2]
    const inboxes = new Map<string, string[]>()
    const listen = async (inbox: string, filter: string, qos: 1 | 2, node: number) => {
      const got = inboxes.get(inbox) ?? []
      inboxes.set(inbox, got)
      const client = await connect(`${inbox}-${node}`, node, {
        protocolVersion: node === 1 ? 4 : 5,
      })
      client.on('message', (_, payload) => got.push(`${payload}`))
      await client.subscribeAsync(filter, { qos })
    }
    for (const node of ids) {
      await listen(`qos 2 on ${node}`, 'load/#', 2, node)
      await listen('qos 2 shared', '$share/two/load/#', 2, node)
      await listen('qos 1 shared', '$share/one/load/#', 1, node)
    }
    await listen('qos 1', 'load/#', 1, 0)

    const acknowledged: string[] = []
    const counts = new Map<string, number>()
    let isStopped = false
    const publish = async (node: number, qos: 1 | 2) => {
      const name = `qos${qos}/${node}`
      const client = await connect(name, node, { protocolVersion: node === 2 ? 4 : 5 })
      let next = 0
      const go = async () => {
        while (!isStopped) {
          const payload = `${name}/${next++}`
          await client.publishAsync(`load/${name}/${next % 5}`, payload, { qos })
          acknowledged.push(payload)
          counts.set(name, (counts.get(name) ?? 0) + 1)
        }
      }
      await Promise.all(Array.from({ length: qos === 2 ? WINDOW : 1 }, go))
    }
    const publishing = ids.flatMap((node) => [publish(node, 1), publish(node, 2)])
    const allGoOn = async () => {
      const before = new Map(counts)
      const isOn = ([name, count]: [string, number]) => count > (before.get(name) ?? 0) + 3 * WINDOW
      await soon(() => [...counts].filter(isOn).length).toBe(publishing.length)
    }
    for (let round = 0; round < KILLS; round++) {
      await allGoOn()
      await kill(round % 3)
      await allGoOn()
      await restart(round % 3)
    }
    isStopped = true
    await Promise.all(publishing)

    const isOfQos2 = (payload: string) => payload.startsWith('qos2')
    const missingIn = (got: readonly string[]) => {
      const has = new Set(got)
      return acknowledged.filter((payload) => !has.has(payload)).slice(0, 10)
    }
    const log = await stored()
    expect(missingIn(log)).toEqual([])
    expect(repeated(log.filter(isOfQos2))).toEqual([])
    for (const [inbox, got] of inboxes) {
      await soon(() => [inbox, ...missingIn(got)]).toEqual([inbox])
      if (inbox.startsWith('qos 2'))
        expect([inbox, ...repeated(got.filter(isOfQos2))]).toEqual([inbox])
    }
  })

  it('stores nothing twice for a session that has left a frozen node', {
    timeout: 180_000,
  }, async () => {
    const quick = ['broker.session.timeout.ms=2000', 'broker.heartbeat.interval.ms=250']
    const { signal, urlOf, stored } = await startNodes(3, quick)
    const patiently = (node: number, work: (device: Device) => Promise<unknown>, options = {}) => {
      const attempt = async () => {
        const device = await Device.connect(urlOf(node), options)
        expect(device.connack?.reasonCode).toBe(0)
        await work(device)
        return device
      }
      return vi.waitFor(attempt, { timeout: 90_000 })
    }
    const session = { clientId: 'moves', keep: 600 }
    const will = { topic: 'moves', payload: Buffer.from('will'), qos: 1 } as const
    await patiently(1, (device) => device.publish('moves', 'mark'))
    const first = await patiently(0, (device) => device.publish('moves', 'mark', { qos: 2 }), {
      will,
      ...session,
    })
    signal(0, 'SIGSTOP')
    const once = { qos: 2, messageId: 7 } as const
    first.post('moves', 'once', once)
    first.socket.end()
    await patiently(
      1,
      (device) => {
        device.post('moves', 'once', once)
        return device.next('pubrec')
      },
      session,
    )
    signal(0, 'SIGCONT')
    // It waits until the node has finished with the first connection.
    await patiently(0, (device) => device.publish('moves', 'mark'), session)
    expect((await stored()).filter((value) => value !== 'mark')).toEqual(['will', 'once'])
  })

  it('sends the will of a node that starts again, and keeps sessions and retained messages', async () => {
    const { kill, restart, urlOf, stored } = await startNodes(1)
    const will = { topic: 'status', payload: Buffer.from('lost'), qos: 1, retain: true } as const
    await Device.connect(urlOf(0), { will })
    const options = { clientId: 'reader', keep: 600 }
    const reader = await Device.connect(urlOf(0), { acks: false, ...options })
    await reader.subscribe('news', 2)
    await reader.publish('news', 'begun', { qos: 2, retain: true })
    const { messageId } = await reader.next('publish')
    await kill(0)
    await restart(0)
    await soon(stored).toContain('lost')
    const again = await Device.connect(urlOf(0), options)
    expect(await again.next('publish')).toMatchObject({ messageId, dup: true })
    await again.subscribe('+')
    expect((await again.payloads(2)).sort()).toEqual(['begun', 'lost'])
    expect((await stored()).sort()).toEqual(['begun', 'lost'])
  })
})
