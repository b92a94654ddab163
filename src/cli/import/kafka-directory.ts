import {
  type OffsetsByFolder,
  parseOffsets,
  parseProperties,
} from '../../broker/log/checkpoints/checkpoint-files.ts'
import { CHECKPOINTS } from '../../broker/log/checkpoints/checkpoints.ts'
import { clusterIdOf } from '../../broker/log/directories/meta-properties.ts'
import { CLEAN_SHUTDOWN, partitionOfFolder } from '../../broker/log/segments/file-names.ts'
import {
  PARTITION_METADATA,
  parsePartitionMetadata,
} from '../../broker/log/segments/partition-metadata.ts'
import { CLUSTER_METADATA_FOLDER } from '../../config/internal-topics.ts'
import type { Disk } from '../../env/env.ts'
import { ImportError } from './import-error.ts'

export interface KafkaDirectory {
  readonly path: string
  readonly clusterId: string
  readonly nodeId: number
  readonly wasClean: boolean
  /** True if the directory has a lock file, which means that Kafka runs or was killed. */
  readonly isLocked: boolean
  /**
   * The topic id of each partition, by folder name. It is undefined if the broker died before it
   * wrote the id.
   */
  readonly topicIds: ReadonlyMap<string, string | undefined>
  /** The offsets in each checkpoint file, by the file's name. */
  readonly offsets: ReadonlyMap<string, OffsetsByFolder>
  /** Folder of the metadata log, if it is in this directory. */
  readonly metadataFolder: string | undefined
}

/** Throws `ImportError` if this is not a log directory of Kafka. */
export function readKafkaDirectory(disk: Disk, path: string): KafkaDirectory {
  const properties = parseProperties(disk.readWhole(`${path}/meta.properties`) ?? Buffer.alloc(0))
  const clusterId = clusterIdOf(properties)
  // A cluster that was migrated from ZooKeeper may still have the older key.
  const nodeId = properties.get('node.id') ?? properties.get('broker.id')
  if (clusterId === undefined || nodeId === undefined) {
    throw new ImportError(`${path} is not a log directory of Kafka: it has no meta.properties`)
  }
  const folders = disk.list(path).filter(({ isDirectory }) => isDirectory)
  const partitions = folders.filter(({ name }) => partitionOfFolder(name) !== undefined)
  const topicIds = new Map(
    partitions.map(({ name }) => {
      const metadata = disk.readWhole(`${path}/${name}/${PARTITION_METADATA}`)
      return [name, parsePartitionMetadata(metadata)]
    }),
  )
  const hasMetadata = topicIds.delete(CLUSTER_METADATA_FOLDER)
  return {
    path,
    clusterId,
    nodeId: Number(nodeId),
    wasClean: disk.readWhole(`${path}/${CLEAN_SHUTDOWN}`) !== undefined,
    isLocked: disk.readWhole(`${path}/.lock`) !== undefined,
    topicIds,
    offsets: new Map(
      CHECKPOINTS.map((name) => [
        name,
        parseOffsets(disk.readWhole(`${path}/${name}`)) ?? new Map(),
      ]),
    ),
    metadataFolder: hasMetadata ? `${path}/${CLUSTER_METADATA_FOLDER}` : undefined,
  }
}
