import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it, onTestFinished } from 'vitest'
import { randomUuid } from '#protocol'
import { clusterNodes, clusterSettings } from '../../../src/config/cluster-nodes.ts'
import { reservedPorts } from '../../../src/env/free-ports.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { NodeRandom } from '../../../src/env/node/random.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { clusterClient } from '../../cluster-client.ts'
import { OttlaProcess } from '../../unit/cli/process.ts'
import { type RestCall, restAt } from '../../unit/gateways/pubsub/rest-calls.ts'

const HOST = '127.0.0.1'
const TOPIC = 'projects/default/topics/orders'
const folder = mkdtempSync(join(tmpdir(), 'ottla-pubsub-'))

afterAll(() => rmSync(folder, { recursive: true }))

async function startNodes() {
  const ports = await reservedPorts(new NodeNetwork({ logger: quietLogger }), HOST, 9)
  const pubsubPorts = ports.splice(6)
  const plan = { clusterId: randomUuid(new NodeRandom()), nodes: clusterNodes(HOST, ports, []) }
  const start = (id: number) => {
    const settings = [
      ...clusterSettings(plan, plan.nodes[id]!).map(({ key, value }) => `${key}=${value}`),
      ...['offsets', 'share.coordinator.state'].map((of) => `${of}.topic.num.partitions=3`),
      'transaction.state.log.num.partitions=3',
      `ottla.pubsub.port=${pubsubPorts[id]}`,
      'ottla.pubsub.subscriptions=declared:events',
    ]
    const options = settings.flatMap((setting) => ['--set', setting])
    return new OttlaProcess(['serve', '--data-dir', join(folder, `${id}`), ...options], folder)
  }
  const nodes = plan.nodes.map(({ id }) => start(id))
  const kill = async (id: number) => {
    nodes[id]!.process.kill('SIGKILL')
    await nodes[id]!.end()
  }
  const killAll = () => Promise.all(nodes.map((_, id) => kill(id)))
  onTestFinished(async () => void (await killAll()))
  await Promise.all(nodes.map((node) => node.ready()))
  return {
    kill,
    bootstrap: `${HOST}:${plan.nodes[0]!.port}`,
    at: (id: number) => insisting(restAt(`http://${HOST}:${pubsubPorts[id % 3]}`)),
    restartAll: async () => {
      await killAll()
      for (const { id } of plan.nodes) nodes[id] = start(id)
      await Promise.all(nodes.map((node) => node.ready()))
    },
  }
}

/** Repeats a call that is UNAVAILABLE, as the clients do. */
function insisting(rest: RestCall): RestCall {
  return async (call, body) => {
    for (;;) {
      const answer = await rest(call, body)
      if (answer.status !== 503) return answer
    }
  }
}

describe('the resources of Pub/Sub in a cluster', () => {
  it('are the same on all nodes, and outlive kill -9 with all that was published', async () => {
    const { at, kill, restartAll, bootstrap } = await startNodes()
    const schema = { type: 'AVRO', definition: '"int"' }
    expect((await at(0)('POST schemas?schemaId=number', schema)).status).toBe(200)
    const schemaSettings = { schema: 'projects/default/schemas/number', encoding: 'JSON' }
    const topic = { labels: { team: 'a' }, schemaSettings }
    const rivals = await Promise.all([0, 1, 2].map((id) => at(id)('PUT topics/orders', topic)))
    expect(rivals.map(({ status }) => status).sort()).toEqual([200, 409, 409])
    const others = await Promise.all(
      [0, 1, 2].map((id) => at(id)('PUT subscriptions/all', { topic: TOPIC })),
    )
    expect(others.map(({ status }) => status).sort()).toEqual([200, 409, 409])

    const published = new Map<string, string>()
    const publish = async (id: number) => {
      const data = btoa(`${published.size}`)
      const { status, text } = await at(id)('POST topics/orders:publish', { messages: [{ data }] })
      expect(status, text).toBe(200)
      published.set(JSON.parse(text).messageIds[0], data)
    }
    for (const id of [0, 1, 2]) await publish(id)
    const client = await clusterClient(bootstrap)
    const { topics } = await client.metadata(undefined).finally(() => client.close())
    const replicas = topics.map(({ name, partitions }) => [
      name,
      partitions[0]!.replicaNodes.length,
    ])
    expect(replicas.filter(([, count]) => count !== 3)).toEqual([])
    const leader = topics.find(({ name }) => name === 'orders')!.partitions[0]!.leaderId
    await kill(leader)
    for (const id of [1, 2, 1]) await publish(leader + id)
    const update = { subscription: { ackDeadlineSeconds: 99 }, updateMask: 'ackDeadlineSeconds' }
    expect((await at(leader + 1)('PATCH subscriptions/all', update)).status).toBe(200)

    expect((await at(leader + 1)('PUT topics/gone', topic)).status).toBe(200)
    const orphan = { topic: 'projects/default/topics/gone' }
    expect((await at(leader + 2)('PUT subscriptions/orphan', orphan)).status).toBe(200)
    const one = { messages: [{ data: btoa('1') }] }
    expect((await at(leader + 2)('POST topics/gone:publish', one)).status).toBe(200)
    expect((await at(leader + 1)('DELETE topics/gone')).status).toBe(200)

    await restartAll()
    const rest = at(leader)
    expect((await rest('GET topics/orders')).json).toMatchObject(topic)
    expect((await rest('GET subscriptions')).json).toMatchObject({
      subscriptions: [
        { topic: TOPIC, ackDeadlineSeconds: 99 },
        { topic: 'projects/default/topics/events' },
        { topic: '_deleted-topic_' },
      ],
    })
    const left = async () => (await rest('POST subscriptions/orphan:pull', { maxMessages: 1 })).text
    await expect.poll(left, { timeout: 60_000 }).toContain(btoa('1'))
    expect((await rest('PUT topics/gone', {})).status).toBe(200)
    expect((await at(leader + 1)('POST topics/gone:publish', one)).status).toBe(200)
    const mismatch = { messages: [{ data: btoa('"text"') }] }
    expect((await rest('POST topics/orders:publish', mismatch)).status).toBe(400)
    expect(published.size).toBe(6)
    const received = new Map<string, string>()
    while ([...published.keys()].some((id) => !received.has(id))) {
      const { text } = await rest('POST subscriptions/all:pull', { maxMessages: 100 })
      for (const { message } of JSON.parse(text).receivedMessages ?? []) {
        received.set(message.messageId, message.data)
      }
    }
    expect(Object.fromEntries(received)).toMatchObject(Object.fromEntries(published))
  }, 120_000)
})
