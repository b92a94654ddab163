import '../../cloud-sdks.ts'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kinesis } from '@aws-sdk/client-kinesis'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { randomUuid } from '#protocol'
import { Publisher } from '../../../src/client/publisher.ts'
import { describeTopics } from '../../../src/client/topics.ts'
import { clusterNodes, clusterSettings } from '../../../src/config/cluster-nodes.ts'
import type { EmbeddedCluster } from '../../../src/embed/contract/contract.ts'
import { startCluster } from '../../../src/embed/index.ts'
import { reservedPorts } from '../../../src/env/free-ports.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { NodeRandom } from '../../../src/env/node/random.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { CLAIMS_TOPIC } from '../../../src/gateways/kinesis/consumers/claims.ts'
import { StateLog } from '../../../src/gateways/kinesis/streams/state-log.ts'
import { kinesisOptions } from '../../cloud-sdks.ts'
import { clusterClient } from '../../cluster-client.ts'
import { OttlaProcess } from '../../unit/cli/process.ts'
import { Api, shardId } from '../../unit/gateways/kinesis/api.ts'
import { newStream, refused, subscribe } from '../../unit/gateways/kinesis/subscribing.ts'
import { Traffic } from './kinesis-traffic.ts'

const HOST = '127.0.0.1'

type Three = readonly [Api, Api, Api]

describe('three nodes', () => {
  let cluster: EmbeddedCluster
  let apis: Three
  beforeAll(async () => {
    cluster = await startCluster({ kinesis: true, properties: { 'default.replication.factor': 2 } })
    const at = (id: number) => new Api(cluster.nodes[id]?.kinesisUrl)
    apis = [at(0), at(1), at(2)]
  })
  afterAll(() => cluster.close())

  it('each serve at once what another has changed', async () => {
    const [first, second, third] = apis
    const StreamName = 'again'
    for (const ShardCount of [1, 3]) {
      await first.call('CreateStream', { StreamName, ShardCount })
      expect(await second.put(StreamName, [['b', 'x']])).toMatchObject([
        { ShardId: shardId(Math.floor(ShardCount / 2)) },
      ])
      expect(await third.readAll(StreamName)).toHaveLength(1)
      await third.call('DeleteStream', { StreamName })
      await expect(second.put(StreamName, [['b', 'x']])).rejects.toThrow(/^ResourceNotFound/)
    }
  })

  it('each know at once a consumer that another has registered', async () => {
    const [first, second] = cluster.nodes.map(
      ({ kinesisUrl }) => new Kinesis(kinesisOptions(kinesisUrl)),
    )
    onTestFinished(() => {
      for (const each of [first, second]) each!.destroy()
    })
    const { StreamName, register } = await newStream(first!)
    for (let round = 0; round < 5; round++) {
      // A node that puts goes by what it has read a moment ago.
      await apis[1].put(StreamName, [['a', 'first']])
      const subscription = await subscribe(second!, await register())
      expect((await subscription.take(1))[0]).toBe('first')
    }
  })

  it('close a shard only after a slow put of another node', async () => {
    const [first, second] = apis
    const stream = await first.stream()
    const fault = cluster.faults.add({
      api: 'Produce',
      topic: stream,
      times: 1,
      action: { delayMs: 1_000 },
    })
    const put = second.put(stream, [['b', 'slow']])
    await expect.poll(() => fault.fired, { interval: 5 }).toBe(1)
    await first.scale(stream, 2)
    expect(await put).toMatchObject([{ ShardId: shardId(0) }])
    expect(await first.texts(stream, 0)).toEqual(['slow'])
  })

  it('keep each record once and in order while all of them put, read and change shards', async () => {
    const stream = await apis[0].stream(2)
    const traffic = new Traffic(stream, apis, [shardId(0), shardId(1)])
    onTestFinished(() => traffic.stop())
    for (const [turn, count] of [4, 3, 2].entries()) {
      await traffic.goesOn()
      await apis[turn]?.scale(stream, count)
    }
    const open = await apis[0].openShards(stream)
    await Promise.all(open.map((shard, index) => apis[index]?.split(stream, shard)))
    await traffic.goesOn()
    await traffic.verify(apis[2])
    expect([traffic.failures, (await apis[2].openShards(stream)).length]).toEqual([0, 4])
  })

  it('agree on who has a subscription, which follows the leader', async () => {
    const clients = cluster.nodes.map(({ kinesisUrl }) => new Kinesis(kinesisOptions(kinesisUrl)))
    const client = await clusterClient(cluster.bootstrapServers)
    onTestFinished(() => {
      client.close()
      for (const each of clients) each.destroy()
    })
    const { StreamName, register, put } = await newStream(clients[0]!)
    const consumer = await register()
    cluster.clock.freeze()
    const calls = await Promise.allSettled(clients.map((each) => subscribe(each, consumer)))
    expect(calls.flatMap((call) => (call.status === 'rejected' ? call.reason.name : []))).toEqual([
      'ResourceInUseException',
      'ResourceInUseException',
    ])
    const winner = calls.findIndex(({ status }) => status === 'fulfilled')
    const [first] = calls.flatMap((call) => (call.status === 'fulfilled' ? call.value : []))
    await cluster.clock.advance('5s')
    cluster.clock.resume()
    const second = await subscribe(clients[(winner + 1) % 3]!, consumer)
    await refused(first!.rest(), 'ResourceInUse')
    expect((await describeTopics(client, [CLAIMS_TOPIC]))[0]?.partitions[0]?.replicas).toHaveLength(
      3,
    )
    await cluster.moveLeader(StreamName)
    await put('moved')
    expect(await second.take(1)).toEqual(['moved'])
  })
})

