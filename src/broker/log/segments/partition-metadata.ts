/** File with the topic id, which distinguishes successive topics of the same name (KIP-516). */
export const PARTITION_METADATA = 'partition.metadata'

export function formatPartitionMetadata(topicId: string): Buffer {
  return Buffer.from(`version: 0\ntopic_id: ${topicId}`)
}

/** Returns the topic id, or undefined if the file is missing or damaged. */
export function parsePartitionMetadata(content: Buffer | undefined): string | undefined {
  const match = /^version: 0\ntopic_id: ([A-Za-z0-9_-]{22})\n?$/.exec(content?.toString() ?? '')
  return match?.[1]
}
