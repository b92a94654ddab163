import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { objectKey } from '../../../../src/broker/tiered/object-keys.ts'
import { readWhole } from '../../../../src/broker/tiered/reading/whole-log.ts'
import {
  BLOCK_BYTES,
  decodeSegmentIndex,
  encodeSegmentIndex,
} from '../../../../src/broker/tiered/segment-index.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { crc32c } from '../../../../src/records/crc32c.ts'
import { buildMarker } from '../../../../src/records/transaction-marker.ts'
import { DIRECTORIES } from '../replica/replica-cluster.ts'
import { BATCH_BYTES, INTERVAL_MS, TieredCluster } from './tiered-cluster.ts'

const NO_SCRUB = { 'ottla.log.scrub.bytes.per.second': '0' }
const PRODUCER = { producerId: 7, producerEpoch: 0 }

/** Appends as a coordinator would, which needs no verification of the transaction. */
function appendOwn(cluster: TieredCluster, batch: Buffer): void {
  const { log, leaderEpoch } = cluster.replica()
  expect(log.append(batch, 'coordinator', leaderEpoch).errorCode).toBe(ErrorCode.NONE)
}

function beginTransaction(cluster: TieredCluster): void {
  const records = [{ key: null, value: Buffer.alloc(100, 't') }]
  const timestampMs = cluster.node(1).clock.now()
  appendOwn(cluster, buildBatch({ records, timestampMs, transactional: true, ...PRODUCER }))
}

function abort(cluster: TieredCluster): void {
  const marker = { committed: false, coordinatorEpoch: 0, ...PRODUCER }
  appendOwn(cluster, buildMarker(marker, cluster.node(1).clock.now()))
}

async function abortedAt(cluster: TieredCluster, offset: number, id = cluster.leaderId) {
  const request = { offset, maxBytes: 1, upperOffset: offset + 1 }
  const { aborted } = await cluster.finish(readWhole(cluster.replica(id), request, true), 'a read')
  return aborted.map(({ firstOffset }) => firstOffset)
}

async function addReplica(cluster: TieredCluster, id: number): Promise<void> {
  const { replicas } = cluster.controller.partition('t')
  cluster.controller.change('t', 0, { replicas: [...replicas, id] })
  await cluster.until(() => cluster.isInSync('t'), 'the new replica is in sync')
}

