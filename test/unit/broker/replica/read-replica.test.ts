import { expect, it } from 'vitest'
import type { FetchResponse } from '#protocol'
import { ErrorCode } from '#protocol'
import { ReplicaCluster, type Settings } from './replica-cluster.ts'

const RACK_AWARE: Settings = {
  'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector',
}

async function created(settings: Settings): Promise<ReplicaCluster> {
  const cluster = await ReplicaCluster.start(1, 3, settings)
  cluster.controller.create('t', [[1, 2, 3]])
  await cluster.until(() => cluster.isInSync('t'), 'the topic is there')
  await cluster.finish(cluster.node(1).produce('t', ['a', 'b']), 'append')
  await cluster.until(() => cluster.isInSync('t'), 'all have it')
  return cluster
}

async function fetchOf(cluster: ReplicaCluster, nodeId: number, rackId: string, fetchOffset = 0) {
  const node = cluster.node(nodeId)
  const { topicId } = cluster.controller.topic('t')
  const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }]
  const request = {
    rackId,
    maxBytes: 1 << 20,
    minBytes: 1,
    maxWaitMs: 0,
    topics: [{ topicId, partitions }],
  }
  const response: FetchResponse = await cluster.finish(
    node.respond(request, node.nextConnection()),
    'fetch',
  )
  const fetched = response.responses[0]?.partitions[0]
  const bytes = (fetched?.records ?? []).reduce((sum, { length }) => sum + length, 0)
  return {
    from: fetched?.preferredReadReplica,
    errorCode: fetched?.errorCode,
    hasRecords: bytes > 0,
  }
}

const HERE = { from: -1, errorCode: ErrorCode.NONE, hasRecords: true }

it('a consumer is sent to the in-sync follower in its rack, which serves it (KIP-392)', async () => {
  const cluster = await created(RACK_AWARE)
  expect(await fetchOf(cluster, 1, 'rack-3')).toEqual({ ...HERE, from: 3, hasRecords: false })
  expect(await fetchOf(cluster, 3, 'rack-3')).toEqual(HERE)
  for (const rackId of ['', 'rack-1', 'elsewhere']) {
    expect(await fetchOf(cluster, 1, rackId)).toEqual(HERE)
  }
  const { errorCode } = await fetchOf(cluster, 3, '')
  expect(errorCode).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
})

it('a consumer is not sent to a follower that is out of sync', async () => {
  const cluster = await created(RACK_AWARE)
  cluster.isolate(3)
  cluster.controller.change('t', 0, { inSyncReplicas: [1, 2] })
  await cluster.until(() => cluster.node(1).find('t')?.inSyncReplicas.length === 2, 'it is out')
  expect(await fetchOf(cluster, 1, 'rack-3')).toEqual(HERE)
  expect(await fetchOf(cluster, 1, 'rack-2')).toMatchObject({ from: 2 })
})

it('without the selector all consumers read from the leader', async () => {
  expect(await fetchOf(await created({}), 1, 'rack-3')).toEqual(HERE)
})
