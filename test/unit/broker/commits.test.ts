import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { HOST } from '../../host.ts'
import { RawClient, requestFrame, responseIn } from '../../raw-client.ts'
import { startNode } from '../../start-node.ts'
import { GatedDisk } from './replica/gated-disk.ts'

const groupId = 'g'

function commit(committedOffset: number): Buffer {
  const partition = { partitionIndex: 0, committedOffset, committedMetadata: null }
  const topics = [{ name: 't', partitions: [partition] }]
  return requestFrame('OffsetCommit', 8, committedOffset, { groupId, topics })
}

it('commits that a client sends without waiting share a sync, and keep their order', async () => {
  const disk = new GatedDisk()
  const broker = await startNode(
    {
      listeners: `PLAINTEXT://${HOST}:0`,
      'ottla.flush.policy': 'sync',
      'offsets.topic.num.partitions': '1',
    },
    { disk },
  )
  const { controller, replicas } = broker.context
  const topic = { name: 't', partitionCount: 1, replicationFactor: 1, assignments: [], configs: [] }
  await controller.topics.createTopics([topic], { validateOnly: false, timeoutMs: 10_000 })
  await controller.topics.ensureInternalTopic('__consumer_offsets')
  const client = await RawClient.connect(broker.listeners[0]!.port, HOST)
  client.send(commit(0))
  await client.responses(1)
  const { log } = replicas.find('__consumer_offsets', false, 0)!
  const before = log.logEndOffset
  disk.holdSyncs = true
  const offsets = Array.from({ length: 20 }, (_, index) => index + 1)
  client.send(Buffer.concat(offsets.map(commit)))
  await expect.poll(() => log.logEndOffset).toBe(before + offsets.length)
  expect(client.frames, 'nothing is acknowledged before it is stored').toHaveLength(1)
  disk.release()
  await client.responses(1 + offsets.length)
  expect(client.correlationIds).toEqual([0, ...offsets])
  for (const frame of client.frames) {
    const [committed] = responseIn('OffsetCommit', 8, frame).topics
    expect(committed?.partitions[0]?.errorCode).toBe(ErrorCode.NONE)
  }
  const topics = [{ name: 't', partitionIndexes: [0] }]
  client.send(requestFrame('OffsetFetch', 7, 99, { groupId, topics }))
  await client.responses(2 + offsets.length)
  const last = client.frames.at(-1)!
  const [fetched] = responseIn('OffsetFetch', 7, last).topics
  expect(fetched?.partitions[0]?.committedOffset).toBe(20)
})
