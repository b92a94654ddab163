import type { TopicFacts } from '../../broker/backup/format.ts'
import { folderName, partitionOfFolder } from '../../broker/log/segments/file-names.ts'
import type { Backup } from './read-backup.ts'
import type { FoundPartition } from './read-manifests.ts'
import { RestoreError } from './restore-error.ts'

export interface ChosenTopic extends TopicFacts {
  readonly topicId: string
  /** True if the topic is newer than the backup of the metadata, and so is missing there. */
  readonly isNewer: boolean
}

/**
 * Returns the topics that the cluster had last, by name. The objects of a partition describe their
 * topic, and may be more recent than the backup of the metadata.
 */
export function chooseTopics(
  { image, logs }: Backup,
  partitions: Iterable<FoundPartition>,
): ChosenTopic[] {
  const byId = new Map<string, TopicFacts>()
  for (const { topicId, name, partitions, configs } of image.topicsById.values()) {
    byId.set(topicId, {
      name,
      partitionCount: partitions.length,
      replicationFactor: partitions[0]?.replicas.length ?? 1,
      configs: [...configs],
      metadataOffset: image.offset,
    })
  }
  const learn = (topicId: string, facts: TopicFacts | undefined) => {
    // A topic that is older than the metadata and missing there has been deleted.
    const knownUpTo = byId.get(topicId)?.metadataOffset ?? image.offset
    if (facts !== undefined && facts.metadataOffset > knownUpTo) byId.set(topicId, facts)
  }
  for (const { topicId, content } of logs.values()) learn(topicId, content.topic)
  const deleted = new Set<string>()
  for (const { topicId, manifest } of partitions) {
    if (manifest?.isDeleted) deleted.add(topicId)
    else learn(topicId, manifest && { metadataOffset: manifest.metadataOffset, ...manifest.topic })
  }
  const byName = new Map<string, ChosenTopic>()
  for (const [topicId, facts] of byId) {
    const { name, metadataOffset } = facts
    if (deleted.has(topicId) || metadataOffset < (byName.get(name)?.metadataOffset ?? 0)) continue
    if (partitionOfFolder(folderName(name, 0)) === undefined) {
      throw new RestoreError(`the topic ${topicId} has the invalid name "${name}"`)
    }
    byName.set(name, { topicId, isNewer: !image.topicsById.has(topicId), ...facts })
  }
  return [...byName.values()].sort((one, other) => (one.name < other.name ? -1 : 1))
}
