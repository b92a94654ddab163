import type { NewTopic, TopicSpec } from '../contract/contract.ts'
import {
  ANYTHING,
  COUNT_OR_DIGITS,
  descriptionOf,
  either,
  type Kind,
  listOf,
  OBJECT,
  objectOf,
  required,
  TEXT,
} from './checked-options.ts'

const SIZE: Kind = {
  is: "a whole number from 1 on, or -1 for the broker's default",
  accepts: (value) => value === -1 || (COUNT_OR_DIGITS.accepts(value) && Number(value) > 0),
}

/** The configs of a topic or broker. A list stands for its items with commas between them. */
export const PROPERTIES: Kind = {
  ...OBJECT,
  is: "an object with Kafka's keys",
  items: required({
    is: 'a string, a number, true or false',
    accepts: (value) => Array.isArray(value) || (Object(value) !== value && value !== undefined),
  }),
}

const FIELDS = {
  name: TEXT,
  partitions: SIZE,
  configs: PROPERTIES,
  topic: TEXT,
  numPartitions: SIZE,
  replicationFactor: SIZE,
  configEntries: listOf(
    '{ name, value }',
    objectOf({ name: required(TEXT), value: required(ANYTHING) }),
  ),
  replicaAssignment: {
    is: 'an empty list, since Ottla places the replicas',
    accepts: (value: unknown) => Array.isArray(value) && value.length === 0,
  },
}

export const TOPICS = listOf(
  'names or { name, partitions, configs }',
  either(TEXT, descriptionOf(FIELDS), 'a name or { name, partitions, configs }'),
)

/** A topic with all fields filled in. A count of -1 stands for the broker's default. */
export interface CompleteTopic {
  readonly name: string
  readonly partitions: number
  readonly replicationFactor: number
  readonly configs: NonNullable<TopicSpec['configs']>
}

/** Merges the fields of kafkajs with ours. Throws `TypeError` if they contradict each other. */
export function completeTopic(topic: NewTopic): CompleteTopic {
  const given: Partial<TopicSpec & { topic: string }> =
    typeof topic === 'string' ? { name: topic } : topic
  const name = agreed('a topic', given, 'name', 'topic')
  if (name === undefined) throw new TypeError('a topic needs a name')
  const entries = (given.configEntries ?? []).map((entry) => [entry.name, entry.value])
  return {
    name,
    partitions: Number(agreed(`topic ${name}`, given, 'partitions', 'numPartitions') ?? -1),
    replicationFactor: Number(given.replicationFactor ?? -1),
    configs: { ...Object.fromEntries(entries), ...given.configs },
  }
}

function agreed<Given>(what: string, given: Given, ...fields: readonly (keyof Given)[]) {
  const values = new Set(fields.flatMap((field) => given[field] ?? []).map(String))
  if (values.size > 1) throw new TypeError(`${what} has both ${fields.join(' and ')}, which differ`)
  return [...values][0]
}
