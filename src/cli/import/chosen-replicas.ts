import { folderName } from '../../broker/log/segments/file-names.ts'
import { ImportError } from './import-error.ts'
import type { KafkaDirectory } from './kafka-directory.ts'
import type { KafkaMetadata, KafkaPartition } from './kafka-metadata.ts'

/** A partition and the directory that has the replica to copy. */
export interface ChosenReplica {
  readonly folder: string
  readonly directory: KafkaDirectory
}

/** The most partitions that an error message names, since there may be thousands. */
const MAX_NAMED = 5

/**
 * Chooses the replica of each partition that Kafka would elect: the leader, or else another one
 * that has all acknowledged records. Throws `ImportError` if no directory has one of them.
 */
export function chooseReplicas(
  { topics }: KafkaMetadata,
  directories: readonly KafkaDirectory[],
): ChosenReplica[] {
  const chosen: ChosenReplica[] = []
  const missing: string[] = []
  for (const { name, topicId, partitions } of topics.values()) {
    for (const [index, partition] of partitions) {
      const folder = folderName(name, index)
      const holders = directories.filter(({ topicIds }) => {
        return topicIds.has(folder) && (topicIds.get(folder) ?? topicId) === topicId
      })
      const candidates = electable(partition)
      const brokerId = candidates.find((id) => holders.some(({ nodeId }) => nodeId === id))
      const directory = holders.find(({ nodeId }) => nodeId === brokerId)
      if (directory !== undefined) chosen.push({ folder, directory })
      else missing.push(`${folder} (broker ${candidates.join(' or ')})`)
    }
  }
  if (missing.length === 0) return chosen
  const more = missing.length - MAX_NAMED
  const named = missing.slice(0, MAX_NAMED).join(', ') + (more > 0 ? ` and ${more} more` : '')
  throw new ImportError(
    `the directories lack an up-to-date copy of ${named}. Name the log directories of all brokers`,
  )
}

/** Returns the brokers that may lead the partition without a loss, best first. */
function electable({ leaderId, replicas, inSyncReplicas, elr }: KafkaPartition): number[] {
  const inOrder = (ids: readonly number[]) => replicas.filter((id) => ids.includes(id))
  const all = [...inOrder(inSyncReplicas), ...inOrder(elr)]
  return all.includes(leaderId) ? [leaderId, ...all.filter((id) => id !== leaderId)] : all
}
