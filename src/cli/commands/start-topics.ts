import type { BrokerContext } from '../../broker/api/request-context.ts'
import { configuredVoters } from '../../broker/quorum/quorum-config.ts'
import type { TopicToCreate } from '../../config/create-topics.ts'
import { hasRole, isAlone } from '../../config/node-roles.ts'
import { createMissingTopics } from '../../embed/topics.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { NotYet, poll } from '../../env/until.ts'
import { UsageError } from '../usage-error.ts'

/** How long a node waits for the other brokers that the replicas of its topics need. */
const BROKERS_MS = 30_000
/** How long it then waits for further nodes, which may be down or may be only controllers. */
const OTHERS_MS = 5_000

/** Creates the topics of `--topic` and KAFKA_CREATE_TOPICS. Rejects with `UsageError`. */
export async function createStartTopics(
  broker: BrokerContext,
  topics: readonly TopicToCreate[],
  brokerCount = 1,
): Promise<void> {
  const { config, controller, metadata } = broker
  if (isAlone(config)) {
    return createMissingTopics(broker, topics, (name, { message }) => refused(name, message))
  }
  const missing = topics.filter(({ name }) => !metadata.current.topicsByName.has(name))
  if (missing.length === 0) return
  await waitForBrokers(broker, brokerCount)
  // This call reaches the active controller, which may be another node.
  const [failure] = await controller.topics.createOwnTopics(
    missing.map((topic) => ({ replicationFactor: -1, ...topic })),
  )
  if (failure !== undefined) throw refused(...failure)
}

/**
 * Waits until the brokers are in service, since one that is still starting would neither lead a
 * partition of a new topic nor be in sync. `count` is the number that is known to be starting.
 */
export async function waitForBrokers(
  { config, metadata }: BrokerContext,
  count = 1,
): Promise<void> {
  const waitUntil = (timeoutMs: number, isMet: () => boolean) =>
    poll(new NodeClock(), timeoutMs, () => isMet() || new NotYet(''))
  const serves = (id: number) => metadata.current.brokers.get(id)?.fenced === false
  const registered = () => [...metadata.current.brokers.keys()]
  const isCapped = config.get('ottla.replication.factor.cap.enable')
  const needed = Math.max(count, isCapped ? 1 : config.get('default.replication.factor'))
  await waitUntil(BROKERS_MS, () => registered().filter(serves).length >= needed)
  // Where one voter is a broker too, the others usually are.
  const isCombined = count === 1 && hasRole(config, 'controller')
  const voters = isCombined ? configuredVoters(config).map(({ id }) => id) : []
  await waitUntil(OTHERS_MS, () => [...registered(), ...voters].every(serves))
}

function refused(name: string, reason: string): UsageError {
  return new UsageError(`cannot create the topic ${name}: ${reason}`)
}
