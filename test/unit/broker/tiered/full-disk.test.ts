import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { BALLAST } from '../../../../src/broker/log/directories/ballast.ts'
import { isLogFile } from '../../../../src/broker/log/directories/own-files.ts'
import { REMOTE_PART } from '../../../../src/broker/log/remote-part.ts'
import { fileName } from '../../../../src/broker/log/segments/file-names.ts'
import { BATCH_BYTES, TieredCluster } from './tiered-cluster.ts'

const ROOM = Number.MAX_SAFE_INTEGER
const markerOf = (offset: number) => fileName(offset, '.remote-start')

/** The log has 16 records, and the bucket those up to 15. The bucket then fails. */
async function withoutBucket(localStart: 0 | 9 = 9) {
  const cluster = await TieredCluster.with([1], {
    'retention.ms': '-1',
    'local.retention.bytes': localStart === 0 ? '-2' : `${5 * BATCH_BYTES}`,
  })
  await cluster.write(16)
  await cluster.settle()
  await cluster.untilLocalStart(localStart)
  expect(cluster.manifest).toMatchObject({ logStartOffset: 0, endOffset: 15 })
  cluster.bucket.outage = 'fail'
  return cluster
}

async function deleteBelow(cluster: TieredCluster, offset: number) {
  const deleted = cluster.node(1).deleteRecords('t', offset)
  return (await cluster.finish(deleted, 'DeleteRecords')).errorCode
}

/** The files that record the log start. */
function startFiles(cluster: TieredCluster) {
  const entries = cluster.node(1).disk.list(cluster.replica(1).log.directory)
  const names = entries.filter(isLogFile).map(({ name }) => name)
  return names.filter((name) => name === REMOTE_PART || name.endsWith('.remote-start'))
}

async function expireOnFullDisk(cluster: TieredCluster) {
  cluster.node(1).disk.capacityBytes = 0
  cluster.alter({ 'retention.bytes': '1', 'local.retention.bytes': '1' })
  await cluster.untilLocalStart(15)
  cluster.alter({ 'retention.bytes': '-1' })
}

/** Cuts the power, and gives the node room and its bucket. The log must start at `offset`. */
async function expectStartAfterPowerCut(cluster: TieredCluster, offset: number) {
  cluster.node(1).crash('power')
  cluster.node(1).disk.capacityBytes = ROOM
  await cluster.restart(1)
  expect(cluster.offsets(1)[0]).toBe(offset)
  cluster.bucket.release()
  await cluster.elect(1)
  await cluster.settle()
  expect(cluster.offsets(1)[0]).toBe(offset)
  expect(cluster.manifest?.logStartOffset).toBe(offset)
  expect(await cluster.letters()).toHaveLength(16 - offset)
}

describe('on a full disk, while the bucket is away', () => {
  it.each([0, 9] as const)('what retention deletes from %i on stays deleted', async (start) => {
    const cluster = await withoutBucket(start)
    await expireOnFullDisk(cluster)
    expect(startFiles(cluster)).toEqual([markerOf(15)])
    await expectStartAfterPowerCut(cluster, 15)
    expect(cluster.objects('.log')).toEqual([])
  })

  it.each([5, 12])('a deletion that fails does not undo the one below %i', async (offset) => {
    const cluster = await withoutBucket()
    expect(await deleteBelow(cluster, offset)).toBe(ErrorCode.NONE)
    cluster.node(1).disk.capacityBytes = 0
    for (const later of [15, 15, 14]) {
      expect(await deleteBelow(cluster, later)).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
      expect(startFiles(cluster)).toEqual([markerOf(later)])
    }
    await expectStartAfterPowerCut(cluster, Math.max(offset, 9))
  })

  it('a deletion succeeds although no inode is left', async () => {
    const cluster = await withoutBucket()
    const { disk } = cluster.node(1)
    disk.capacityBytes = 2 ** 24
    await cluster.until(() => disk.files().some((file) => file.includes(`${BALLAST}-`)), 'ballast')
    disk.capacityFiles = disk.files().length
    expect(await deleteBelow(cluster, 13)).toBe(ErrorCode.NONE)
    await expectStartAfterPowerCut(cluster, 13)
  })

  it('a disk that refuses even the new name keeps the former log start', async () => {
    const cluster = await withoutBucket()
    expect(await deleteBelow(cluster, 5)).toBe(ErrorCode.NONE)
    const { disk } = cluster.node(1)
    disk.capacityBytes = 0
    const allow = disk.inject({ operation: 'rename', code: 'ENOSPC' })
    expect(await deleteBelow(cluster, 15)).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
    allow()
    await expectStartAfterPowerCut(cluster, 5)
  })

  it('the next checkpoint replaces the marker, also if a crash leaves both', async () => {
    const cluster = await withoutBucket()
    await expireOnFullDisk(cluster)
    await expectStartAfterPowerCut(cluster, 15)
    await cluster.write(6)
    await cluster.untilLocalStart(21)
    expect(startFiles(cluster)).toEqual([REMOTE_PART])

    const path = `${cluster.replica(1).log.directory}/${markerOf(21)}`
    await cluster.finish(cluster.node(1).disk.replaceWhole(path, Buffer.alloc(0)), 'a marker')
    await cluster.restart(1)
    await cluster.elect(1)
    expect(cluster.offsets(1)).toEqual([15, 21, 22])
    cluster.node(1).disk.capacityBytes = 0
    await deleteBelow(cluster, 22)
    expect(startFiles(cluster)).toEqual([markerOf(22)])
  })
})
