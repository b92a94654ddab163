import { describe, expect, it } from 'vitest'
import { LOG_STARTS, RECOVERY_POINTS } from '../../../../src/broker/log/checkpoints/checkpoints.ts'
import { reportPartition } from '../../../../src/broker/log/inspection/partition-report.ts'
import { REMOTE_PART } from '../../../../src/broker/log/remote-part.ts'
import {
  fileName,
  LEADER_EPOCH_CHECKPOINT,
} from '../../../../src/broker/log/segments/file-names.ts'
import { PARTITION_METADATA } from '../../../../src/broker/log/segments/partition-metadata.ts'
import { BATCH_BYTES, INTERVAL_MS, TieredCluster } from './tiered-cluster.ts'

/** Returns what becomes of a file, or undefined if it is gone. */
type Fault = (content: Buffer, older: Buffer | undefined) => Buffer | undefined

const missing: Fault = () => undefined
const FAULTS: Readonly<Record<string, Fault>> = {
  missing,
  empty: () => Buffer.alloc(0),
  cut: (content) => content.subarray(0, content.length >> 1),
  older: (content, older) => older ?? content,
  // In `remote-part-checkpoint`, the log start becomes 9.
  flipped: (content) => Buffer.from(content.map((byte, at) => (at === 4 ? byte ^ 8 : byte))),
}

/** Stops a node, changes a file, whose name is relative to the partition's folder, and starts it. */
async function restartWith(cluster: TieredCluster, name: string, fault: Fault, older?: Buffer) {
  const node = cluster.node(1)
  const path = pathOf(cluster, name)
  await cluster.finish(node.stop(), 'a stop')
  const content = fault(node.disk.readWhole(path)!, older)
  const change = content ? node.disk.replaceWhole(path, content) : node.disk.remove(path)
  await cluster.finish(change, 'the fault')
  await cluster.restart(1)
}

