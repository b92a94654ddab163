import { pagesOf } from '../../env/object-store.ts'
import type { BucketWriter } from './bucket-writer.ts'
import { readManifest, type StoredManifest, writeManifest } from './manifest.ts'
import {
  listPartitions,
  listTopicIds,
  manifestKey,
  type PartitionPlace,
  partitionPrefix,
} from './object-keys.ts'
import { generationOf, UnreadableObject } from './owner.ts'

/** Lists the topics in the bucket that the metadata does not have. They may also be too new. */
export async function unknownTopicIds({ bucket }: BucketWriter): Promise<string[]> {
  const ids = await listTopicIds(bucket.store, bucket.metadata.current.clusterId)
  return ids.filter((id) => !bucket.metadata.current.topicsById.has(id))
}

/**
 * Deletes the objects of a topic that the metadata does not have. Unless this node `sawDeletion`,
 * a manifest must prove it: by a writer that knew the topic with no later metadata than this
 * node's. Several nodes may do this at once.
 */
export async function deleteTopic(
  writer: BucketWriter,
  topicId: string,
  sawDeletion: boolean,
): Promise<void> {
  const { store, metadata } = writer.bucket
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
    const isDeleted = sawDeletion || (written !== undefined && written <= offset)
    if (isOwn && isDeleted && !topicsById.has(topicId)) await deletePartition(writer, place, stored)
  }
}

/** The manifest is emptied first, which fences its leader, and deleted last: it is the proof. */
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
  }
  const last = manifestKey(place)
  for await (const { objects } of pagesOf(store, partitionPrefix(place))) {
    await writer.delete(objects.map(({ key }) => key).filter((key) => key !== last))
  }
  await writer.delete([last])
}
