import type { BrokerContext } from '../../broker/api/request-context.ts'
import type { TopicToCreate } from '../../config/create-topics.ts'
import { isAlone } from '../../config/node-roles.ts'
import { createMissingTopics } from '../../embed/topics.ts'
import { NotYet, poll } from '../../embed/until.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { UsageError } from '../usage-error.ts'

/** How long a node waits for the other brokers that the replicas of its topics need. */
const BROKERS_MS = 30_000

/** Creates the topics of `--topic` and KAFKA_CREATE_TOPICS. Rejects with `UsageError`. */
export async function createStartTopics(
  broker: BrokerContext,
  topics: readonly TopicToCreate[],
): Promise<void> {
  const { config, controller, metadata } = broker
  if (isAlone(config)) {
    return createMissingTopics(broker, topics, (name, { message }) => refused(name, message))
  }
  const missing = topics.filter(({ name }) => !metadata.current.topicsByName.has(name))
  if (missing.length === 0) return
  const hasBrokers = () =>
    config.get('ottla.replication.factor.cap.enable') ||
    metadata.current.brokers.size >= config.get('default.replication.factor')
  await poll(new NodeClock(), BROKERS_MS, () => hasBrokers() || new NotYet(''))
  // This call reaches the active controller, which may be another node.
  const [failure] = await controller.topics.createOwnTopics(
    missing.map((topic) => ({ replicationFactor: -1, ...topic })),
  )
  if (failure !== undefined) throw refused(...failure)
}

function refused(name: string, reason: string): UsageError {
  return new UsageError(`cannot create the topic ${name}: ${reason}`)
}
