import { Checkpoints } from '../../../broker/log/checkpoints/checkpoints.ts'
import { LeaderEpochs } from '../../../broker/log/checkpoints/leader-epochs.ts'
import { isPartition } from '../../../broker/log/directories/own-files.ts'
import { walkWal } from '../../../broker/log/inspection/wal-walk.ts'
import { topicIdOf } from '../../../broker/log/recovery/lost-folders.ts'
import { parseRemotePart, REMOTE_PART } from '../../../broker/log/remote-part.ts'
import {
  LEADER_EPOCH_CHECKPOINT,
  partitionOfFolder,
} from '../../../broker/log/segments/file-names.ts'
import {
  PARTITION_METADATA,
  parsePartitionMetadata,
} from '../../../broker/log/segments/partition-metadata.ts'
import { LoggedFolders } from '../../../broker/log/wal/logged-folders.ts'
import { CLUSTER_METADATA_FOLDER } from '../../../config/internal-topics.ts'
import type { Disk } from '../../../env/env.ts'

/** What the folders of its partitions tell of a topic. */
export interface StoredTopic {
  /** Undefined if the topic has never had a record. */
  topicId?: string | undefined
  partitionCount: number
  leaderEpoch: number
  /** True if it has records that only the bucket has. */
  isTiered: boolean
}

/** Finds the topics in a node's log directories, by name. */
export async function findStoredTopics(
  disk: Disk,
  directories: readonly string[],
): Promise<Map<string, StoredTopic>> {
  const topics = new Map<string, StoredTopic>()
  const empty = new Set<string>()
  const topicOf = (name: string) =>
    topics.getOrInsertComputed(
      name,
      (): StoredTopic => ({ partitionCount: 0, leaderEpoch: 0, isTiered: false }),
    )
  for (const directory of directories) {
    const checkpoints = new Checkpoints(disk, directory)
    const logged = new LoggedFolders()
    await logged.read(disk, directory, checkpoints, walkWal)
    for (const { name, isDirectory } of disk.list(directory)) {
      const [path, place] = [`${directory}/${name}`, partitionOfFolder(name)]
      if (!isDirectory || place === undefined || name === CLUSTER_METADATA_FOLDER) continue
      if (!logged.topicIds.has(name) && !isPartition(disk, path, checkpoints)) {
        if (disk.list(path).length > 0) continue
        empty.add(name)
        if (place.partition === 0) topicOf(place.topic)
        continue
      }
      const read = (file: string) => disk.readWhole(`${path}/${file}`)
      const { topicId } = topicIdOf(
        checkpoints,
        name,
        parsePartitionMetadata(read(PARTITION_METADATA)),
      )
      const epoch = LeaderEpochs.parse(read(LEADER_EPOCH_CHECKPOINT))?.entries.at(-1)?.epoch
      const topic = topicOf(place.topic)
      topic.topicId ??= topicId ?? logged.topicIds.get(name)
      topic.partitionCount = Math.max(topic.partitionCount, place.partition + 1)
      topic.leaderEpoch = Math.max(topic.leaderEpoch, epoch ?? 0)
      const remoteStart = parseRemotePart(read(REMOTE_PART))?.startOffset ?? Infinity
      topic.isTiered ||= remoteStart < (checkpoints.logStarts.get(name) ?? 0)
    }
  }
  // An empty folder counts only if it continues the numbers, since `orders-2024` may be the user's.
  for (const [name, topic] of topics) {
    while (empty.has(`${name}-${topic.partitionCount}`)) topic.partitionCount++
  }
  return topics
}
