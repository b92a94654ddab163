/** Returns the same as Java's `String.hashCode`, over UTF-16 code units. */
export function javaHash(text: string): number {
  let hash = 0
  for (let index = 0; index < text.length; index++) {
    hash = (Math.imul(31, hash) + text.charCodeAt(index)) | 0
  }
  return hash
}

/**
 * Returns the partition of an internal topic that holds the state of a group id or transactional
 * id. Every broker must find the same one as Kafka, which takes the absolute value of the hash (and
 * 0 for the one int32 that has none).
 */
export function coordinatorPartition(key: string, partitionCount: number): number {
  const hash = javaHash(key)
  return hash === -2_147_483_648 ? 0 : Math.abs(hash) % partitionCount
}
