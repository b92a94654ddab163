import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { BrokerClient } from '../../broker-client.ts'
import { HOST } from '../../host.ts'
import { freePort } from '../../start-node.ts'
import { OttlaProcess } from './process.ts'

type Variables = Record<string, string>

function volume(): string {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-volume-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

/** Starts a broker with the variables that the scripts of the image leave. */
function start(variables: Variables, folder = volume()): OttlaProcess {
  const all = { OTTLA_IN_IMAGE: '1', KAFKA_LISTENERS: `PLAINTEXT://${HOST}:0`, ...variables }
  const node = new OttlaProcess(['serve'], folder, all)
  onTestFinished(() => kill(node))
  return node
}

async function kill(node: OttlaProcess): Promise<void> {
  node.process.kill('SIGKILL')
  await node.end()
}

async function seenThrough(node: OttlaProcess) {
  const [address = ''] = (await node.ready()).addresses
  const client = await BrokerClient.connect(Number(address.split(':')[1]), HOST)
  const { clusterId, brokers } = await client.send('Metadata', 2, { topics: [] })
  client.close()
  return { clusterId, ids: brokers.map(({ nodeId }) => nodeId).sort() }
}

const idsThrough = (node: OttlaProcess) =>
  expect.poll(async () => (await seenThrough(node)).ids, { timeout: 30_000 })

describe("Redpanda's seeds", { timeout: 60_000 }, () => {
  const rpc = (number: number) => `${HOST}:${23_145 + number}`
  const node = (number: number, seeds: readonly number[], id = '') => ({
    REDPANDA_RPC_ADDRESS: rpc(number),
    REDPANDA_SEEDS: seeds.map(rpc).join(),
    REDPANDA_NODE_ID: id,
  })

  it('form one cluster if all nodes have the same, even after the first has lost its volume', async () => {
    const startNumber = (number: number) => start(node(number, [0, 1, 2], `${number + 5}`))
    const [first, second, third] = [startNumber(0), startNumber(1), startNumber(2)]
    await idsThrough(third).toEqual([5, 6, 7])
    for (const joined of [second, third]) await joined.prints(/is now a voter/)
    const { clusterId } = await seenThrough(third)
    await kill(first)
    expect(await seenThrough(startNumber(0))).toMatchObject({ clusterId })
  })

  it('give the topics of the start to the cluster, whichever node is the controller', async () => {
    const topics = { KAFKA_CREATE_TOPICS: 'orders:2:1', KAFKA_DEFAULT_REPLICATION_FACTOR: '2' }
    start({ ...node(0, [0]), ...topics, KAFKA_CREATE_TOPICS: '' })
    const joining = start({ ...node(1, [0]), ...topics })
    const [address = ''] = (await joining.ready()).addresses
    const client = await BrokerClient.connect(Number(address.split(':')[1]), HOST)
    onTestFinished(() => client.close())
    const [orders] = (await client.send('Metadata', 2, { topics: null })).topics
    expect(orders?.partitions.map(({ replicaNodes }) => replicaNodes.length)).toEqual([2, 2])
  })

  it('leave the volumes of single brokers as they are, and let new nodes join those', async () => {
    const [ofSeed, ofOther] = [volume(), volume()]
    const [before, otherBefore] = await Promise.all(
      [ofSeed, ofOther].map(async (folder) => {
        const single = start({}, folder)
        return seenThrough(single).finally(() => kill(single))
      }),
    )
    const seed = start(node(0, [], '0'), ofSeed)
    const other = start(node(1, [0], '7'), ofOther)
    expect([await seenThrough(seed), await seenThrough(other)]).toEqual([before, otherBefore])
    const joined = start(node(2, [0]))
    await idsThrough(joined).toEqual([1, 2])
    await other.prints(/belong to another cluster than its seeds/)
  })

  it('open no listener around the security of a node', async () => {
    const secured = {
      KAFKA_AUTHORIZER_CLASS_NAME: 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    }
    expect((await start({ ...secured, ...node(0, [0]) }).ready()).addresses).toHaveLength(1)
    expect(await start({ ...secured, ...node(1, [0]) }).end()).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/seeds form no cluster.*KAFKA_CONTROLLER_QUORUM_VOTERS/s),
    })
  })
})

describe('a broker whose ZooKeeper does not answer', { timeout: 60_000 }, () => {
  const broker = async (id: number, host: string, replicas: string) => ({
    KAFKA_ZOOKEEPER_CONNECT: `${HOST}:${await freePort()}`,
    KAFKA_BROKER_ID: String(id),
    KAFKA_ADVERTISED_LISTENERS: `PLAINTEXT://${host}:9092`,
    KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: replicas,
  })

  it.each([
    [1, 'kafka1', '3'],
    [2, 'kafka2', '1'],
    [2, '10.0.0.2', ''],
    [101, 'kafka101', '3'],
  ])('starts with the id %i, the host %s and "%s" replicas', async (...row) => {
    expect((await seenThrough(start(await broker(...row)))).ids).toEqual([row[0]])
  })

  it.each([
    [2, 'kafka2', ''],
    [3, 'localhost', '3'],
  ])('stops with the id %i, the host %s and "%s" replicas, unless it has data', async (...row) => {
    const [variables, folder] = [await broker(...row), volume()]
    expect(await start(variables, folder).end()).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/ZooKeeper.*\n {2}KAFKA_CONTROLLER_QUORUM_VOTERS: /s),
    })
    const single = start({ ...variables, KAFKA_ZOOKEEPER_CONNECT: '' }, folder)
    const before = await seenThrough(single).finally(() => kill(single))
    const again = start(variables, folder)
    expect(await seenThrough(again)).toEqual(before)
    await again.prints(/is one of several/)
  })
})