describe('followers of a tiered partition', () => {
  it('delete only what a manifest lists, and follow the log start', async () => {
    const cluster = await TieredCluster.with([1, 2])
    cluster.bucket.faultOf = ({ operation }) => (operation === 'upload' ? 'fail' : undefined)
    await cluster.write(10)
    await cluster.settle()
    expect(cluster.offsets(2)).toEqual([0, 0, 10])
    cluster.bucket.faultOf = () => undefined
    await cluster.untilLocalStart(9, 1, 2)
    await cluster.finish(cluster.node(1).deleteRecords('t', 4), 'DeleteRecords')
    expect([cluster.offsets(2), await cluster.letters(2)]).toEqual([[4, 9, 10], 'aaaaaa'])
  })

  it('take over without a failure while their last local deletion is still under way', async () => {
    const cluster = await TieredCluster.with([1, 2], { 'local.retention.bytes': '-2' })
    const { bucket } = cluster
    await cluster.write(7)
    await cluster.settle()
    bucket.faultOf = ({ operation }) => (operation === 'readRange' ? 'hang' : undefined)
    await cluster.elect(2, [1, 2])
    await cluster.until(() => bucket.hangingCalls > 0, 'it compares its log with the bucket')
    cluster.alter({ 'local.retention.bytes': '1' })
    await cluster.settle()
    const { log, leaderEpoch } = cluster.replica()
    await cluster.finish(log.tiering.applyLocalRetention(0, 6), 'the deletion')
    bucket.faultOf = () => undefined
    bucket.release()
    await cluster.until(() => cluster.manifest?.leaderEpoch === leaderEpoch, 'it has taken over')
    expect(cluster.logged('tiered storage has failed')).toEqual([])
    expect([cluster.offsets(), await cluster.letters()]).toEqual([[0, 6, 7], 'aaaaaaa'])
  })

  it('keep the last copy of a segment, and upload it again once they lead', async () => {
    const cluster = await TieredCluster.with([1, 2], { 'local.retention.bytes': '-2' })
    await cluster.write(7)
    await cluster.settle()
    cluster.node(2).crash('process')
    cluster.alter({ 'local.retention.bytes': '1' })
    await cluster.untilLocalStart(6)
    const [key = ''] = cluster.objects('.log')
    cluster.bucket.remove(key)
    await cluster.restart(2)
    await cluster.settle()
    expect([cluster.offsets(2)[1], cluster.logged(key, 2).length]).toEqual([0, 1])
    await cluster.elect(2, [1, 2])
    await cluster.untilLocalStart(6)
    expect(await cluster.letters(1)).toBe('aaaaaaa')
  })

  it.each(['the bucket', 'the disk of an earlier leader'])(
    'keep their copy of a batch that %s has damaged in the first block of an object',
    async (culprit) => {
      const configs = { 'local.retention.bytes': '-2', 'segment.bytes': `${3 * BLOCK_BYTES}` }
      const cluster = await TieredCluster.with([1, 2], configs)
      const records = [{ key: null, value: Buffer.alloc(BLOCK_BYTES, 'a') }]
      await cluster.write(3, 'a', { records })
      await cluster.until(() => cluster.manifest?.endOffset === 2, 'the upload')
      const [segment] = cluster.manifest!.entries
      const key = objectKey(cluster.place, segment!, '.log')
      cluster.bucket.damage(key, 1_000)
      if (culprit !== 'the bucket') {
        const indexKey = objectKey(cluster.place, segment!, '.index')
        const stored = cluster.bucket.get(indexKey)!.body
        const { blocks, aborted } = decodeSegmentIndex(indexKey, stored, segment!)
        const checksum = crc32c(cluster.bucket.get(key)!.body, 0, blocks[0]!.sizeBytes)
        const changed = [{ ...blocks[0]!, checksum }, ...blocks.slice(1)]
        const index = encodeSegmentIndex(segment!, { blocks: changed, aborted })
        cluster.bucket.set(indexKey, Buffer.concat([index, stored.subarray(index.length)]))
      }
      cluster.bucket.faultOf = ({ operation }) => (operation === 'upload' ? 'fail' : undefined)
      cluster.alter({ 'local.retention.bytes': '1' })
      await cluster.settle()
      expect([cluster.offsets(1)[1], cluster.offsets(2)[1]]).toEqual([0, 0])
      cluster.bucket.faultOf = () => undefined
      await cluster.untilLocalStart(2, 1, 2)
      expect(cluster.manifest!.entries[0]!.id).not.toBe(segment!.id)
      expect(await cluster.letters()).toBe('aaa')
    },
  )

  it('upload a batch in place of a leader whose copy is damaged', async () => {
    const cluster = await TieredCluster.with([1, 2], {}, { settings: NO_SCRUB })
    cluster.bucket.outage = 'fail'
    await cluster.write(4)
    cluster.node(1).disk.flipBit(`/data/t-0/${'0'.repeat(20)}.log`, 2 * BATCH_BYTES - 2, 1)
    cluster.bucket.outage = undefined
    await cluster.untilLocalStart(3, 1, 2)
    expect([cluster.leaderId, await cluster.letters()]).toEqual([2, 'aaaa'])
  })

  it('keep their log while it has the last copy of a segment, although they are far behind', async () => {
    const cluster = await TieredCluster.with([1, 2], { 'local.retention.bytes': '-2' })
    await cluster.write(4)
    cluster.node(2).crash('process')
    await cluster.elect(1)
    cluster.alter({ 'local.retention.bytes': '1' })
    await cluster.write(6)
    await cluster.untilLocalStart(9)
    const key = objectKey(cluster.place, cluster.manifest!.entries[0]!, '.log')
    cluster.bucket.remove(key)
    cluster.alter({ 'local.retention.bytes': '-2' })
    await cluster.restart(2)
    await cluster.until(() => cluster.logged(key, 2).length > 0, 'it says why it waits')
    expect(cluster.offsets(2)).toEqual([0, 0, 4])
    await cluster.finish(cluster.node(1).deleteRecords('t', 3), 'DeleteRecords')
    await cluster.until(() => cluster.isInSync('t'), 'it is back')
  })

  it('a new one copies only the local part, with epochs, producers and open transactions', async () => {
    const configs = { 'local.retention.bytes': `${5 * BATCH_BYTES}` }
    const cluster = await TieredCluster.with([1], configs, { count: 2 })
    const idempotent = { producerId: 8, producerEpoch: 0, baseSequence: 0 }
    await cluster.write(1, 'p', idempotent)
    await cluster.restart(1)
    beginTransaction(cluster)
    await cluster.write(7)
    await cluster.settle()
    expect(cluster.manifest?.endOffset).toBe(0)
    abort(cluster)
    await cluster.write(3)
    await cluster.untilLocalStart(6)
    await addReplica(cluster, 2)
    expect(cluster.offsets(2)).toEqual([0, 6, 13])
    await cluster.restart(2)
    await cluster.until(() => cluster.isInSync('t'), 'it is back')
    expect(cluster.replica(2).log.epochs).toEqual(cluster.replica(1).log.epochs)
    await cluster.elect(2, [1, 2])
    await cluster.write(1, 'p', idempotent)
    expect(cluster.offsets()).toEqual([0, 6, 13])
    expect([await abortedAt(cluster, 1), await abortedAt(cluster, 7)]).toEqual([[1], [1]])
  })

  it('a new one waits for the bucket, and may start at its end', async () => {
    const settings = { 'follower.fetch.last.tiered.offset.enable': 'true' }
    const configs = { 'local.retention.bytes': `${6 * BATCH_BYTES}` }
    const cluster = await TieredCluster.with([1], configs, { count: 2, settings })
    await cluster.write(10)
    await cluster.untilLocalStart(3)
    cluster.bucket.outage = 'fail'
    cluster.controller.change('t', 0, { replicas: [1, 2] })
    await cluster.pass(12 * INTERVAL_MS)
    expect(cluster.offsets(2)).toEqual([0, 0, 0])
    expect(cluster.logged('the bucket does not answer', 2)).not.toEqual([])
    cluster.bucket.release()
    await cluster.until(() => cluster.isInSync('t'), 'the new replica is in sync')
    expect(cluster.offsets(2)).toEqual([0, 9, 10])
  })
})

