import { warn } from '../env/node/warning.ts'
import type { NewTopic, TopicSpec } from './contract.ts'
import { warnOfOtherFields } from './other-fields.ts'

const FIELDS = [
  ...['name', 'partitions', 'configs'],
  ...['topic', 'numPartitions', 'replicationFactor', 'configEntries'],
]

export function isNewTopic(value: unknown): value is NewTopic {
  const { name, topic } = Object(value)
  return [value, name, topic].some((each) => typeof each === 'string')
}

/** Returns the topic with its name in `name`, and warns of fields that mean nothing. */
export function specOf(topic: NewTopic): TopicSpec {
  if (typeof topic === 'string') return { name: topic }
  // Not spread, since the fields may be getters of a class.
  const {
    name,
    topic: other,
    partitions,
    configs,
    numPartitions,
    replicationFactor,
    configEntries,
  } = Object(topic)
  const spec = {
    name: name ?? other,
    partitions,
    configs,
    numPartitions,
    replicationFactor,
    configEntries,
  }
  warnOfOtherFields(`topic ${spec.name}`, topic, FIELDS)
  return spec
}

/** Returns -1, which stands for the broker's default, unless the field has a count. */
export function countIn(spec: TopicSpec, field: 'numPartitions' | 'replicationFactor'): number {
  const count = Number(spec[field] ?? -1)
  if (count === -1 || (Number.isInteger(count) && count > 0)) return count
  warn(`topic ${spec.name}: ${field} is not a whole number from 1 on and has no effect`)
  return -1
}