it('streams, shards and records survive kill -9 in the middle of a resharding', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-kinesis-'))
  const ports = await reservedPorts(new NodeNetwork({ logger: quietLogger }), HOST, 9)
  const ownPorts = ports.splice(6)
  const plan = { clusterId: randomUuid(new NodeRandom()), nodes: clusterNodes(HOST, ports, []) }
  const start = (id: number) => {
    const settings = [
      ...clusterSettings(plan, plan.nodes[id]!).map(({ key, value }) => `${key}=${value}`),
      'transaction.state.log.num.partitions=3',
      'ottla.kinesis.streams=orders:2',
      `ottla.kinesis.port=${ownPorts[id]}`,
    ]
    const options = settings.flatMap((setting) => ['--set', setting])
    return new OttlaProcess(['serve', '--data-dir', join(folder, `${id}`), ...options], folder)
  }
  const nodes = plan.nodes.map(({ id }) => start(id))
  const kill = async (id: number) => {
    nodes[id]?.process.kill('SIGKILL')
    await nodes[id]?.end()
  }
  const killAll = () => Promise.all(nodes.map((_, id) => kill(id)))
  onTestFinished(async () => {
    await killAll()
    rmSync(folder, { recursive: true })
  })
  await Promise.all(nodes.map((node) => node.ready()))
  const at = (id: number) => new Api(`http://${HOST}:${ownPorts[id]}`)
  const [first, second, third] = [at(0), at(1), at(2)]
  const StreamName = 'orders'
  const tags = { StreamName, Tags: { team: 'a' } }
  await expect.poll(() => first.refusal('AddTagsToStream', tags)).toBe('none')
  const traffic = new Traffic(StreamName, [first, second, third], [shardId(0), shardId(1)])
  onTestFinished(() => traffic.stop())
  await traffic.goesOn()

  const client = await clusterClient(`${HOST}:${plan.nodes[1]?.port}`)
  onTestFinished(() => client.close())
  const log = new StateLog(client, new Publisher(client))
  const isBegun = () =>
    [...log.streams.values()].some(
      (each) => each.resharding !== undefined || each.shards.length > 2,
    )
  const scaling = first.scale(StreamName, 4).catch(() => undefined)
  while (!isBegun()) await log.catchUp()
  await kill(0)
  await scaling
  const openAt = (api: Api) => api.openShards(StreamName).catch(() => undefined)
  await expect.poll(() => openAt(second), { timeout: 60_000 }).toBeDefined()
  await traffic.goesOn()
  await third.scale(StreamName, 3)
  await traffic.goesOn()
  await traffic.verify(second)

  const before = await second.readAll(StreamName)
  await killAll()
  for (const id of nodes.keys()) nodes[id] = start(id)
  await Promise.all(nodes.map((node) => node.ready()))
  await expect.poll(() => openAt(first), { timeout: 60_000 }).toHaveLength(3)
  await expect.poll(() => first.readAll(StreamName)).toEqual(before)
  expect(await first.call('ListTagsForStream', { StreamName })).toMatchObject({
    Tags: [{ Key: 'team' }],
  })
}, 180_000)