describe('a new leader', () => {
  it('continues inside a segment of its own, and the old one cannot write any more', async () => {
    const cluster = await TieredCluster.with([1, 2], { 'local.retention.bytes': '-2' })
    await cluster.write(2)
    await cluster.finish(cluster.replica().log.tiering.seal(), 'a roll')
    await cluster.until(() => cluster.manifest?.endOffset === 2, 'the upload')
    cluster.bucket.faultOf = ({ operation, key }) =>
      operation === 'write' && key.endsWith('manifest') ? 'hang' : undefined
    await cluster.write(5, 'b')
    await cluster.until(() => cluster.bucket.hangingCalls === 1, 'a write that hangs')
    cluster.bucket.faultOf = () => undefined
    await cluster.elect(2, [1, 2])
    await cluster.until(() => cluster.manifest?.endOffset === 6, 'the next uploads')
    cluster.bucket.release()
    cluster.alter({ 'local.retention.bytes': '1' })
    await cluster.pass(12 * INTERVAL_MS)
    expect(cluster.manifest?.entries.map(({ endOffset }) => endOffset)).toEqual([2, 3, 6])
    expect(cluster.objects('.log')).toHaveLength(3)
    expect([cluster.offsets(1), cluster.offsets(2)]).toEqual([
      [0, 5, 7],
      [0, 6, 7],
    ])
    expect([await cluster.letters(1), await cluster.letters(2)]).toEqual(['aabbbbb', 'aabbbbb'])
  })

  /** Node 2 has four records, and then misses six that node 1 uploads and deletes. */
  async function behind(): Promise<TieredCluster> {
    const cluster = await TieredCluster.with([1, 2])
    await cluster.write(2)
    await cluster.finish(cluster.replica(2).log.tiering.seal(), 'a roll')
    await cluster.write(2)
    await cluster.untilLocalStart(2, 2)
    cluster.node(2).crash('power')
    await cluster.write(6, 'b')
    await cluster.untilLocalStart(9)
    cluster.node(1).crash('power')
    await cluster.restart(2)
    await cluster.elect(2)
    return cluster
  }

  it('after an unclean election sets aside what it lacks, and the old one follows', async () => {
    const cluster = await behind()
    const segments = cluster.objects('.log')
    await cluster.write(8, 'c')
    await cluster.untilLocalStart(11)
    await cluster.restart(1)
    await cluster.until(() => cluster.isInSync('t'), 'the old leader follows')
    await cluster.pass(12 * INTERVAL_MS)
    for (const id of [1, 2]) expect(await cluster.letters(id)).toBe('aaaacccccccc')
    expect(cluster.objects()).toEqual(expect.arrayContaining(segments))
    expect(cluster.logged('set aside')).toHaveLength(1)
  })

  it('uploads a missing segment again, although its own are cut elsewhere', async () => {
    const cluster = await TieredCluster.with([1, 2], { 'local.retention.bytes': '-2' })
    await cluster.write(1)
    await cluster.finish(cluster.replica(2).log.tiering.seal(), 'a roll')
    beginTransaction(cluster)
    await cluster.write(4, 'b')
    abort(cluster)
    await cluster.write(3, 'c')
    await cluster.settle()
    const letters = await cluster.letters()
    cluster.bucket.remove(cluster.objects('.log')[0]!)
    await cluster.elect(2, [1, 2])
    await cluster.pass(12 * INTERVAL_MS)
    expect(cluster.logged('a damaged object is replaced')).toHaveLength(1)
    cluster.alter({ 'local.retention.bytes': '1' })
    await cluster.until(() => cluster.offsets()[1]! > 3, 'local retention')
    expect([await cluster.letters(), await abortedAt(cluster, 1)]).toEqual([letters, [1]])
  })

  it('keeps the start of a segment that it has only in the bucket', async () => {
    const cluster = await TieredCluster.with([1, 2])
    await cluster.write(1)
    await cluster.finish(cluster.replica(2).log.tiering.seal(), 'a roll')
    await cluster.write(1)
    await cluster.until(() => cluster.isInSync('t'), 'both know the high watermark')
    cluster.isolate(2)
    await cluster.elect(1)
    await cluster.write(2, 'b')
    await cluster.untilLocalStart(1, 2)
    cluster.node(1).crash('power')
    await cluster.elect(2)
    await cluster.write(4, 'c')
    await cluster.untilLocalStart(4)
    expect(await cluster.letters()).toBe('aacccc')
    expect(cluster.manifest?.entries.map(({ endOffset }) => endOffset)).toEqual([1, 4])
  })

  /** The second election brings back node 1. */
  async function electedTwice(keepsObjects: boolean): Promise<TieredCluster> {
    const cluster = await behind()
    await cluster.write(3, 'c')
    await cluster.untilLocalStart(5)
    if (!keepsObjects) {
      cluster.bucket.remove(cluster.objects().find((key) => key.includes('/stray-'))!)
      await cluster.write(3, 'c')
      await cluster.pass(12 * INTERVAL_MS)
    }
    cluster.node(2).crash('power')
    await cluster.restart(1)
    await cluster.elect(1)
    await cluster.write(3, 'd')
    await cluster.untilLocalStart(12)
    return cluster
  }

  it('finds its records again after two unclean elections', async () => {
    const cluster = await electedTwice(true)
    expect(await cluster.letters()).toBe('aaaabbbbbbddd')
  })

  it('says which records two unclean elections have lost, and serves the others', async () => {
    const cluster = await electedTwice(false)
    expect(await cluster.letters()).toBe('aaaabddd')
    expect(cluster.logged('records are lost')).toEqual([
      expect.stringContaining('"fromOffset":4,"toOffset":9'),
    ])
  })
})

describe('a move to another log directory', () => {
  it('copies the local part, and keeps the log start, epochs and aborted transactions', async () => {
    const configs = { 'local.retention.bytes': `${5 * BATCH_BYTES}` }
    const cluster = await TieredCluster.with([1], configs)
    beginTransaction(cluster)
    await cluster.write(1)
    await cluster.restart(1)
    await cluster.write(6)
    abort(cluster)
    await cluster.write(1)
    await cluster.untilLocalStart(3)
    const { log } = cluster.replica()
    const to = DIRECTORIES.find((path) => !log.directory.startsWith(path))!
    await cluster.finish(cluster.node(1).process.replicas.moveReplica('t', 0, to), 'a move')
    await cluster.until(() => cluster.replica().log !== log, 'the end of the move')
    await cluster.settle()
    await cluster.restart(1)
    expect(cluster.replica().log.directory).toBe(`${to}/t-0`)
    expect([cluster.offsets(), cluster.replica().log.epochAt(0)]).toEqual([[0, 3, 10], 0])
    expect(await abortedAt(cluster, 4)).toEqual([0])
    await cluster.write(9)
    await cluster.untilLocalStart(12)
  })
})
