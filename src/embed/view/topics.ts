import type { BrokerConfig } from '../../config/broker-config.ts'
import { isListedAsInternal } from '../../config/internal-topics.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import { NotYet } from '../../env/until.ts'
import type { DeclaredTopic } from '../../launch/cluster-spec.ts'
import { createMissingTopics } from '../../launch/declared-topics.ts'
import type { NewTopic } from '../contract/contract.ts'
import { completeTopic } from '../options/topic-fields.ts'
import type { ClusterView } from './cluster-view.ts'

/** Creates the topics that do not exist yet. Resolves when all running nodes serve them. */
export async function createTopics(view: ClusterView, topics: readonly NewTopic[]): Promise<void> {
  view.requireOpen()
  const specs = topics.map(declaredTopic)
  if (specs.length === 0) return
  await view.change((active) =>
    createMissingTopics(active, specs, active.metadata.current.brokers.size, warn),
  )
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

/** Reports whether a topic has neither schemas nor the state of the broker or a service. */
export function isUserTopic(config: BrokerConfig, name: string): boolean {
  return !isListedAsInternal(name) && name !== config.get('ottla.schema.registry.topic')
}

export function declaredTopic(topic: NewTopic): DeclaredTopic {
  const { name, partitions: partitionCount, replicationFactor, configs } = completeTopic(topic)
  const pairs = Object.entries(configs).map(([key, value]) => ({ name: key, value: String(value) }))
  return { name, partitionCount, replicationFactor, configs: pairs }
}
