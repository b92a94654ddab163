import { dirname } from 'node:path'
import { OWN_CHECKPOINT } from '../../../broker/log/checkpoints/own-checkpoints.ts'
import { resetLog } from '../../../broker/log/deletion/reset-log.ts'
import { readMetaProperties } from '../../../broker/log/directories/meta-properties.ts'
import { isLogFile } from '../../../broker/log/directories/own-files.ts'
import {
  type PartitionReport,
  reportPartition,
} from '../../../broker/log/inspection/partition-report.ts'
import {
  type Repair,
  type RepairOptions,
  repairPartition,
} from '../../../broker/log/inspection/repair.ts'
import type { LogEnv } from '../../../broker/log/log-context.ts'
import { readKnownDirectories } from '../../../broker/log/recovery/missing-logs.ts'
import { fileName, strayFolderName } from '../../../broker/log/segments/file-names.ts'
import { imageRecords } from '../../../broker/metadata/image-records.ts'
import type { MetadataImage } from '../../../broker/metadata/metadata-image.ts'
import { votersOf } from '../../../broker/quorum/control-records.ts'
import { LogOrigin } from '../../../broker/quorum/log-origin.ts'
import { DamagedMetadataLog, MetadataLogError } from '../../../broker/quorum/metadata-log-error.ts'
import { MetadataStorage } from '../../../broker/quorum/metadata-storage.ts'
import { isNotedUnfinished, readQuorumState } from '../../../broker/quorum/quorum-state.ts'
import { checkSnapshots, SnapshotFiles } from '../../../broker/quorum/snapshot-files.ts'
import { BrokerConfig } from '../../../config/broker-config.ts'
import { CLUSTER_METADATA_FOLDER } from '../../../config/internal-topics.ts'
import type { Disk } from '../../../env/env.ts'
import { MemoryDisk } from '../../../env/memory/memory-disk.ts'
import { correctBatches, piecesOf } from './batch-correction.ts'
import { type IntactBatches, readIntactBatches } from './intact-batches.ts'
import { RebuiltMetadata } from './rebuilt-metadata.ts'
import { findStoredTopics } from './stored-topics.ts'

const PAGE = 'See "Damaged metadata" in docs/operating/recovery.md.'
const OF_CLUSTER = `This node belongs to a cluster. Start it while the other controllers run, and it copies their metadata. If there are none, restore a backup. ${PAGE}`
const CHOICE = `A backup loses what came after it. --give-up-damaged keeps the topics, and loses these changes of configs, ACLs or users. ${PAGE}`
const WARNINGS = [
  'PERMISSIONS MAY BE WIDER. An ACL that denies may be gone, and a deleted ACL, user, password or token may be back. Check them before clients connect.',
  'Retention and compaction are off where a topic is listed with new values, so its disk fills until you set them again.',
  `Other configs, quotas and mirrors may have their former values. ${PAGE}`,
]

export interface MetadataRepairOptions extends RepairOptions {
  readonly env: LogEnv
  /** The locked log directories. They may be those of several nodes. */
  readonly directories: readonly string[]
  /** Prints repairs, and warnings after them. */
  readonly tell: (repairs: readonly Repair[], warnings?: readonly string[]) => Promise<void>
}

/** Reports whether the folder is a metadata log of Ottla's. Kafka's has other records. */
export function isOwnMetadata(disk: Disk, folder: string): boolean {
  if (!folder.endsWith(CLUSTER_METADATA_FOLDER)) return false
  try {
    return (
      (disk.readWhole(`${folder}/${OWN_CHECKPOINT}`) ?? readQuorumState(disk, folder)) !== undefined
    )
  } catch (error) {
    if (error instanceof MetadataLogError) return isNotedUnfinished(disk, folder)
    throw error
  }
}

/** Repairs a metadata log, which unlike other logs cannot have gaps. */
export class MetadataRepair {
  readonly #folder: string
  readonly #options: MetadataRepairOptions
  /** The folder with the files as they were, once they are copied. */
  #copy: string | undefined

  constructor(folder: string, options: MetadataRepairOptions) {
    this.#folder = folder
    this.#options = options
  }

