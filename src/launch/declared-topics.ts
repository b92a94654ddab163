import { ErrorCode } from '#protocol'
import type { BrokerContext } from '../broker/api/request-context.ts'
import { configuredVoters } from '../broker/quorum/quorum-config.ts'
import { hasRole, isAlone } from '../config/node-roles.ts'
import { NodeClock } from '../env/node/clock.ts'
import { NotYet, poll } from '../env/until.ts'
import type { ClientHold } from './client-hold.ts'
import type { DeclaredTopic } from './cluster-spec.ts'

/** How long a node waits for the other brokers that the replicas of its topics need. */
const BROKERS_MS = 30_000
/** How long it then waits for further nodes, which may be down or may be only controllers. */
const OTHERS_MS = 5_000
const TIMEOUT_MS = 30_000
const CAPPED = 'ottla.replication.factor.cap.enable'

export class TopicRefused extends Error {
  constructor(name: string, reason: string, cause?: Error) {
    super(`topic ${name} cannot be created: ${reason}`, { cause })
  }
}

/** A node that creates what was declared for its start. */
export interface Declaring {
  readonly broker: BrokerContext
  /** The number of brokers that start together, if that is known. */
  readonly brokerCount: number | undefined
  readonly hold: ClientHold
  readonly warn: (text: string) => void
}

/** Creates the topics that are missing, and waits until the node knows them. */
export async function createDeclaredTopics(
  { broker, brokerCount, hold, warn }: Declaring,
  topics: readonly DeclaredTopic[],
): Promise<void> {
  const { config, controller, metadata } = broker
  if (isAlone(config)) return createMissingTopics(broker, topics, 1, warn)
  const isMissing = ({ name }: DeclaredTopic) => !metadata.current.topicsByName.has(name)
  const missing = fitting(broker, topics.filter(isMissing), brokerCount ?? Infinity, warn)
  if (missing.length === 0) return
  const wait = () => waitForBrokers(broker, brokerCount, missing)
  const names = missing.map(({ name }) => name)
  await (brokerCount === undefined ? hold.narrowedTo(names, wait) : wait())
  // This call reaches the active controller, which may be another node.
  const [failure] = await controller.topics.createOwnTopics(missing)
  if (failure !== undefined) throw new TopicRefused(...failure)
  await waitUntil(TIMEOUT_MS, () => !missing.some(isMissing))
}

/**
 * Creates the topics that are missing, on the active controller of so many `brokers`. Resolves when
 * clients can use them. Rejects with `TopicRefused`.
 */
export async function createMissingTopics(
  active: BrokerContext,
  topics: readonly DeclaredTopic[],
  brokers: number,
  warn: (text: string) => void,
): Promise<void> {
  if (topics.length === 0) return
  const wanted = fitting(active, topics, brokers, warn).map((it) => ({ ...it, assignments: [] }))
  const options = { validateOnly: false, timeoutMs: TIMEOUT_MS }
  for (const [name, { error }] of await active.controller.topics.createTopics(wanted, options)) {
    if (error !== undefined && error.code !== ErrorCode.TOPIC_ALREADY_EXISTS) {
      throw new TopicRefused(name, error.message, error)
    }
  }
}

/** Returns the topics with no more replicas than there are `brokers`. */
function fitting(
  { config }: BrokerContext,
  topics: readonly DeclaredTopic[],
  brokers: number,
  warn: (text: string) => void,
): Required<DeclaredTopic>[] {
  const most = config.get(CAPPED) ? Infinity : brokers
  return topics.map(({ replicationFactor: replicas = -1, ...topic }) => {
    if (replicas > most) {
      warn(
        `topic ${topic.name}: replicationFactor is ${most}, the number of brokers, not ${replicas}`,
      )
    }
    return { ...topic, replicationFactor: Math.min(replicas, most) }
  })
}

/**
 * Waits until the brokers are in service, since one that is still starting would neither lead a
 * partition of a new topic nor be in sync.
 */
async function waitForBrokers(
  { config, metadata }: BrokerContext,
  count: number | undefined,
  topics: readonly Required<DeclaredTopic>[],
): Promise<void> {
  const serves = (id: number) => metadata.current.brokers.get(id)?.fenced === false
  const registered = () => [...metadata.current.brokers.keys()]
  const usual = config.get('default.replication.factor')
  const replicas = topics.reduce((most, it) => Math.max(most, it.replicationFactor), usual)
  const needed = count ?? (config.get(CAPPED) ? 1 : replicas)
  await waitUntil(BROKERS_MS, () => registered().filter(serves).length >= needed)
  // Where one voter is a broker too, the others usually are.
  const isCombined = count === undefined && hasRole(config, 'controller')
  const voters = isCombined ? configuredVoters(config).map(({ id }) => id) : []
  await waitUntil(OTHERS_MS, () => [...registered(), ...voters].every(serves))
}

function waitUntil(timeoutMs: number, isMet: () => boolean): Promise<unknown> {
  return poll(new NodeClock(), timeoutMs, () => isMet() || new NotYet(''))
}
