import type { MetadataRecord } from '#protocol'
import { LogManager } from '../../../src/broker/log/log-manager.ts'
import { MetadataStore } from '../../../src/broker/metadata/metadata-store.ts'
import type { RaftDriver } from '../../../src/broker/quorum/raft-driver.ts'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { soleVoter } from '../../unit/broker/quorum/sole-voter.ts'
import type { SimulatedDisk } from '../disk.ts'
import type { LostWrite } from '../disk-nodes.ts'
import { World } from '../world.ts'
import { simEnv } from './log-model.ts'
import { brokenAfter, worldlyDisk } from './worldly-disk.ts'

const CLUSTER_ID = 'AAAAAAAAAAAAAAAAAAAAAw'
const ID = 'AAAAAAAAAAAAAAAAAAAAAQ'
/** Takes a snapshot every few appends. */
const config = BrokerConfig.of({ 'metadata.log.max.record.bytes.between.snapshots': '600' })
const LIMIT_MS = 60_000

/** The promises about the metadata log at the time of a disk operation. */
export interface MetadataLogPoint {
  readonly operation: number
  readonly disk: SimulatedDisk
  /** Committed topics, and the one being added. */
  readonly committed: readonly string[]
  readonly pending: string | undefined
  readonly epoch: number
}

/**
 * Starts and stops a metadata log in the same order as a broker does: the log directory tells
 * whether the last stop was clean.
 */
async function start(world: World, disk: SimulatedDisk) {
  const store = new MetadataStore(CLUSTER_ID)
  const env = simEnv(world, disk)
  disk.makeDirectory('/data')
  await disk.syncDirectory('/')
  const foreignFolders = ['__cluster_metadata-0']
  const logs = await LogManager.open({
    env,
    config,
    directories: ['/data'],
    nodeId: 1,
    foreignFolders,
  })
  const metadataLog = soleVoter({
    env,
    config,
    directory: '/data',
    clusterId: CLUSTER_ID,
    nodeId: 1,
    directoryId: ID,
    wasClean: logs.wasClean,
    failed: (error) => world.fail(error),
  })
  await metadataLog.start(store)
  const stop = async () => logs.close(1, true, await metadataLog.stop())
  return { metadataLog, store, stop }
}

function topicRecord(index: number): MetadataRecord {
  const id = Buffer.alloc(16)
  id.writeInt32BE(index + 2, 12)
  return { type: 'TopicRecord', name: `topic-${index}`, topicId: id.toString('base64url') }
}

/** Appends, takes snapshots and restarts twice, and copies the disk at each operation. */
export async function metadataLogPoints(): Promise<MetadataLogPoint[]> {
  const world = new World(1)
  const disk = worldlyDisk(world)
  const points: MetadataLogPoint[] = []
  const committed: string[] = []
  let pending: string | undefined
  let epoch = 0
  disk.onOperation = (operation) => {
    const copy = disk.copy(operation)
    points.push({ operation, disk: copy, committed: [...committed], pending, epoch })
  }
  const run = async () => {
    for (let life = 0; life < 3; life++) {
      const { metadataLog, stop } = await start(world, disk)
      epoch = metadataLog.leaderEpoch
      for (let count = 0; count < 12; count++) {
        const index = life * 12 + count
        pending = `topic-${index}`
        await metadataLog.append([topicRecord(index)]).committed
        committed.push(pending)
        pending = undefined
      }
      await stop()
    }
  }
  await world.finish(run(), LIMIT_MS, 'the workload')
  return points
}

/**
 * Returns the promises that a crash at this point breaks, followed by a power cut in the next life.
 * After a killed process, that life finds files that are not on disk yet.
 */
export async function brokenMetadataLogBy(
  point: MetadataLogPoint,
  variant: LostWrite,
): Promise<string[]> {
  const afterCut = await brokenBy(point, variant, 'power cut')
  return [...afterCut, ...(await brokenBy(point, variant, 'kill'))]
}

function brokenBy(
  point: MetadataLogPoint,
  variant: LostWrite,
  crash: 'power cut' | 'kill',
): Promise<string[]> {
  return brokenAfter(
    point,
    `operation ${point.operation}, ${crash}, unsynced writes ${variant}`,
    (disk) => (crash === 'kill' ? disk.killProcess() : disk.cutPower(variant)),
    (world, disk) => examine(world, disk, point, variant),
  )
}

async function examine(
  world: World,
  disk: SimulatedDisk,
  point: MetadataLogPoint,
  variant: LostWrite,
): Promise<string[]> {
  const first = await start(world, disk)
  const broken = brokenIn(first, point)
  await first.metadataLog.append([topicRecord(1_000)]).committed
  disk.cutPower(variant)
  // The cut ends only the operations in flight. A snapshot between two of them goes on, and must
  // not reach the next life.
  const afterCut = worldlyDisk(world)
  afterCut.takeOver(disk)
  const { metadataLog, store, stop } = await start(world, afterCut)
  const committed = [...point.committed, 'topic-1000']
  const epoch = first.metadataLog.leaderEpoch
  broken.push(...brokenIn({ metadataLog, store }, { ...point, committed, epoch }))
  await stop()
  return broken
}

function brokenIn(
  { metadataLog, store }: { readonly metadataLog: RaftDriver; readonly store: MetadataStore },
  { committed, pending, epoch }: MetadataLogPoint,
): string[] {
  const broken: string[] = []
  if (metadataLog.leaderEpoch <= epoch) {
    broken.push(`leads in epoch ${metadataLog.leaderEpoch} after ${epoch}`)
  }
  const names = new Set(store.current.topicsByName.keys())
  for (const name of committed) if (!names.delete(name)) broken.push(`${name} is lost`)
  if (pending !== undefined) names.delete(pending)
  for (const name of names) broken.push(`nobody made ${name}`)
  return broken
}
