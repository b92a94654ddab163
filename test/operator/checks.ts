import assert from 'node:assert/strict'
import { errorName } from '#protocol'
import { buildBatch } from '../../src/records/build.ts'
import { type Clients, OLD_RECORDS, PARTITIONS } from './clients.ts'
import { type Cluster, eventually } from './cluster.ts'
import type { Node } from './node.ts'

/** What the group `audit` commits for `history` at the start, and never again. */
export const OLD_COMMIT = 7
const BROKER_RESOURCE = 4

/** Resolves when every node knows of all others, and of three in-sync replicas of everything. */
export function whenInSync({ nodes }: Cluster): Promise<void> {
  return eventually(async () => {
    for (const node of nodes) {
      const { brokers, topics } = await node.metadata()
      assert.deepEqual(brokers.map(({ nodeId }) => nodeId).sort(), nodes.map(({ id }) => id).sort())
      for (const { name, partitions } of topics) {
        for (const { partitionIndex, replicaNodes, isrNodes } of partitions) {
          const state = `${name}-${partitionIndex} is on ${replicaNodes}, in sync on ${isrNodes}`
          assert(replicaNodes.length === 3 && isrNodes.length === 3, state)
        }
      }
    }
  })
}

/** Resolves when at least three nodes vote, each with the disk that it has now. */
export function whenAllVote({ nodes }: Cluster): Promise<void> {
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
  return eventually(async () => {
    const response = await nodes[0]!.ask('admin', 'DescribeQuorum', 2, { topics })
    const voters = response.topics[0]?.partitions[0]?.currentVoters ?? []
    const found = voters.map(({ replicaDirectoryId }) => replicaDirectoryId).sort()
    const wanted = nodes.filter(({ isVoter }) => isVoter).map(({ directoryId }) => directoryId)
    assert.deepEqual(found, wanted.sort(), 'the voters are not the disks of the nodes')
    assert(found.length >= 3, `only ${found.length} nodes vote`)
  })
}

/** Checks what must hold after every step. */
export async function checkAll(cluster: Cluster, clients: Clients): Promise<void> {
  await whenInSync(cluster)
  await whenAllVote(cluster)
  for (const node of cluster.nodes) {
    await checkRights(node)
    await checkSettings(node, cluster.settings)
  }
  await clients.checkProgress()
  await checkRecords(cluster, [...clients.written])
  await eventually(() => checkCopies(cluster))
  const commits = await eventually(() => oldCommits(cluster))
  assert.deepEqual(commits, Array(PARTITIONS.length).fill(OLD_COMMIT), 'old commits have changed')
}

/** `guest` may read `history`, and nothing else. */
export async function checkRights(node: Node): Promise<void> {
  const records = buildBatch({ records: [{ key: null, value: null }], timestampMs: Date.now() })
  const topicData = [{ name: 'history', partitionData: [{ index: 0, records }] }]
  const write = await node.ask('guest', 'Produce', 9, { acks: 1, timeoutMs: 30_000, topicData })
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }]
  const topics = ['history', 'orders'].map((topic) => ({ topic, partitions }))
  const read = await node.ask('guest', 'Fetch', 11, { maxWaitMs: 0, minBytes: 0, topics })
  const allowed = [
    { right: 'write history', ...write.responses[0]!.partitionResponses[0]! },
    ...read.responses.map((each) => ({ right: `read ${each.topic}`, ...each.partitions[0]! })),
  ]
    .filter(({ errorCode }) => errorName(errorCode) !== 'TOPIC_AUTHORIZATION_FAILED')
    .map(({ right }) => right)
  assert.deepEqual(allowed, ['read history'], `on node ${node.id}, guest may: ${allowed}`)
}

export async function checkSettings(node: Node, settings: Cluster['settings']): Promise<void> {
  const resource = { resourceType: BROKER_RESOURCE, resourceName: String(node.id) }
  const resources = [{ configurationKeys: Object.keys(settings), ...resource }]
  const { results } = await node.ask('admin', 'DescribeConfigs', 4, { resources })
  for (const [key, wanted] of Object.entries(settings)) {
    const value = results[0]?.configs.find(({ name }) => name === key)?.value
    assert.equal(value, wanted, `node ${node.id} has ${key}=${value}, not ${wanted}`)
  }
}

export async function checkRecords(
  cluster: Pick<Cluster, 'type'>,
  written: readonly number[],
): Promise<void> {
  const output = await cluster.type('ottla consume history orders --from start --exit -o json')
  const counts = new Map<string, number>()
  for (const line of output.split('\n').filter((each) => each !== '')) {
    const { topic, partition, value }: Record<string, unknown> = JSON.parse(line)
    const name = `${topic}-${partition}`
    const count = counts.get(name) ?? 0
    assert.equal(Number(value), count, `${name} has record ${value} in place of ${count}`)
    counts.set(name, count + 1)
  }
  for (const at of PARTITIONS) {
    assert.equal(counts.get(`history-${at}`), OLD_RECORDS, `history-${at} has lost records`)
    assert((counts.get(`orders-${at}`) ?? 0) >= written[at]!, `orders-${at} has lost records`)
  }
}

/** Consumers see only leaders, so this compares the sizes of all replicas of `history`. */
async function checkCopies({ nodes }: Cluster): Promise<void> {
  const sizes = PARTITIONS.map((): number[] => [])
  for (const node of nodes) {
    const topics = [{ topic: 'history', partitions: PARTITIONS }]
    const { results } = await node.ask('admin', 'DescribeLogDirs', 2, { topics })
    for (const { partitionIndex, partitionSize } of results[0]?.topics[0]?.partitions ?? []) {
      sizes[partitionIndex]!.push(partitionSize)
    }
  }
  for (const [at, each] of sizes.entries()) {
    assert(each.length === 3 && new Set(each).size === 1, `history-${at} has the sizes ${each}`)
  }
}

async function oldCommits({ nodes }: Cluster): Promise<number[] | undefined> {
  for (const node of nodes) {
    const request = { groupId: 'audit', topics: null }
    const { errorCode, topics } = await node.ask('admin', 'OffsetFetch', 7, request)
    if (errorCode === 0) return topics[0]?.partitions.map(({ committedOffset }) => committedOffset)
  }
  throw new Error('no node coordinates the group audit')
}
