import { dirname } from 'node:path'
import { randomUuid } from '#protocol'
import { formatCheckpoint } from '../../broker/log/checkpoint-files.ts'
import { offsetOfName, partitionOfFolder } from '../../broker/log/file-names.ts'
import { CHECKPOINTS, CLEAN_SHUTDOWN } from '../../broker/log/log-directory.ts'
import { type MetaProperties, writeMetaProperties } from '../../broker/log/meta-properties.ts'
import { resetLog } from '../../broker/log/reset-log.ts'
import { LogOrigin } from '../../broker/quorum/log-origin.ts'
import {
  isNotedUnfinished,
  noteUnfinished,
  writeQuorumState,
} from '../../broker/quorum/quorum-state.ts'
import { SnapshotFiles } from '../../broker/quorum/snapshot-files.ts'
import { CLUSTER_METADATA_FOLDER } from '../../config/internal-topics.ts'
import type { Disk } from '../../env/env.ts'
import type { ChosenReplica } from './chosen-replicas.ts'
import type { ImportOptions } from './import-options.ts'
import type { KafkaMetadata } from './kafka-metadata.ts'
import { recordsOfOneNode } from './one-node.ts'

/** One after the other, each file would wait for its own sync. */
const COPIED_AT_ONCE = 8

/** The root of an ext4 volume has the first one, and the second one is the lock. */
const NO_CONTENT = /^(lost\+found|\.lock\..*)$/

export function contentOf(disk: Disk, to: string): readonly string[] {
  return disk.list(to).flatMap(({ name }) => (NO_CONTENT.test(name) ? [] : [name]))
}

/** Whether an import into this directory was interrupted. */
export function isUnfinished(disk: Disk, to: string): boolean {
  return isNotedUnfinished(disk, `${to}/${CLUSTER_METADATA_FOLDER}`)
}

export async function emptyDirectory(disk: Disk, to: string): Promise<void> {
  const names = contentOf(disk, to).filter((name) => name !== CLUSTER_METADATA_FOLDER)
  // If this is interrupted too, the rest must still be known as an unfinished import.
  for (const name of [...names, CLUSTER_METADATA_FOLDER]) await disk.remove(`${to}/${name}`)
}

/** Fills an empty data directory. Until the last step, no broker starts on it. */
export async function writeDirectory(
  options: ImportOptions,
  { clusterId, nodeId }: Pick<MetaProperties, 'clusterId' | 'nodeId'>,
  metadata: KafkaMetadata,
  replicas: readonly ChosenReplica[],
): Promise<void> {
  const { env, to } = options
  const { disk, random } = env
  const metadataFolder = `${to}/${CLUSTER_METADATA_FOLDER}`
  disk.makeDirectory(metadataFolder)
  await noteUnfinished(disk, metadataFolder)
  await copyPartitions(options, replicas)
  for (const name of CHECKPOINTS) {
    await disk.replaceWhole(`${to}/${name}`, formatCheckpoint(offsetLines(name, replicas)))
  }
  if (replicas.every(({ directory }) => directory.wasClean)) {
    await disk.replaceWhole(`${to}/${CLEAN_SHUTDOWN}`, Buffer.from('{"version":0}'))
  }
  const directoryId = randomUuid(random)
  await writeMetaProperties(disk, to, { clusterId, nodeId, directoryId })
  const { endOffset, epoch } = metadata
  const node = { nodeId, directoryId, incarnationId: randomUuid(random) }
  const snapshots = new SnapshotFiles({ ...env, directory: metadataFolder })
  await snapshots.write({ endOffset, epoch }, recordsOfOneNode(metadata, node))
  await resetLog(env, metadataFolder, endOffset)
  await new LogOrigin(disk, metadataFolder).invent(random)
  await disk.syncDirectory(to)
  await disk.syncDirectory(dirname(to))
  const nobody = { leaderId: -1, votedId: -1, votedDirectoryId: '' }
  await writeQuorumState(disk, metadataFolder, { clusterId, leaderEpoch: epoch, ...nobody })
}

async function copyPartitions(
  { env: { disk }, to, copyFile }: ImportOptions,
  replicas: readonly ChosenReplica[],
): Promise<void> {
  const files = filesToCopy(disk, to, replicas)
  // An error closes the generator, so that the other copies end too.
  const work = async () => {
    for (const [source, target] of files) await copyFile(source, target)
  }
  for (const ended of await Promise.allSettled(Array.from({ length: COPIED_AT_ONCE }, work))) {
    if (ended.status === 'rejected') throw ended.reason
  }
  for (const { folder } of replicas) await disk.syncDirectory(`${to}/${folder}`)
}

/** Creates the folders, and yields source and target of each file in them. */
function* filesToCopy(
  disk: Disk,
  to: string,
  replicas: readonly ChosenReplica[],
): Generator<readonly [source: string, target: string], undefined> {
  for (const { folder, directory } of replicas) {
    const source = `${directory.path}/${folder}`
    disk.makeDirectory(`${to}/${folder}`)
    const names = disk.list(source).map(({ name }) => name)
    for (const name of filesOf(names, directory.wasClean)) {
      yield [`${source}/${name}`, `${to}/${folder}/${name}`]
    }
  }
}

/**
 * Omits what a broker removes at its next start. After a crash that includes the indexes of the
 * last segment: Kafka reserves 10 MiB for each.
 */
function filesOf(names: readonly string[], wasClean: boolean): string[] {
  const last = names.findLast((name) => offsetOfName(name, '.log') !== undefined)?.slice(0, -4)
  const reserved = wasClean ? [] : [`${last}.index`, `${last}.timeindex`]
  return names.filter((name) => !/\.(deleted|cleaned|tmp)$/.test(name) && !reserved.includes(name))
}

function offsetLines(checkpoint: string, replicas: readonly ChosenReplica[]): string[] {
  return replicas.flatMap(({ folder, directory }) => {
    const offset = directory.offsets.get(checkpoint)?.get(folder)
    const { topic, partition } = partitionOfFolder(folder) ?? {}
    return offset === undefined ? [] : [`${topic} ${partition} ${offset}`]
  })
}
