import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { buildBatch } from '../../../../../src/records/build.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../../../../src/records/codecs/codec.ts'
import { recompress } from '../../../../../src/records/decompress.ts'
import { conflictMessage } from '../../../../../src/records/expected-offset.ts'
import { INTERVAL_MS, TieredCluster } from '../../tiered/tiered-cluster.ts'
import { GZIP, record } from './indexed.ts'

const INDEXED = { 'ottla.key.index': 'true' }

function append(cluster: TieredCluster, key: string, expected?: number) {
  const node = cluster.node(cluster.leaderId)
  const records = [record(key, 'v'.repeat(100), expected)]
  const batch = buildBatch({ records, timestampMs: node.clock.now() })
  return cluster.finish(node.produceBatch('t', batch), 'an append')
}

async function addFollower(cluster: TieredCluster): Promise<void> {
  cluster.controller.change('t', 0, { replicas: [1, 2] })
  await cluster.until(() => cluster.isInSync('t'), 'the new replica is in sync')
}

it('a replica that starts at the tiered offset answers once it has read the bucket', async () => {
  const cluster = await TieredCluster.with([1], INDEXED, { count: 2 })
  for (const key of ['old', ...'abababab']) await append(cluster, key)
  await cluster.untilLocalStart(8)
  cluster.bucket.faultOf = ({ key }) => (key.endsWith('.log') ? 'fail' : undefined)
  await addFollower(cluster)
  await cluster.elect(2)
  await cluster.pass(3 * INTERVAL_MS)
  expect((await append(cluster, 'old', -1)).errorCode).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
  cluster.bucket.faultOf = () => undefined
  await cluster.until(() => cluster.replica().log.keyIndex?.isReady === true, 'the index is built')
  expect((await append(cluster, 'old', -1)).errorMessage).toBe(conflictMessage(-1, 0))
  await cluster.settle()
  cluster.bucket.outage = 'fail'
  await cluster.restart(2)
  await cluster.elect(2)
  await cluster.until(() => cluster.replica().log.keyIndex?.isReady === true, 'it is loaded')
  expect((await append(cluster, 'old', 0)).errorCode).toBe(ErrorCode.NONE)
})

it('a follower decompresses a limited amount for each fetch, and catches up', async () => {
  const local = { 'remote.storage.enable': 'false', 'segment.bytes': '1000000' }
  const cluster = await TieredCluster.with([1], { ...INDEXED, ...local }, { count: 2 })
  const node = cluster.node(1)
  const plain = buildBatch({
    records: [record('a', 'x'.repeat(1e6))],
    timestampMs: node.clock.now(),
  })
  const batch = recompress(plain, GZIP, 1, DEFAULT_DECOMPRESSION_LIMITS)
  for (let left = 20; left > 0; left--) {
    await cluster.finish(node.produceBatch('t', Buffer.from(batch)), 'an append')
  }
  const ends = new Set<number | undefined>()
  cluster.controller.change('t', 0, { replicas: [1, 2] })
  await cluster.until(() => ends.add(cluster.node(2).find('t')?.log.logEndOffset).has(20), 'a copy')
  expect(ends).toContain(17)
})
