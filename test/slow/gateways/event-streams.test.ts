import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { describe, expect, it, onTestFinished } from 'vitest'
import { randomUuid } from '#protocol'
import { createPartitions, createTopic } from '../../../src/client/topics.ts'
import { clusterNodes, clusterSettings } from '../../../src/config/cluster-nodes.ts'
import { reservedPorts } from '../../../src/env/free-ports.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { NodeRandom } from '../../../src/env/node/random.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { clusterClient } from '../../cluster-client.ts'
import { OttlaProcess } from '../../unit/cli/process.ts'
import {
  numbers,
  openSocket,
  openStream,
  type RecordEvent,
} from '../../unit/gateways/events/clients.ts'
import { callAt, startGateway } from '../../unit/gateways/gateway.ts'

const HOST = '127.0.0.1'
const KEYS = 6
const PATH = '/v1/topics/orders'

const eventually = <Value>(read: () => Value) => expect.poll(read, { timeout: 90_000 })

async function startNodes() {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-events-'))
  const ports = await reservedPorts(new NodeNetwork({ logger: quietLogger }), HOST, 9)
  const urls = ports.splice(6).map((port) => `http://${HOST}:${port}`)
  const plan = { clusterId: randomUuid(new NodeRandom()), nodes: clusterNodes(HOST, ports, []) }
  const processes: OttlaProcess[] = []
  const start = (id: number) => {
    const settings = {
      ...Object.fromEntries(
        clusterSettings(plan, plan.nodes[id]!).map((each) => [each.key, each.value]),
      ),
      'log.dirs': join(folder, `${id}`),
      'ottla.http.port': new URL(urls[id]!).port,
      'broker.session.timeout.ms': 3_000,
      'broker.heartbeat.interval.ms': 500,
      'offsets.topic.num.partitions': 3,
      'share.coordinator.state.topic.num.partitions': 3,
    }
    const flags = Object.entries(settings).map(([key, value]) => `--set=${key}=${value}`)
    processes[id] = new OttlaProcess(['serve', ...flags], folder)
    return processes[id].ready()
  }
  const kill = (id: number) => {
    processes[id]!.process.kill('SIGKILL')
    return processes[id]!.end()
  }
  onTestFinished(async () => {
    await Promise.all(numbers(3).map(kill))
    rmSync(folder, { recursive: true })
  })
  await Promise.all(numbers(3).map(start))
  const client = await clusterClient(`${HOST}:${plan.nodes[2]!.port}`, { timeoutMs: 30_000 })
  const configs = new Map([['min.insync.replicas', '2']])
  await createTopic(client, { name: 'orders', partitionCount: 6, replicationFactor: 3, configs })
  client.close()
  for (const url of urls) {
    await eventually(async () => (await callAt(url, 'HEAD', `${PATH}/events`)).status).toBe(200)
  }
  return { urls, start, kill }
}

/** Posts to each node in turn until one has stored the request. */
async function postAnywhere(urls: readonly string[], first: number, path: string, body: object) {
  for (let attempt = first; ; attempt++) {
    const answer = await callAt(urls[attempt % urls.length]!, 'POST', path, { body }).catch(String)
    if (typeof answer !== 'string' && answer.status === 200) return answer.json
    await setTimeout(20)
  }
}

/** Each key counts up, one acknowledged record after the other. */
function publish(urls: readonly string[]) {
  const acknowledged: string[] = []
  const counts = numbers(KEYS).map(() => 0)
  let isStopped = false
  const loops = counts.map(async (_, key) => {
    for (let n = 0; !isStopped; counts[key] = ++n) {
      const receipt = await postAnywhere(urls, n, `${PATH}/records?key=${key}`, [n])
      acknowledged.push(...(receipt as { records: RecordEvent[] }).records.map(placeOf))
      await setTimeout(20)
    }
  })
  const stop = () => {
    isStopped = true
    return Promise.all(loops)
  }
  const goesOn = () => {
    const before = [...counts]
    return eventually(() => counts.every((count, key) => count > before[key]! + 10)).toBe(true)
  }
  return { acknowledged, counts, stop, goesOn }
}

const placeOf = ({ partition, offset }: RecordEvent) => `${partition}-${offset}`