  /** Leaves metadata that a start accepts, or tells of a repair that is not done. */
  async run(): Promise<void> {
    try {
      await this.#repair()
    } catch (error) {
      if (!(error instanceof MetadataLogError)) throw error
      await this.#options.tell([{ file: 'metadata', text: error.message, isDone: false }])
    }
  }

  async #repair(): Promise<void> {
    const { disk, tell, giveUpDamaged } = this.#options
    await this.#correct(await reportPartition(disk, this.#folder, false))
    const report = await reportPartition(disk, this.#folder, false)
    const intact = readIntactBatches(disk, report)
    const rebuilt = new RebuiltMetadata(intact)
    const { nodeId, isAlone } = this.#nodeIn(rebuilt.image(), intact)
    if (intact.losses.length > 0) {
      const what = `${intact.losses.join(' and ')} cannot be read`
      if (!isAlone || !giveUpDamaged)
        throw new MetadataLogError(`${what}. ${isAlone ? CHOICE : OF_CLUSTER}`)
      await this.#giveUp(intact, rebuilt, nodeId)
    } else {
      // A single broker gets a snapshot in place of a log with damage that a snapshot covers.
      const isReplaced = isAlone && report.lost.length > 0
      if (!isReplaced) {
        await tell(await repairPartition(report, this.#options))
        const damage = await this.#tryStart(nodeId, isAlone)
        if (damage === undefined) return
        if (!isAlone) throw new MetadataLogError(`${damage.message}. ${OF_CLUSTER}`)
      }
      const text = `replaced by a snapshot, and nothing is lost; the former files are in ${await this.#keepCopy()}`
      await tell([{ file: 'metadata', text, isDone: true }])
    }
    await this.#replaceLog(intact, rebuilt.image())
    const damage = await this.#tryStart(nodeId, isAlone)
    if (damage !== undefined) throw damage
  }

  async #correct({ segments, knownEnd }: PartitionReport): Promise<void> {
    const { disk, tell } = this.#options
    const files = [
      ...checkSnapshots(disk, this.#folder).map(({ file }) => ({ file, from: 0, to: undefined })),
      ...segments.map(({ baseOffset: from }, at) => {
        return { file: fileName(from, '.log'), from, to: segments[at + 1]?.baseOffset ?? knownEnd }
      }),
    ]
    for (const { file, from, to } of files) {
      const bytes = this.#read(file)
      const offsets = correctBatches(bytes, from, to)
      if (offsets.length === 0) continue
      await this.#keepCopy()
      await disk.replaceWhole(`${this.#folder}/${file}`, bytes)
      const text = `a wrong byte is corrected in the batch at offset ${offsets.join(' and ')}`
      await tell([{ file, text, isDone: true }])
    }
  }

  /** Finds the node's id, and whether it is a single broker. Only that may decide what is true. */
  #nodeIn({ brokers, replicaCounts }: MetadataImage, intact: IntactBatches) {
    const { disk } = this.#options
    const { leaderId = -1 } = readQuorumState(disk, this.#folder) ?? {}
    const voters = latestVoters(intact)?.voters.map(({ id }) => id) ?? []
    const ids = new Set([leaderId, ...voters, ...brokers.keys(), ...replicaCounts.keys()])
    ids.delete(-1)
    const { nodeId = [...ids][0] ?? -1, directoryId = '' } =
      readMetaProperties(disk, dirname(this.#folder)) ?? {}
    const owner = [...brokers.values()].find(({ directoryIds }) =>
      directoryIds.includes(directoryId),
    )
    if (owner !== undefined && !ids.has(nodeId)) {
      throw new MetadataLogError(
        `meta.properties has node.id=${nodeId}, but the directory is that of node ${owner.brokerId}; correct that line`,
      )
    }
    return { nodeId, isAlone: ids.add(nodeId).size === 1 }
  }

  /** The operator is told before anything changes: after a crash, no damage may be left to find. */
  async #giveUp(intact: IntactBatches, rebuilt: RebuiltMetadata, nodeId: number): Promise<void> {
    const { disk, env, tell } = this.#options
    const directories = this.#ownDirectories()
    const topics = await findStoredTopics(disk, [...directories.values()])
    rebuilt.fillIn(
      { nodeId, directoryIds: [...directories.keys()], topics },
      intact.endOffset,
      env.random,
    )
    const copy = await this.#keepCopy()
    const texts = [
      ...intact.losses.map((what) => `${what} given up`),
      ...rebuilt.decisions.sort(),
      `the former files and this report are in ${copy}`,
    ]
    await disk.replaceWhole(
      `${copy}/report.txt`,
      Buffer.from([...texts, ...WARNINGS, ''].join('\n')),
    )
    await tell(
      texts.map((text) => ({ file: 'metadata', text, isDone: true })),
      WARNINGS,
    )
  }

  /** Returns the node's log directories by their ids. Any of them may have a topic that is lost. */
  #ownDirectories(): Map<string, string> {
    const { disk, directories } = this.#options
    const idOf = (path: string) => readMetaProperties(disk, path)?.directoryId ?? ''
    const first = dirname(this.#folder)
    const own = new Map([[idOf(first), first]])
    for (const [id, formerPath] of readKnownDirectories(disk, first)) {
      const path = own.get(id) ?? directories.find((each) => idOf(each) === id)
      if (path === undefined) {
        throw new MetadataLogError(
          `to find all topics, the repair needs all log directories of the node: also name the one that was at ${formerPath}`,
        )
      }
      own.set(id, path)
    }
    return own
  }

  async #replaceLog(intact: IntactBatches, image: MetadataImage): Promise<void> {
    const { disk, env } = this.#options
    const directory = this.#folder
    // The bucket knows the cluster by its origin, which only the first batch may still have.
    const origin = new LogOrigin(disk, directory)
    const [first] = piecesOf(this.#read(fileName(0, '.log')))
    origin.read()
    if (first?.isBatch) origin.beginsWith(first.bytes)
    await origin.commit()
    const former = checkSnapshots(disk, directory)
    const snapshots = new SnapshotFiles({ ...env, directory })
    const epoch =
      readQuorumState(disk, directory)?.leaderEpoch ??
      Math.max(0, intact.batches.at(-1)?.epoch ?? 0)
    // The snapshot ends beyond the log, so no node starts on a repair that was interrupted.
    const endOffset = intact.endOffset + 1
    await snapshots.write({ endOffset, epoch }, imageRecords(image), latestVoters(intact))
    await resetLog(env, directory, endOffset)
    for (const { file } of former) await disk.remove(`${directory}/${file}`)
    await disk.syncDirectory(directory)
  }

  /** Opens a copy in memory as a start does, and resolves to the damage that it refuses. */
  async #tryStart(nodeId: number, isAlone: boolean): Promise<DamagedMetadataLog | undefined> {
    const { disk, env } = this.#options
    const directory = dirname(this.#folder)
    const files = this.#names().map(
      (name) => [`${this.#folder}/${name}`, this.#read(name)] as const,
    )
    const storage = new MetadataStorage({
      env: { ...env, disk: new MemoryDisk(new Map(files)) },
      config: BrokerConfig.of({}),
      directory,
      clusterId:
        (readMetaProperties(disk, directory) ?? readQuorumState(disk, this.#folder))?.clusterId ??
        '',
      onProgress: () => undefined,
    })
    try {
      await storage.read(nodeId, isAlone)
      return undefined
    } catch (error) {
      if (error instanceof DamagedMetadataLog) return error
      throw error
    } finally {
      await storage.close()
    }
  }

  async #keepCopy(): Promise<string> {
    if (this.#copy !== undefined) return this.#copy
    const { disk, random } = this.#options.env
    const directory = dirname(this.#folder)
    this.#copy = `${directory}/${strayFolderName(CLUSTER_METADATA_FOLDER, random.bytes(16).toString('hex'))}`
    disk.makeDirectory(this.#copy)
    for (const name of this.#names())
      await disk.replaceWhole(`${this.#copy}/${name}`, this.#read(name))
    await disk.syncDirectory(directory)
    return this.#copy
  }

  #names(): string[] {
    return this.#options.disk
      .list(this.#folder)
      .filter(isLogFile)
      .map(({ name }) => name)
  }

  #read(name: string): Buffer {
    return Buffer.from(this.#options.disk.readWhole(`${this.#folder}/${name}`) ?? [])
  }
}

function latestVoters({ batches }: IntactBatches) {
  return batches
    .flatMap(({ control }) => control.flatMap((record) => votersOf(record) ?? []))
    .at(-1)
}
