import type { TopicImage } from '../metadata/image.ts'

const FNV_PRIME = 0x01000193
const FNV_START = 0x811c9dc5
const OTHER_START = 0x3c6ef372
const HIGH_BITS = 21

/**
 * Returns a hash over the names, ids and partition counts of topics. It has 53 bits, which a number
 * can represent exactly. It is stored, so all nodes must compute the same value.
 */
export function metadataHashOf(
  names: readonly string[],
  topicsByName: ReadonlyMap<string, TopicImage>,
): number {
  let low = FNV_START
  let high = OTHER_START
  // Unknown names are dropped first: members may name anything, and a set of long names is slow.
  const known = names.filter((name) => topicsByName.has(name))
  for (const name of [...new Set(known)].sort()) {
    const topic = topicsByName.get(name)
    if (topic === undefined) continue
    const text = `${name}:${topic.topicId}:${topic.partitions.length};`
    for (let index = 0; index < text.length; index++) {
      const code = text.charCodeAt(index)
      low = Math.imul(low ^ code, FNV_PRIME)
      high = Math.imul(high ^ (code + index), FNV_PRIME)
    }
  }
  return (high >>> (32 - HIGH_BITS)) * 2 ** 32 + (low >>> 0)
}
