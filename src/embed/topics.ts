import { ErrorCode, type KafkaError } from '#protocol'
import type { BrokerContext } from '../broker/api/request-context.ts'
import type { TopicToCreate } from '../config/environment.ts'
import { warn } from '../env/node/warning.ts'
import type { ClusterView } from './cluster-view.ts'
import type { NewTopic, TopicSpec } from './contract.ts'
import { countIn, specOf } from './topic-fields.ts'
import { NotYet } from './until.ts'

const TIMEOUT_MS = 30_000

/**
 * Creates the topics that do not exist yet. Resolves when clients can use them, and rejects with
 * the result of `refused` if one cannot be created.
 */
export async function createMissingTopics(
  { controller }: Pick<BrokerContext, 'controller'>,
  topics: readonly TopicToCreate[],
  refused: (name: string, error: KafkaError) => Error,
): Promise<void> {
  const [first] = await refusals(controller, topics)
  if (first !== undefined) throw refused(...first)
}

/** Creates the topics that do not exist yet. Resolves when all running nodes serve them. */
export async function createTopics(view: ClusterView, topics: readonly NewTopic[]): Promise<void> {
  view.requireOpen()
  const specs = topics.map(specOf)
  if (specs.length === 0) return
  await view.change((active) => create(active, specs))
  await view.settle(() => specs.every(({ name }) => isServed(view, name)))
}

/** Partitions that cannot get a leader are not waited for. */
function isServed(view: ClusterView, name: string): boolean {
  const topic = view.image.topicsByName.get(name)
  return (topic?.partitions ?? []).every(
    (partition, index) =>
      !view.mayGetLeader(partition) || !(topic && view.leader(topic, index) instanceof NotYet),
  )
}

async function create(broker: BrokerContext, specs: readonly TopicSpec[]): Promise<void> {
  const isCapped = broker.config.get('ottla.replication.factor.cap.enable')
  const brokerCount = isCapped ? Number.POSITIVE_INFINITY : broker.metadata.current.brokers.size
  const wanted = specs.map((spec) => withKafkaJsFields(spec, brokerCount))
  const errors = await refusals(broker.controller, wanted)
  // Only what Ottla's own fields ask for is worth an error: objects that are shared with kafkajs
  // may be meant for another cluster, with other keys.
  const refused = specs.filter(({ name }) => errors.has(name))
  await createMissingTopics(broker, refused.map(topicToCreate), (name, error) => {
    return new Error(`topic ${name} cannot be created: ${error.message}`, { cause: error })
  })
  for (const [name, { message }] of errors) {
    warn(
      `topic ${name}: numPartitions, replicationFactor and configEntries have no effect: ${message}`,
    )
  }
}

/** Creates the topics, and returns the errors other than that one exists. */
async function refusals(
  controller: BrokerContext['controller'],
  topics: readonly (TopicToCreate & { readonly replicationFactor?: number })[],
): Promise<Map<string, KafkaError>> {
  const errors = new Map<string, KafkaError>()
  if (topics.length === 0) return errors
  const wanted = topics.map((topic) => ({ replicationFactor: -1, ...topic, assignments: [] }))
  const options = { validateOnly: false, timeoutMs: TIMEOUT_MS }
  for (const [name, { error }] of await controller.topics.createTopics(wanted, options)) {
    if (error !== undefined && error.code !== ErrorCode.TOPIC_ALREADY_EXISTS)
      errors.set(name, error)
  }
  return errors
}

function topicToCreate({ name, partitions = -1, configs = {} }: TopicSpec): TopicToCreate {
  return {
    name,
    partitionCount: partitions,
    configs: Object.entries(configs).map(([key, value]) => ({ name: key, value: String(value) })),
  }
}

function withKafkaJsFields(spec: TopicSpec, brokerCount: number) {
  const { name, configEntries } = spec
  const replicas = countIn(spec, 'replicationFactor')
  if (replicas > brokerCount) {
    warn(
      `topic ${name}: replicationFactor is ${brokerCount}, the number of brokers, not ${replicas}`,
    )
  }
  const isList = Array.isArray(configEntries) && configEntries.every((entry) => entry?.name)
  if (!isList && configEntries !== undefined) {
    warn(`topic ${name}: configEntries is not a list of { name, value } and has no effect`)
  }
  const entries = isList ? configEntries.map((entry) => [entry.name, entry.value]) : []
  const partitions = spec.partitions ?? countIn(spec, 'numPartitions')
  const configs = { ...Object.fromEntries(entries), ...spec.configs }
  return {
    ...topicToCreate({ name, partitions, configs }),
    replicationFactor: Math.min(replicas, brokerCount),
  }
}