/** Returns the check of what comes every 15 s, so that the test does other things meanwhile. */
async function watchHeartbeats(url: string) {
  const filtered = await openStream(`${url}${PATH}/events?key=rare`)
  const { socket } = await openSocket(url)
  const pinged = new Promise((resolve) => socket.once('ping', resolve))
  const hasComment = async () => {
    const { body } = await fetch(`${url}${PATH}/events?key=rare`)
    for await (const text of body!.pipeThrough(new TextDecoderStream())) {
      if (/^:$/m.test(text)) return true
    }
    return false
  }
  const commented = hasComment().catch(() => false)
  return async () => {
    await pinged
    await eventually(() => filtered.noticed('position').length).toBeGreaterThan(0)
    // On a busy machine, the node may have been cut off for a while.
    if (!(await commented)) await eventually(hasComment).toBe(true)
  }
}

describe('subscribers', { timeout: 240_000 }, () => {
  it('miss and repeat nothing, and a group keeps its order, when nodes are killed', async () => {
    const { urls, start, kill } = await startNodes()
    const steady = await openStream(`${urls[2]}${PATH}/events`)
    const checkHeartbeats = await watchHeartbeats(urls[2]!)
    const moving = [await openStream(`${urls[0]}${PATH}/events`)]
    const worked: RecordEvent[] = []
    const acks: Promise<unknown>[] = []
    for (const [id, url] of urls.entries()) {
      const query = 'group=workers&order=key&leaseMs=3000&prefetch=2'
      const { source } = await openStream(`${url}${PATH}/events?${query}`)
      source.onmessage = ({ data }) => {
        const record: RecordEvent = JSON.parse(data)
        worked.push(record)
        // Through another node.
        const leases = [record.lease]
        acks.push(postAnywhere(urls, id + 1, `${PATH}/groups/workers/ack`, { leases }))
      }
    }
    const filtered = (id: number, key: string) => `${urls[id]}${PATH}/events?group=picky&key=${key}`
    const picky = [await openStream(filtered(0, 'a'))]
    await expect(openStream(filtered(1, 'b'))).rejects.toThrow('409')
    picky.push(await openStream(filtered(2, 'a')))
    for (const { source } of picky) source.close()
    const publisher = publish(urls)
    for (const id of [0, 1]) {
      await publisher.goesOn()
      const { source, records, has } = moving.at(-1)!
      await has(1)
      await kill(id)
      source.close()
      const headers = { 'last-event-id': records.at(-1)!.id }
      await publisher.goesOn()
      moving.push(await openStream(`${urls[id + 1]}${PATH}/events`, headers))
      await start(id)
    }
    await publisher.stop()

    const lacks = (places: readonly string[]) => {
      const known = new Set(places)
      return publisher.acknowledged.filter((place) => !known.has(place))
    }
    for (const streams of [[steady], moving]) {
      const got = () => streams.flatMap(({ records }) => records.map(({ data }) => data))
      await eventually(() => lacks(got().map(placeOf))).toEqual([])
      for (const records of Map.groupBy(got(), ({ partition }) => partition).values()) {
        const offsets = records.map(({ offset }) => offset)
        expect(offsets).toEqual([...new Set(offsets)].sort((a, b) => a - b))
      }
    }
    expect(steady.noticed('gap')).toEqual([])
    await eventually(() => lacks(worked.map(placeOf))).toEqual([])
    // A record may come again, but never after a later one of its key.
    for (const records of Map.groupBy(worked, ({ key }) => key).values()) {
      const offsets = records.map(({ offset }) => offset)
      expect(offsets).toEqual(offsets.toSorted((a, b) => a - b))
    }
    await Promise.all(acks)

    await checkHeartbeats()
    steady.notices.length = 0
    await Promise.all([kill(0), kill(1)])
    await eventually(() => steady.noticed('failure')[0]).toMatchObject({
      error_code: 503,
      message: expect.stringContaining('cut off'),
    })
  })

  it('get the records of new partitions', async () => {
    const gateway = await startGateway({ topics: ['orders'] })
    onTestFinished(gateway.close)
    const all = await openStream(`${gateway.url}${PATH}/events`)
    await createPartitions(gateway.client, [{ name: 'orders', partitionCount: 2 }])
    await gateway.call('POST', `${PATH}/records?partition=1`, { body: [1] })
    await eventually(all.values).toEqual([1])
  })
})