function pathOf(cluster: TieredCluster, name: string): string {
  return `${cluster.replica(1).log.directory}/${name}`.replace(/[^/]+\/\.\.\//, '')
}

const LETTERS = 'aaaaaabbbbbbbbb'

/**
 * The log starts at 1. The bucket has it up to 15, and the disks from 9 to 16. Also returns an older
 * version of the file.
 */
async function filled(replicas: number[], name = REMOTE_PART) {
  const cluster = await TieredCluster.with(replicas, {
    'retention.ms': '-1',
    'local.retention.bytes': `${5 * BATCH_BYTES}`,
  })
  await cluster.write(7)
  // Replay would put the batches into one segment, since it does not know the topic's config.
  await cluster.finish(cluster.replica(1).log.flush(), 'a flush')
  await cluster.restart(1)
  await cluster.elect(1, replicas)
  await cluster.write(3, 'b')
  await cluster.untilLocalStart(3, ...replicas)
  const older = cluster.node(1).disk.readWhole(pathOf(cluster, name))
  await cluster.finish(cluster.node(1).deleteRecords('t', 1), 'DeleteRecords')
  await cluster.write(6, 'b')
  await cluster.untilLocalStart(9, ...replicas)
  await cluster.settle()
  return { cluster, older, segments: cluster.objects('.log') }
}

describe.each([[[1]], [[1, 2, 3]]])('with the replicas %j', (replicas) => {
  const names = [
    ...[REMOTE_PART, LEADER_EPOCH_CHECKPOINT, PARTITION_METADATA],
    ...[`../${LOG_STARTS}`, `../${RECOVERY_POINTS}`],
    ...(['.index', '.timeindex', '.snapshot'] as const).map((suffix) => fileName(9, suffix)),
  ]
  const cases = names.flatMap((name) => Object.keys(FAULTS).map((fault) => [name, fault] as const))

  it.each([...cases, [fileName(9, '.log'), 'missing']])(
    'a leader whose %s is %s serves all records, and deletes none',
    async (name, fault) => {
      const { cluster, older, segments } = await filled(replicas, name)
      await restartWith(cluster, name, FAULTS[fault]!, older)
      await cluster.elect(1, replicas)
      // Long enough for the search for orphans.
      await cluster.pass(12 * INTERVAL_MS)
      expect(cluster.objects('.log')).toEqual(segments)
      for (const id of replicas) expect(await cluster.letters(id)).toBe(LETTERS)
    },
  )

  it('a leader without the record of its start skips nothing while the bucket is away', async () => {
    const { cluster } = await filled(replicas)
    cluster.bucket.outage = 'fail'
    await restartWith(cluster, REMOTE_PART, missing)
    await cluster.restart(1)
    await cluster.elect(1, replicas)
    await cluster.settle()
    expect(replicas.map((id) => cluster.offsets(id)[0])).toEqual(
      [0, 1, 1].slice(0, replicas.length),
    )
    expect(cluster.logged('a file is missing').at(-1)).toContain(REMOTE_PART)
    cluster.bucket.release()
    await cluster.settle()
    expect(await cluster.letters()).toBe(LETTERS)
    cluster.bucket.outage = 'fail'
    await cluster.restart(1)
    expect(cluster.offsets(1)).toEqual([1, 9, 16])
  })

  it('a deletion of all that the bucket has is recorded without the bucket', async () => {
    const { cluster } = await filled(replicas)
    cluster.bucket.outage = 'fail'
    await cluster.finish(cluster.node(1).deleteRecords('t', 16), 'DeleteRecords')
    for (const id of replicas) await cluster.restart(id)
    for (const id of replicas) expect(cluster.offsets(id)).toEqual([16, 16, 16])
    await cluster.elect(replicas.at(-1)!, replicas)
    cluster.bucket.release()
    await cluster.until(() => cluster.objects('.log').length === 0, 'the objects are deleted')
  })
})

it('a log that became tiered after a deletion keeps its start', async () => {
  const cluster = await TieredCluster.with([1], { 'remote.storage.enable': 'false' })
  await cluster.write(10)
  await cluster.finish(cluster.node(1).deleteRecords('t', 4), 'DeleteRecords')
  cluster.bucket = cluster.newBucket()
  await cluster.finish(cluster.node(1).stop(), 'a stop')
  cluster.alter({ 'remote.storage.enable': 'true' })
  await cluster.restart(1)
  await cluster.untilLocalStart(9)
  expect([cluster.offsets(), await cluster.letters()]).toEqual([[4, 9, 10], 'aaaaaa'])
})

describe('`logs verify`', () => {
  async function reportWithout(cluster: TieredCluster, name: string) {
    const { disk } = cluster.node(1)
    const { directory } = cluster.replica().log
    await cluster.finish(cluster.node(1).stop(), 'a stop')
    await cluster.finish(disk.remove(`${directory}/${name}`), 'the loss')
    return cluster.finish(reportPartition(disk, directory, true), 'a report')
  }

  it('names the missing record of the log start', async () => {
    const { cluster } = await filled([1])
    expect(await reportWithout(cluster, REMOTE_PART)).toMatchObject({
      lostOffsets: 0,
      findings: [{ kind: 'note', file: REMOTE_PART, text: expect.stringContaining('1 to 8') }],
    })
  })

  it('and the start name a missing first segment, which the bucket then serves', async () => {
    const cluster = await TieredCluster.with([1], { 'local.retention.bytes': '-2' })
    await cluster.write(10)
    await cluster.settle()
    expect(await reportWithout(cluster, fileName(0, '.log'))).toMatchObject({
      lostOffsets: 3,
      findings: [{ kind: 'lost', text: expect.stringContaining('offsets 0 to 2') }],
    })
    await cluster.restart(1)
    await cluster.settle()
    expect(cluster.logged('stored batches are damaged')).toHaveLength(1)
    expect(await cluster.letters()).toHaveLength(10)
  })
})
