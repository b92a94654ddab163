import { expect, test, vi } from 'vitest'
import type { ClusterImage } from '../../src/broker/metadata/image.ts'
import { MetadataStore } from '../../src/broker/metadata/metadata-store.ts'
import { SimCluster } from './cluster.ts'
import { SimInternet } from './network.ts'
import { World } from './world.ts'

const partition = { topic: 'orders', index: 0 }

function metadata(leaderId: number, leaderEpoch: number): ClusterImage {
  const topicId = Buffer.alloc(16, 1).toString('base64url')
  const store = new MetadataStore('cluster')
  const replicas = { replicas: [0, 1, 2], inSyncReplicas: [0, 1, 2] }
  const epochs = { leaderId, leaderEpoch, partitionEpoch: leaderEpoch }
  store.load(
    [
      { type: 'TopicRecord', name: partition.topic, topicId },
      { type: 'PartitionRecord', topicId, partitionIndex: 0, ...replicas, ...epochs },
    ],
    1,
  )
  return store.current
}

// Found by `--groups --cluster --seed 1004`: the old leader had not yet heard of the new one, and
// refused a batch as out of order.
test('a producer never returns to an earlier leader, but readers do', () => {
  const world = new World(1)
  const cluster = new SimCluster(world, new SimInternet(world), {})
  const images = [metadata(0, 4), metadata(0, 4), metadata(2, 3)]
  for (const [id, image] of images.entries()) {
    vi.spyOn(cluster.brokers[id]!, 'image', 'get').mockReturnValue(image)
  }
  const ports = (wanted: Parameters<typeof cluster.addressOf>[0]) =>
    Array.from({ length: 50 }, () => cluster.addressOf(wanted).port)
  const produced = ports({ partition, producer: 'a' })
  expect(new Set(produced.slice(produced.indexOf(9092)))).toEqual(new Set([9092]))
  expect(new Set(ports({ partition }))).toEqual(new Set([9092, 9094]))
})
