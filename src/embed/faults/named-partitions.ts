import { ZERO_UUID } from '#protocol'
import { pushAll } from '../../base/push-all.ts'
import type { ClusterImage } from '../../broker/metadata/image.ts'

export interface NamedPartition {
  readonly topic: string
  /** -1 if the request names the whole topic. */
  readonly partition: number
}

/** Names of the fields that contain topics in requests, and partitions in topics. */
const TOPIC_LISTS = ['topics', 'topicData', 'responses', 'groups', 'topicPartitions']
const PARTITION_LISTS = ['partitions', 'partitionData', 'partitionIndexes']

/** Returns the partitions that a decoded request of any API names. */
export function namedPartitions(request: unknown, image: ClusterImage): NamedPartition[] {
  const found: NamedPartition[] = []
  collect(request, image, found)
  return found
}

function collect(message: unknown, image: ClusterImage, found: NamedPartition[]): void {
  for (const list of TOPIC_LISTS) {
    for (const element of arrayIn(message, list)) {
      const topic = topicOf(element, image)
      if (topic === undefined) collect(element, image, found)
      else
        pushAll(
          found,
          partitionsOf(element).map((partition) => ({ topic, partition })),
        )
    }
  }
}

function topicOf(element: unknown, image: ClusterImage): string | undefined {
  if (typeof element === 'string') return element
  for (const field of ['topic', 'name']) {
    const name = fieldOf(element, field)
    if (typeof name === 'string' && name !== '') return name
  }
  const topicId = fieldOf(element, 'topicId')
  if (typeof topicId !== 'string' || topicId === ZERO_UUID) return undefined
  return image.topicsById.get(topicId)?.name
}

function partitionsOf(element: unknown): number[] {
  const partitions = PARTITION_LISTS.flatMap((list) => arrayIn(element, list)).flatMap((each) => {
    const index =
      typeof each === 'number'
        ? each
        : (fieldOf(each, 'partition') ?? fieldOf(each, 'partitionIndex') ?? fieldOf(each, 'index'))
    return typeof index === 'number' ? [index] : []
  })
  return partitions.length === 0 ? [-1] : partitions
}

function arrayIn(message: unknown, field: string): readonly unknown[] {
  const value = fieldOf(message, field)
  return Array.isArray(value) ? value : []
}

function fieldOf(message: unknown, field: string): unknown {
  return typeof message === 'object' && message !== null ? Reflect.get(message, field) : undefined
}
