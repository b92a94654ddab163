import { pagesOf } from '../../env/object-store.ts'
import type { BucketWriter } from './bucket-writer.ts'
import { ownOfPartition } from './foreign-objects.ts'
import { readManifest, type StoredManifest, writeManifest } from './manifest.ts'
import {
  listPartitions,
  listTopicIds,
  manifestKey,
  type PartitionPlace,
  partitionPrefix,
  topicPrefix,
} from './object-keys.ts'
import { deleteEntries } from './orphans.ts'
import { generationOf, UnreadableObject } from './owner.ts'

/** Lists the topics in the bucket that the metadata does not have. They may also be too new. */
export async function unknownTopicIds({ bucket }: BucketWriter): Promise<string[]> {
  const ids = await listTopicIds(bucket.store, bucket.metadata.current.clusterId)
  return ids.filter((id) => !bucket.metadata.current.topicsById.has(id))
}

/**
 * Deletes the objects of a topic that the metadata does not have, if this node saw its deletion, or
 * a manifest says that another one did. Several nodes may do this at once.
 */
export async function deleteTopic(writer: BucketWriter, topicId: string): Promise<void> {
  const { store, metadata } = writer.bucket
  let keptTopic: string | undefined
  for (const place of await listPartitions(store, metadata.current.clusterId, topicId)) {
    let stored: StoredManifest | undefined
    try {
      stored = await readManifest(store, place)
    } catch (error) {
      if (!(error instanceof UnreadableObject)) throw error
    }
    const { offset, topicsById } = metadata.current
    const written = stored?.manifest.metadataOffset
    const isOwn = written === undefined || generationOf(written) === generationOf(offset)
    if (!isOwn || topicsById.has(topicId)) continue
    if (metadata.sawDeletion(topicId) || stored?.manifest.isDeleted) {
      await deletePartition(writer, place, stored)
    } else if (written !== undefined && written <= offset) keptTopic = stored?.manifest.topic.name
  }
  if (keptTopic === undefined) return
  writer.logger.warn(
    { topic: keptTopic, prefix: topicPrefix(metadata.current.clusterId, topicId) },
    'the bucket has an unknown topic whose deletion is not on record: its objects stay',
  )
}

/**
 * Deletes a partition's objects. Its manifest is emptied first, which fences its leader, and
 * deleted last, since it proves that the topic was deleted.
 */
async function deletePartition(
  writer: BucketWriter,
  place: PartitionPlace,
  stored: StoredManifest | undefined,
): Promise<void> {
  const { store } = writer.bucket
  if (stored !== undefined && !stored.manifest.isDeleted) {
    const { manifest } = stored
    const emptied = { isDeleted: true, logStartOffset: manifest.endOffset, entries: [] }
    await writer.requireWritable()
    await writeManifest(store, { ...manifest, ...emptied }, stored)
    await deleteEntries(writer, place, manifest.entries)
  }
  const last = manifestKey(place)
  for await (const { objects } of pagesOf(store, partitionPrefix(place))) {
    const keys = objects.map(({ key }) => key).filter((key) => key !== last)
    await writer.delete(await ownOfPartition(store, place, keys))
  }
  await writer.delete(await ownOfPartition(store, place, [last]))
}
