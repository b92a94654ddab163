import { ErrorCode, type KafkaError } from '#protocol'
import type { BrokerContext } from '../broker/api/request-context.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import type { TopicToCreate } from '../config/environment.ts'
import { warn } from '../env/node/warning.ts'
import { NotYet } from '../env/until.ts'
import type { ClusterView } from './cluster-view.ts'
import type { NewTopic } from './contract.ts'
import { type CompleteTopic, completeTopic } from './topic-fields.ts'

const TIMEOUT_MS = 30_000

/**
 * Creates the topics that do not exist yet. Resolves when clients can use them, and rejects with
 * the result of `refused` if one cannot be created.
 */
export async function createMissingTopics(
  { controller }: Pick<BrokerContext, 'controller'>,
  topics: readonly (TopicToCreate & { readonly replicationFactor?: number })[],
  refused: (name: string, error: KafkaError) => Error,
): Promise<void> {
  if (topics.length === 0) return
  const wanted = topics.map((topic) => ({ replicationFactor: -1, ...topic, assignments: [] }))
  const options = { validateOnly: false, timeoutMs: TIMEOUT_MS }
  for (const [name, { error }] of await controller.topics.createTopics(wanted, options)) {
    if (error !== undefined && error.code !== ErrorCode.TOPIC_ALREADY_EXISTS) {
      throw refused(name, error)
    }
  }
}

/** Creates the topics that do not exist yet. Resolves when all running nodes serve them. */
export async function createTopics(view: ClusterView, topics: readonly NewTopic[]): Promise<void> {
  view.requireOpen()
  const specs = topics.map(completeTopic)
  if (specs.length === 0) return
  await view.change((active) => create(active, specs))
  await view.settle(() => specs.every(({ name }) => isServed(view, name)))
}

/** Resolves when all running nodes serve all topics. */
export function allServed(view: ClusterView): Promise<void> {
  return view.settle(() => [...view.image.topicsByName.keys()].every((it) => isServed(view, it)))
}

/** Reports whether each partition of the topic is served, or cannot get a leader at all. */
function isServed(view: ClusterView, name: string): boolean {
  const topic = view.image.topicsByName.get(name)
  return (topic?.partitions ?? []).every(
    (partition, index) =>
      !view.mayGetLeader(partition) || !(topic && view.leader(topic, index) instanceof NotYet),
  )
}

function create(broker: BrokerContext, topics: readonly CompleteTopic[]): Promise<void> {
  const wanted = topicsFor(broker.config, topics, broker.metadata.current.brokers.size, warn)
  return createMissingTopics(broker, wanted, (name, error) => {
    return new Error(`topic ${name} cannot be created: ${error.message}`, { cause: error })
  })
}

/** Returns topics as the controller takes them, with no more replicas than there are `brokers`. */
export function topicsFor(
  config: BrokerConfig,
  topics: readonly CompleteTopic[],
  brokers: number,
  warn: (text: string) => void,
): (TopicToCreate & { readonly replicationFactor: number })[] {
  const isCapped = config.get('ottla.replication.factor.cap.enable')
  const brokerCount = isCapped ? Number.POSITIVE_INFINITY : brokers
  return topics.map(({ name, partitions, replicationFactor: replicas, configs }) => {
    if (replicas > brokerCount) {
      warn(
        `topic ${name}: replicationFactor is ${brokerCount}, the number of brokers, not ${replicas}`,
      )
    }
    return {
      name,
      partitionCount: partitions,
      replicationFactor: Math.min(replicas, brokerCount),
      configs: Object.entries(configs).map(([key, value]) => ({ name: key, value: String(value) })),
    }
  })
}
