import { describe, expect, it, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import { reportPartition } from '../../../../src/broker/log/inspection/partition-report.ts'
import { repairPartition } from '../../../../src/broker/log/inspection/repair.ts'
import { REMOTE_PART } from '../../../../src/broker/log/remote-part.ts'
import {
  fileName,
  LEADER_EPOCH_CHECKPOINT,
} from '../../../../src/broker/log/segments/file-names.ts'
import { PAGE_ENTRIES } from '../../../../src/broker/tiered/entry-tree.ts'
import { encodeManifest } from '../../../../src/broker/tiered/manifest.ts'
import { manifestKey } from '../../../../src/broker/tiered/object-keys.ts'
import { encodeOwner, firstOffsetOf, ownerKey } from '../../../../src/broker/tiered/owner.ts'
import { BATCH_BYTES, INTERVAL_MS, TieredCluster } from './tiered-cluster.ts'

/** One node with the offsets 0 to 8 in the bucket only, and 9 on its disk. */
async function tiered(configs: Record<string, string> = {}): Promise<TieredCluster> {
  const cluster = await TieredCluster.with([1], configs)
  await cluster.write(10)
  await cluster.untilLocalStart(9)
  return cluster
}

function lagOf(cluster: TieredCluster) {
  const [task] = cluster.node(1).process.replicas.remoteLogs?.tasks() ?? []
  return task?.lag
}

describe('uploads', () => {
  it('copy sealed segments unchanged, and free the disk without moving the log start', async () => {
    const cluster = await TieredCluster.with([1], { 'local.retention.bytes': '-2' })
    await cluster.write(10)
    await cluster.settle()
    const copies = cluster.objects('.log').map((key) => cluster.bucket.get(key)!.body)
    const local = await cluster.finish(cluster.node(1).bytes('t'), 'a read')
    expect(Buffer.concat(copies)).toEqual(local.subarray(0, 9 * BATCH_BYTES))
    expect(cluster.offsets()).toEqual([0, 0, 10])
    cluster.alter({ 'local.retention.bytes': `${4 * BATCH_BYTES}` })
    await cluster.settle()
    expect(cluster.offsets()).toEqual([0, 6, 10])
    expect(await cluster.letters()).toBe('a'.repeat(10))
  })

  it('only renew the lease while there is nothing to do', async () => {
    const cluster = await tiered()
    await cluster.pass(15 * INTERVAL_MS)
    const { length } = cluster.bucket.calls
    await cluster.pass(7.5 * INTERVAL_MS)
    const calls = cluster.bucket.calls
      .slice(length)
      .map(({ operation, key }) => `${operation} ${key}`)
    expect(calls).toEqual(['read cluster/owner', 'read cluster/lease-0', 'write cluster/lease-0'])
  })

  it('read no page to find that nothing has expired: the cache cannot hold one of each', async () => {
    const cluster = await TieredCluster.with([1], { 'segment.bytes': `${BATCH_BYTES}` })
    await cluster.write(PAGE_ENTRIES + 2)
    await cluster.untilLocalStart(PAGE_ENTRIES + 1)
    await cluster.pass(15 * INTERVAL_MS)
    expect(cluster.manifest?.entries[0]?.level).toBe(1)
    const reads = vi.spyOn(cluster.replica().remoteLog!.bucket.pages, 'entriesOf')
    await cluster.settle()
    expect(reads).not.toHaveBeenCalled()
  })

  it('write ever less for an idle partition whose segments close early', async () => {
    const cluster = await TieredCluster.with([1], { 'ottla.remote.roll.ms': `${INTERVAL_MS}` })
    await cluster.write(1)
    await cluster.pass(20 * INTERVAL_MS)
    const { sequence } = cluster.manifest!
    await cluster.pass(40 * INTERVAL_MS)
    expect([1, 2]).toContain(cluster.manifest!.sequence - sequence)
  })

  it('free a disk that is too full for the checkpoints', async () => {
    const cluster = await tiered()
    cluster.bucket.outage = 'fail'
    await cluster.write(9, 'b')
    await cluster.finish(cluster.replica().log.flush(), 'a sync')
    const { disk } = cluster.node(1)
    const mend = disk.inject({ operation: 'write', path: /checkpoint/, code: 'ENOSPC' })
    cluster.bucket.release()
    await cluster.untilLocalStart(18)
    mend()
    await cluster.restart(1)
    expect([cluster.offsets()[0], await cluster.letters()]).toEqual([0, 'aaaaaaaaaabbbbbbbbb'])
  })

  it('copy an old topic with the gaps that compaction has left', async () => {
    const configs = { 'remote.storage.enable': 'false', 'cleanup.policy': 'compact' }
    const settings = { 'log.cleaner.backoff.ms': '100' }
    const cluster = await TieredCluster.with([1], configs, { settings })
    for (const letter of 'abbbbbbbbbbcd') {
      const records = [{ key: Buffer.from(letter), value: Buffer.alloc(99, letter) }]
      await cluster.write(1, letter, { records })
    }
    await cluster.settle()
    const compacted = await cluster.letters()
    expect(compacted.length).toBeLessThan(8)
    cluster.alter({ 'cleanup.policy': 'delete', 'remote.storage.enable': 'true' })
    await cluster.untilLocalStart(12)
    expect([cluster.offsets(), await cluster.letters()]).toEqual([[0, 12, 13], compacted])
  })

  it('close a slow segment at its largest age, and say up to when the bucket is complete', async () => {
    const cluster = await TieredCluster.with([1], { 'ottla.remote.roll.ms': '5000' })
    const { clock } = cluster.node(1)
    await cluster.write(1)
    await cluster.pass(3_000)
    await cluster.write(1)
    const writtenMs = clock.now()
    expect(cluster.manifest?.endOffset).toBe(0)
    await cluster.until(() => cluster.manifest?.endOffset === 2, 'the upload', 2_100)
    expect(cluster.manifest?.completeMs).toBeGreaterThanOrEqual(writtenMs)
    await cluster.pass(12_000)
    expect(clock.now() - cluster.manifest!.completeMs).toBeLessThanOrEqual(6_000)
  })

  it('wait for remote.copy.lag.ms', async () => {
    const configs = { 'remote.copy.lag.ms': '5000', 'local.retention.bytes': '-2' }
    const cluster = await TieredCluster.with([1], configs)
    await cluster.write(4)
    await cluster.settle()
    expect(cluster.manifest?.endOffset).toBe(0)
    await cluster.until(() => cluster.manifest?.endOffset === 3, 'the upload', 4_000)
  })

  it('keep to the quota', async () => {
    const settings = { 'remote.log.manager.copy.max.bytes.per.second': `${3 * BATCH_BYTES}` }
    const cluster = await TieredCluster.with([1], {}, { settings })
    await cluster.write(31)
    const startMs = cluster.world.nowMs
    await cluster.untilLocalStart(30)
    expect(cluster.world.nowMs - startMs).toBeGreaterThan(8_000)
    expect(cluster.world.nowMs - startMs).toBeLessThan(13_000)
  })

  it.each(['fail', 'hang'] as const)('delete nothing while calls %s, and say so', async (fault) => {
    const cluster = await tiered()
    cluster.bucket.outage = fault
    await cluster.write(6)
    await cluster.pass(70_000)
    expect(cluster.offsets()).toEqual([0, 9, 16])
    expect(lagOf(cluster)).toMatchObject({ bytes: 6 * BATCH_BYTES, segments: 2 })
    expect(lagOf(cluster)?.ms).toBeGreaterThan(70_000)
    expect(cluster.logged('has failed')).toHaveLength(fault === 'fail' ? 1 : 0)
    expect(cluster.logged('uploads are behind')).toEqual([
      expect.stringContaining('"lagSegments":2'),
    ])
    cluster.bucket.release()
    await cluster.untilLocalStart(15)
    await cluster.settle()
    expect(cluster.logged('caught up')).toHaveLength(1)
  })

  it.each(['lose answer', 'late', 'repeat', 'fail'] as const)(
    'upload each segment once if writes of the manifest %s',
    async (fault) => {
      const cluster = await tiered()
      let left = 2
      cluster.bucket.faultOf = ({ operation, key }) =>
        operation === 'write' && key.endsWith('manifest') && left-- > 0 ? fault : undefined
      await cluster.write(6, 'b')
      await cluster.untilLocalStart(15)
      await cluster.settle()
      expect(cluster.objects('.log')).toHaveLength(5)
      expect(await cluster.letters()).toBe('aaaaaaaaaabbbbbb')
    },
  )

  it('refuse a store that ignores conditions, with one error', async () => {
    const cluster = await tiered()
    cluster.bucket.ignoresConditions = true
    await cluster.restart(1)
    await cluster.write(6)
    await cluster.pass(10 * INTERVAL_MS)
    expect(cluster.offsets()).toEqual([0, 9, 16])
    expect(cluster.logged(' error ')).toEqual([expect.stringContaining('ignores the conditions')])
  })

  it('stop, as does all deletion, once the cluster has been restored elsewhere', async () => {
    const cluster = await tiered()
    const { bucket, place } = cluster
    const restored = { ...cluster.manifest!, leaderEpoch: 10_000, metadataOffset: firstOffsetOf(1) }
    bucket.set(manifestKey(place), encodeManifest(restored))
    bucket.set(ownerKey('cluster'), encodeOwner({ generation: 1, origin: 'new', sinceMs: 0 }))
    const before = cluster.objects()
    await cluster.write(6)
    await cluster.finish(cluster.node(1).deleteRecords('t', 6), 'DeleteRecords')
    await cluster.pass(15 * INTERVAL_MS)
    expect(cluster.offsets()).toEqual([6, 9, 16])
    cluster.controller.delete('t')
    await cluster.settle()
    expect([cluster.objects(), cluster.manifest]).toEqual([before, restored])
    expect(cluster.logged('this cluster is fenced: it uploads', 1)).toHaveLength(1)
  })
})

describe('deletion across both tiers', () => {
  it('DeleteRecords needs no bucket, survives a power cut, and the objects follow', async () => {
    const cluster = await tiered()
    cluster.bucket.outage = 'hang'
    const answer = await cluster.finish(cluster.node(1).deleteRecords('t', 4), 'DeleteRecords')
    expect(answer).toMatchObject({ errorCode: ErrorCode.NONE, lowWatermark: 4 })
    await cluster.restart(1)
    expect(cluster.offsets()).toEqual([4, 9, 10])
    cluster.bucket.release()
    await cluster.settle()
    expect([cluster.objects('.log').length, await cluster.letters()]).toEqual([2, 'aaaaaa'])
    await cluster.finish(cluster.node(1).deleteRecords('t', 10), 'DeleteRecords')
    await cluster.write(4, 'b')
    await cluster.untilLocalStart(12)
    expect(cluster.manifest).toMatchObject({ logStartOffset: 10, endOffset: 12 })
    expect([cluster.objects('.log').length, await cluster.letters()]).toEqual([1, 'bbbb'])
  })

  it('retention.bytes counts both tiers, and opens pages as far as needed', async () => {
    const cluster = await TieredCluster.with([1], { 'segment.bytes': `${BATCH_BYTES}` })
    await cluster.write(PAGE_ENTRIES + 7)
    await cluster.untilLocalStart(PAGE_ENTRIES + 6)
    expect(cluster.manifest?.entries.map(({ level }) => level)).toEqual([1, 0, 0, 0, 0, 0, 0])
    await cluster.pass(12 * INTERVAL_MS)
    expect(await cluster.letters()).toHaveLength(PAGE_ENTRIES + 7)
    cluster.alter({ 'retention.bytes': `${20 * BATCH_BYTES}` })
    await cluster.settle()
    expect(await cluster.letters()).toHaveLength(20)
    expect(cluster.objects()).toHaveLength(2 * 19 + 1)
  })

  it('retention.ms deletes in order, and old records on the disk take no newer ones along', async () => {
    const configs = { 'retention.ms': '20000', 'local.retention.ms': '1' }
    const cluster = await TieredCluster.with([1], configs)
    await cluster.write(10)
    await cluster.untilLocalStart(10)
    cluster.bucket.outage = 'fail'
    await cluster.write(4, 'b', { timestampMs: 1 })
    await cluster.pass(5_000)
    expect(cluster.offsets()).toEqual([0, 10, 14])
    // The bucket is not needed to know that its records have expired.
    await cluster.until(() => cluster.offsets()[0] === 14, 'retention')
    cluster.bucket.release()
    await cluster.until(() => cluster.objects().length === 1, 'the deletion of the objects')
  })

  it('remote.log.copy.disable keeps what the bucket has, and adds nothing', async () => {
    const cluster = await tiered()
    cluster.alter({ 'remote.log.copy.disable': 'true', 'local.retention.bytes': '-2' })
    await cluster.write(6)
    await cluster.settle()
    expect([cluster.manifest?.endOffset, (await cluster.letters()).length]).toEqual([9, 16])
  })

  it('disabling moves the log start and empties the bucket; enabling starts there', async () => {
    const cluster = await tiered()
    cluster.alter({ 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' })
    await cluster.write(6, 'b')
    await cluster.settle()
    expect([cluster.offsets(), cluster.objects().length]).toEqual([[9, 9, 16], 1])
    cluster.alter({ 'remote.storage.enable': 'true' })
    await cluster.untilLocalStart(15)
    expect(await cluster.letters()).toBe('abbbbbb')
  })

  it.each([false, true])('a deleted topic leaves no object (crash: %s)', async (crashes) => {
    const cluster = await tiered()
    if (crashes) cluster.node(1).crash('power')
    cluster.controller.delete('t')
    if (crashes) await cluster.restart(1)
    await cluster.until(() => cluster.objects().length === 0, 'the deletion', INTERVAL_MS)
  })

  it.each([
    ['stays if it is newer than the metadata', { metadataOffset: 1_000 }, true, 0],
    ['stays if an older copy of the metadata has grown past it', {}, true, 1],
    ['goes if another node has begun to delete it', { isDeleted: true }, false, 0],
  ])('an unknown topic %s', async (_, fields, stays, warnings) => {
    const cluster = await tiered()
    const other = { ...cluster.manifest!, topicId: 'N'.repeat(22), ...fields }
    cluster.bucket.set(manifestKey(other), encodeManifest(other))
    await cluster.restart(1)
    await cluster.settle()
    const expected = stays ? encodeManifest(other) : undefined
    expect(cluster.bucket.get(manifestKey(other))?.body).toEqual(expected)
    expect(cluster.logged('deletion is not on record')).toHaveLength(warnings)
  })

  it('orphans go, but not those of later leaders or beyond the manifest, nor foreign objects', async () => {
    const cluster = await tiered()
    const own = cluster.objects()
    const keyOf = (epoch: number, offset = 6) =>
      `cluster/${cluster.place.topicId}/0/${'0'.repeat(19)}${offset}-${epoch}-${'f'.repeat(16)}.log`
    const kept = [
      keyOf(99),
      keyOf(0, 9),
      keyOf(0, 3),
      `cluster/${cluster.place.topicId}/0/notes.txt`,
    ]
    const { body } = cluster.bucket.get(cluster.objects('.log')[2])!
    for (const key of [keyOf(0), ...kept]) cluster.bucket.set(key, body)
    cluster.bucket.set(keyOf(0, 3), Buffer.alloc(100, 'foreign'))
    await cluster.restart(1)
    await cluster.pass(12 * INTERVAL_MS)
    expect(cluster.objects()).toEqual([...own, ...kept].sort())
  })
})

describe('a start', () => {
  it('keeps log start, epochs and producers without the bucket', async () => {
    const cluster = await TieredCluster.with([1], { 'local.retention.ms': '1' })
    const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 }
    await cluster.write(1, 'p', producer)
    await cluster.restart(1)
    await cluster.write(3)
    await cluster.untilLocalStart(4)
    const epochs = [...cluster.replica().log.epochs]
    expect(epochs).toHaveLength(2)
    cluster.bucket.outage = 'hang'
    await cluster.restart(1)
    expect(cluster.replica().log.epochs.slice(0, -1)).toEqual(epochs)
    await cluster.write(1, 'p', producer)
    expect(cluster.offsets()).toEqual([0, 4, 4])
  })

  it('with an empty bucket gives errors and changes nothing, until the right one is back', async () => {
    const cluster = await tiered()
    const { bucket } = cluster
    cluster.bucket = cluster.newBucket()
    await cluster.restart(1)
    cluster.controller.create('new', [[1]], { 'remote.storage.enable': 'true' })
    await cluster.write(6)
    await cluster.settle()
    expect([cluster.offsets(), cluster.bucket.keys()]).toEqual([[0, 9, 16], []])
    expect(cluster.logged(' error ')).toEqual([expect.stringContaining('lacks the offsets 0 to 8')])
    await expect(cluster.letters()).rejects.toMatchObject({ code: ErrorCode.KAFKA_STORAGE_ERROR })
    cluster.bucket = bucket
    await cluster.restart(1)
    await cluster.untilLocalStart(15)
    expect(await cluster.letters()).toHaveLength(16)
  })

  it('with an empty bucket goes on once the records are given up', async () => {
    const cluster = await tiered()
    cluster.bucket = cluster.newBucket()
    await cluster.restart(1)
    await cluster.write(3, 'b')
    await cluster.settle()
    await cluster.finish(cluster.node(1).deleteRecords('t', 9), 'DeleteRecords')
    await cluster.untilLocalStart(12)
    expect(await cluster.letters()).toBe('abbb')
  })

  it('without a bucket keeps the log start and all records, and says what is missing', async () => {
    const cluster = await tiered()
    Object.assign(cluster, { bucket: undefined })
    await cluster.restart(1)
    await cluster.write(6)
    await cluster.settle()
    expect(cluster.offsets()).toEqual([0, 9, 16])
    expect(cluster.logged('ottla.remote.storage.url is not set')).toHaveLength(1)
  })

  it('from an older copy of the disk keeps the newer records in the bucket aside', async () => {
    const cluster = await tiered({ 'local.retention.bytes': `${BATCH_BYTES}` })
    const { disk } = cluster.node(1)
    await cluster.finish(cluster.node(1).stop(), 'a stop')
    const copy = disk.files().map((path) => [path, disk.readWhole(path)!] as const)
    await cluster.restart(1)
    await cluster.write(6, 'b')
    await cluster.untilLocalStart(15)
    const { directory } = cluster.replica().log
    const segments = cluster.objects('.log')
    await cluster.finish(cluster.node(1).stop(), 'a stop')
    await cluster.finish(disk.remove(directory), 'the loss')
    disk.makeDirectory(directory)
    for (const [path, content] of copy) await cluster.finish(disk.replaceWhole(path, content), path)
    await cluster.restart(1)
    await cluster.write(3, 'c')
    await cluster.pass(12 * INTERVAL_MS)
    expect([cluster.offsets(), await cluster.letters()]).toEqual([[0, 12, 13], 'aaaaaaaaaaccc'])
    expect(cluster.objects()).toEqual(expect.arrayContaining(segments))
    expect(cluster.logged('set aside')).toHaveLength(1)
  })

  it('takes log start and epochs from the bucket if the folder has lost them', async () => {
    const cluster = await tiered()
    await cluster.finish(cluster.node(1).deleteRecords('t', 4), 'DeleteRecords')
    await cluster.settle()
    const { directory } = cluster.replica().log
    const { disk } = cluster.node(1)
    await cluster.finish(cluster.node(1).stop(), 'a stop')
    const report = () => cluster.finish(reportPartition(disk, directory, true), 'a report')
    expect((await report()).findings).toEqual([
      { kind: 'note', file: REMOTE_PART, text: expect.stringContaining('offsets 4 to 8') },
    ])
    await cluster.finish(
      disk.replaceWhole(`${directory}/${REMOTE_PART}`, Buffer.alloc(9)),
      'damage',
    )
    expect((await report()).findings).toMatchObject([{ kind: 'note', file: REMOTE_PART }])
    await cluster.restart(1)
    await cluster.settle()
    expect([cluster.offsets(), cluster.replica().log.epochAt(4)]).toEqual([[4, 9, 10], 0])
  })

  it('after `logs repair` uploads the rest of a damaged segment, and keeps the log start', async () => {
    const cluster = await tiered()
    await cluster.restart(1)
    cluster.bucket.outage = 'fail'
    await cluster.write(6, 'b')
    const { directory, epochs } = cluster.replica().log
    const { disk } = cluster.node(1)
    await cluster.finish(cluster.node(1).stop(), 'a stop')
    disk.flipBit(`${directory}/${fileName(9, '.log')}`, BATCH_BYTES + 100, 1)
    const damage = disk.replaceWhole(`${directory}/${LEADER_EPOCH_CHECKPOINT}`, Buffer.alloc(9))
    await cluster.finish(damage, 'damage')
    cluster.bucket.release()
    await cluster.restart(1)
    await cluster.settle()
    expect(cluster.offsets()).toEqual([0, 9, 16])
    expect(cluster.logged('has failed').at(-1)).toContain('damaged batch in')
    await cluster.finish(cluster.node(1).stop(), 'a stop')
    const report = await cluster.finish(reportPartition(disk, directory, true), 'a report')
    const options = { disk, giveUpDamaged: true, indexIntervalBytes: 4096 }
    await cluster.finish(repairPartition(report, options), 'the repair')
    await cluster.restart(1)
    await cluster.untilLocalStart(15)
    expect([cluster.offsets(), await cluster.letters()]).toEqual([[0, 15, 16], 'aaaaaaaaaabbbbb'])
    expect(cluster.replica().log.epochs[0]).toEqual(epochs[0])
  })

  it.each([true, false])(
    'without its folder sets the bucket aside (new epoch: %s)',
    async (isNew) => {
      const cluster = await tiered()
      const { directory } = cluster.replica().log
      const segments = cluster.objects('.log')
      await cluster.finish(cluster.node(1).stop(), 'a stop')
      await cluster.finish(cluster.node(1).disk.remove(directory), 'the loss')
      await cluster.finish(cluster.node(1).disk.remove('/data/log-summary-checkpoint'), 'the loss')
      cluster.bucket.outage = 'fail'
      await cluster.restart(1)
      if (!isNew) {
        const { leaderEpoch } = cluster.replica()
        const same = {
          ...cluster.manifest!,
          leaderEpoch,
          epochs: [{ epoch: leaderEpoch, startOffset: 0 }],
        }
        cluster.bucket.set(manifestKey(same), encodeManifest(same))
      }
      await cluster.write(4, 'b')
      cluster.bucket.release()
      await cluster.pass(12 * INTERVAL_MS)
      expect([cluster.offsets(), await cluster.letters()]).toEqual([[0, 3, 4], 'bbbb'])
      expect(cluster.objects()).toEqual(expect.arrayContaining(segments))
      expect(cluster.logged('set aside')).toEqual([expect.stringContaining('stray-manifest-')])
    },
  )
})
