import { ErrorCode, type KafkaError } from '#protocol'
import type { BrokerContext } from '../broker/api/request-context.ts'
import type { TopicToCreate } from '../config/environment.ts'
import type { TopicSpec } from './contract.ts'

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
  if (topics.length === 0) return
  const wanted = topics.map((topic) => ({ ...topic, replicationFactor: -1, assignments: [] }))
  const options = { validateOnly: false, timeoutMs: TIMEOUT_MS }
  for (const [name, { error }] of await controller.topics.createTopics(wanted, options)) {
    if (error === undefined || error.code === ErrorCode.TOPIC_ALREADY_EXISTS) continue
    throw refused(name, error)
  }
}

export async function createTopics(
  broker: Pick<BrokerContext, 'controller'>,
  topics: readonly (string | TopicSpec)[],
): Promise<void> {
  const wanted = topics.map((topic) =>
    topicToCreate(typeof topic === 'string' ? { name: topic } : topic),
  )
  await createMissingTopics(broker, wanted, (name, error) => {
    return new Error(`topic ${name} cannot be created: ${error.message}`, { cause: error })
  })
}

function topicToCreate({ name, partitions = -1, configs = {} }: TopicSpec): TopicToCreate {
  return {
    name,
    partitionCount: partitions,
    configs: Object.entries(configs).map(([key, value]) => ({ name: key, value: String(value) })),
  }
}
