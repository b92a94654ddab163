import { dirname } from 'node:path'
import { describe, expect, it } from 'vitest'
import { CHECKPOINTS, SUMMARIES } from '../../../../src/broker/log/checkpoints/checkpoints.ts'
import { REMOTE_PART } from '../../../../src/broker/log/remote-part.ts'
import { PAGE_ENTRIES } from '../../../../src/broker/tiered/entry-tree.ts'
import { manifestKey } from '../../../../src/broker/tiered/object-keys.ts'
import { BATCH_BYTES, INTERVAL_MS, TieredCluster } from './tiered-cluster.ts'

// Several faults at once. test/slow/damage has each single fault of each object.

const SWEEP_MS = 12 * INTERVAL_MS
const ALL_LOCAL = { 'local.retention.bytes': '-2' }

/** The bucket has the offsets 0 to 8. Also returns its first manifest, which lists nothing. */
async function filled(configs = {}) {
  const cluster = await TieredCluster.with([1], configs)
  const key = manifestKey(cluster.place)
  await cluster.settle()
  const first = cluster.bucket.get(key)!.body
  await cluster.write(10)
  await cluster.settle()
  return { cluster, key, first, segments: cluster.objects('.log') }
}

/** Stops node 1, removes a file or the whole folder of its partition, and starts it. */
async function restartWithout(cluster: TieredCluster, name: string, meanwhile: () => unknown) {
  const path = cluster.replica(1).log.directory + name
  await cluster.finish(cluster.node(1).stop(), 'a stop')
  await cluster.finish(cluster.node(1).disk.remove(path), 'the loss')
  await meanwhile()
  await cluster.restart(1)
}

describe('a manifest is rebuilt', () => {
  it.each(['missing', 'older'])('if it is %s, and the log start is lost too', async (fault) => {
    const { cluster, key, first, segments } = await filled()
    await restartWithout(cluster, `/${REMOTE_PART}`, () =>
      fault === 'older' ? cluster.bucket.set(key, first) : cluster.bucket.remove(key),
    )
    await cluster.pass(SWEEP_MS)
    expect([cluster.objects('.log'), await cluster.letters()]).toEqual([segments, 'a'.repeat(10)])
  })

  it('up to a segment that is missing too, which is named and can be given up', async () => {
    const { cluster, key, segments } = await filled()
    for (const each of [key, segments[1]!]) cluster.bucket.remove(each)
    await cluster.write(3, 'b')
    await cluster.pass(SWEEP_MS)
    expect(cluster.logged('lacks the offsets 3 to 5')).toHaveLength(1)
    expect(cluster.objects()).toEqual(expect.arrayContaining([segments[0], segments[2]]))
    await cluster.finish(cluster.node(1).deleteRecords('t', 6), 'DeleteRecords')
    await cluster.untilLocalStart(12)
    expect(await cluster.letters()).toBe('aaaabbb')
  })

  it('without the segments of the log that a lost disk had, which stay', async () => {
    const { cluster, key, segments } = await filled()
    cluster.bucket.outage = 'fail'
    // With its checkpoints, the directory would know that the offsets were taken.
    const { disk } = cluster.node(1)
    const directory = dirname(cluster.replica(1).log.directory)
    await restartWithout(cluster, '', async () => {
      cluster.bucket.remove(key)
      for (const name of [...CHECKPOINTS, SUMMARIES]) {
        await cluster.finish(disk.remove(`${directory}/${name}`), 'the loss')
      }
    })
    await cluster.write(13, 'b')
    // The epoch is the same, so only their batches tell the two logs apart.
    await cluster.finish(cluster.node(1).stop(), 'a stop')
    cluster.bucket.release()
    await cluster.restart(1)
    await cluster.pass(SWEEP_MS)
    expect([cluster.offsets(), await cluster.letters()]).toEqual([[0, 12, 13], 'b'.repeat(13)])
    expect(cluster.objects()).toEqual(expect.arrayContaining(segments))
    expect(cluster.logged('set aside')).toHaveLength(1)
  })

  it('if it lists a page that retention has deleted since', async () => {
    const cluster = await TieredCluster.with([1], { 'segment.bytes': `${BATCH_BYTES}` })
    const key = manifestKey(cluster.place)
    await cluster.write(PAGE_ENTRIES + 3)
    await cluster.untilLocalStart(PAGE_ENTRIES + 2)
    const older = cluster.bucket.get(key)!.body
    await cluster.finish(cluster.node(1).deleteRecords('t', 60), 'DeleteRecords')
    await cluster.write(2, 'b')
    await cluster.untilLocalStart(PAGE_ENTRIES + 4)
    cluster.bucket.set(key, older)
    await cluster.restart(1)
    await cluster.settle()
    expect([cluster.objects('.page'), await cluster.letters()]).toEqual([[], 'aaaaaaabb'])
  })
})

describe('the sweep', () => {
  it('leaves what an older manifest does not list while nothing takes its place', async () => {
    const { cluster, key, first, segments } = await filled(ALL_LOCAL)
    cluster.alter({ 'remote.log.copy.disable': 'true' })
    cluster.bucket.set(key, first)
    await cluster.restart(1)
    await cluster.pass(SWEEP_MS)
    expect([cluster.manifest?.endOffset, cluster.objects('.log')]).toEqual([0, segments])
  })

  it('names a missing segment that no disk has, before a consumer meets it', async () => {
    const { cluster, segments } = await filled()
    cluster.bucket.remove(segments[1]!)
    await cluster.pass(SWEEP_MS)
    expect(cluster.logged(segments[1]!)).toEqual([
      expect.stringMatching(/ error .*"fromOffset":3,"toOffset":6/),
    ])
  })

  it('keeps the objects of a topic that is not tiered, unless they were given up', async () => {
    const { cluster, segments } = await filled(ALL_LOCAL)
    cluster.alter({ 'remote.storage.enable': 'false' })
    await cluster.pass(SWEEP_MS)
    expect(cluster.objects('.log')).toEqual(segments)
  })
})
