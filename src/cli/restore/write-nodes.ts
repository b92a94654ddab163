import { type MetadataRecord, randomUuid } from '#protocol'
import { sideBySide } from '../../base/side-by-side.ts'
import { removeLogFolder } from '../../broker/log/directories/own-files.ts'
import { fileName, folderName } from '../../broker/log/segments/file-names.ts'
import {
  formatPartitionMetadata,
  PARTITION_METADATA,
} from '../../broker/log/segments/partition-metadata.ts'
import { firstOffsetOf } from '../../broker/tiered/owner.ts'
import { writeRestoredPartition } from '../../broker/tiered/restored-partition.ts'
import { CLUSTER_METADATA_FOLDER } from '../../config/internal-topics.ts'
import { formatStoredSettings, RESTORED_SETTINGS } from '../../config/stored-settings.ts'
import type { Disk } from '../../env/env.ts'
import { baseOffsetOf, stampOffset } from '../../records/batch.ts'
import { CLUSTER_FILE, type ClusterFile } from '../local-cluster/cluster-file.ts'
import { beginDirectory, finishDirectory, registrationOf } from '../new-directory.ts'
import type { NewOwner } from './claim-bucket.ts'
import { Placement } from './new-metadata.ts'
import { EPOCH_JUMP, type Plan, type PlannedPartition } from './plan.ts'
import { AT_ONCE, type Layout, type RestoreOptions } from './restore-options.ts'

export function directoryOf(to: string, { isCluster }: Layout, nodeId: number): string {
  return isCluster ? `${to}/node-${nodeId}/data` : to
}

/** Fills a directory that `fillDirectory` has begun. All replicas get identical content. */
export async function writeNodes(
  options: RestoreOptions,
  plan: Plan,
  { generation, origin }: NewOwner,
  restored: readonly MetadataRecord[],
): Promise<void> {
  const { env, to, layout, storeSettings, asOfMs } = options
  const { disk, random } = env
  const { clusterId } = plan
  const nodes = [...layout.brokerIds, ...layout.controllerIds].map((nodeId) => ({
    nodeId,
    directoryId: randomUuid(random),
    incarnationId: randomUuid(random),
    path: directoryOf(to, layout, nodeId),
  }))
  const rehearsal = options.isRehearsal ? [['ottla.rehearsal', 'true'] as const] : []
  const settings = formatStoredSettings('restore', [
    ...rehearsal,
    ...(asOfMs === undefined ? [] : [['ottla.rehearsal.as.of.ms', String(asOfMs)] as const]),
    ...storeSettings,
    ...plan.backup.settings,
  ])
  for (const { path } of nodes) {
    await beginDirectory(disk, path)
    await disk.replaceWhole(`${path}/${RESTORED_SETTINGS}`, settings)
  }
  await writeReplicas(options, plan)
  const endOffset = firstOffsetOf(generation)
  const brokers = nodes.slice(0, layout.brokerIds.length)
  const records = [...brokers.map((node) => registrationOf(node, endOffset)), ...restored]
  // The epoch jumps, so that a controller of the old cluster that returns wins no election.
  const metadata = { clusterId, origin, endOffset, epoch: generation * EPOCH_JUMP, records }
  for (const node of nodes) await finishDirectory(env, node.path, node, metadata)
  if (!layout.isCluster) return
  // The unfinished mark goes first, so that no later restore erases a cluster that has run.
  await removeLogFolder(disk, `${to}/${CLUSTER_METADATA_FOLDER}`)
  const file: ClusterFile = { clusterId }
  await disk.replaceWhole(`${to}/${CLUSTER_FILE}`, Buffer.from(`${JSON.stringify(file)}\n`))
}

/** Writes the replicas' folders. The broker creates those of partitions without records. */
async function writeReplicas(
  { env: { disk }, to, layout, onProgress }: RestoreOptions,
  { topics }: Plan,
): Promise<void> {
  const placement = new Placement(topics, layout.brokerIds)
  const filled = topics.flatMap((topic) =>
    topic.partitions.flatMap((partition) =>
      partition.tiered || partition.copied ? { topic, partition } : [],
    ),
  )
  let done = 0
  await sideBySide(filled, AT_ONCE, async ({ topic, partition }) => {
    const { index, tiered } = partition
    for (const nodeId of placement.replicasOf(topic, index)) {
      const folder = `${directoryOf(to, layout, nodeId)}/${folderName(topic.name, index)}`
      if (tiered === undefined) await writeCopy(disk, folder, topic.topicId, partition)
      else await writeRestoredPartition(disk, folder, tiered)
    }
    onProgress('partitions written', ++done, filled.length)
  })
}

/** Writes a partition from the backup as one segment. The first start builds its indexes. */
async function writeCopy(
  disk: Disk,
  folder: string,
  topicId: string,
  { copied, leaderEpoch }: PlannedPartition,
): Promise<void> {
  const batches = (copied?.batches ?? []).map((batch) => Buffer.from(batch))
  for (const batch of batches) stampOffset(batch, baseOffsetOf(batch, 0), leaderEpoch)
  disk.makeDirectory(folder)
  await disk.replaceWhole(`${folder}/${PARTITION_METADATA}`, formatPartitionMetadata(topicId))
  await disk.replaceWhole(`${folder}/${fileName(0, '.log')}`, Buffer.concat(batches))
}
