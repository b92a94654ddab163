import { nounFor } from '../../../base/plural.ts'
import { describeCluster, isController } from '../../../client/cluster-info.ts'
import { alterConfigs, type ConfigChange, ResourceType } from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { Assigned, Reassignment } from '../../../client/reassignments.ts'
import { byTopic, partitionKey } from '../../../client/topic-partition.ts'
import type { ToolContext } from '../context.ts'
import { ToolPhrase } from './phrases.ts'

const REPLICATION_RATES = [
  'leader.replication.throttled.rate',
  'follower.replication.throttled.rate',
]
const MOVE_RATE = 'replica.alter.log.dirs.io.max.bytes.per.second'
const LEADERS = 'leader.replication.throttled.replicas'
const FOLLOWERS = 'follower.replication.throttled.replicas'

export interface Throttled {
  readonly active: readonly Reassignment[]
  readonly current: readonly Assigned[]
  readonly wanted: readonly Assigned[]
}

/**
 * Throttles the replication of all partitions that are moving or will move, on each of their
 * brokers.
 */
export async function throttleReplication(
  client: KafkaClient,
  { active, current, wanted }: Throttled,
  bytesPerSecond: number,
  context: ToolContext,
): Promise<void> {
  const sources = new Map(current.map((each) => [partitionKey(each), each.replicas]))
  for (const each of active) {
    const complete = each.replicas.filter((id) => !each.addingReplicas.includes(id))
    sources.set(partitionKey(each), complete)
  }
  const targets = new Map([...active, ...wanted].map((each) => [partitionKey(each), each]))
  const brokers = new Set<number>()
  for (const [topic, partitions] of byTopic([...targets.values()])) {
    const leaders: string[] = []
    const followers: string[] = []
    for (const { partition, replicas } of partitions) {
      const from = sources.get(partitionKey({ topic, partition })) ?? []
      const to = replicas.filter((id) => !from.includes(id))
      leaders.push(...from.map((id) => `${partition}:${id}`))
      followers.push(...to.map((id) => `${partition}:${id}`))
      for (const id of [...from, ...to]) brokers.add(id)
    }
    await alterConfigs(client, { type: ResourceType.topic, name: topic }, [
      { name: LEADERS, operation: 'set', value: leaders.sort().join() },
      { name: FOLLOWERS, operation: 'set', value: followers.sort().join() },
    ])
  }
  const available = await availableOf(client, [...brokers], context)
  await setRates(client, new Set(available), REPLICATION_RATES, bytesPerSecond)
}

/** Throttles moves between the log directories of these brokers. */
export function throttleMoves(
  client: KafkaClient,
  brokers: ReadonlySet<number>,
  bytesPerSecond: number,
): Promise<void> {
  return setRates(client, brokers, [MOVE_RATE], bytesPerSecond)
}

async function setRates(
  client: KafkaClient,
  brokers: ReadonlySet<number>,
  names: readonly string[],
  bytesPerSecond: number,
): Promise<void> {
  const value = String(bytesPerSecond)
  const changes = names.map((name): ConfigChange => ({ name, operation: 'set', value }))
  for (const id of brokers) {
    await alterConfigs(client, { type: ResourceType.broker, name: String(id) }, changes)
  }
}

/**
 * Removes the throttles of these topics and of all brokers, since any of them may have been a
 * source.
 */
export async function clearThrottles(
  client: KafkaClient,
  wanted: readonly Assigned[],
  context: ToolContext,
): Promise<void> {
  const { print } = context
  const listed = (await listedBrokers(client)) ?? []
  const all = new Set([...listed, ...wanted.flatMap(({ replicas }) => replicas)])
  const brokers = await availableOf(client, [...all], context)
  brokers.sort((left, right) => left - right)
  print(ToolPhrase.throttlesCleared('broker', `${nounFor(brokers.length, 'broker')} ${brokers}`))
  for (const id of brokers) {
    const resource = { type: ResourceType.broker, name: String(id) }
    await alterConfigs(client, resource, [...REPLICATION_RATES, MOVE_RATE].map(deletion))
  }
  const topics = [...new Set(wanted.map(({ topic }) => topic))].sort()
  print(ToolPhrase.throttlesCleared('topic', `${nounFor(topics.length, 'topic')} ${topics}`))
  for (const name of topics) {
    const resource = { type: ResourceType.topic, name }
    await alterConfigs(client, resource, [LEADERS, FOLLOWERS].map(deletion))
  }
}

/**
 * Returns the brokers that are up, and warns of the others. When connected to controllers, which
 * accept the configuration of every broker, it returns all.
 */
async function availableOf(
  client: KafkaClient,
  ids: number[],
  { terminal }: ToolContext,
): Promise<number[]> {
  const available = new Set((await listedBrokers(client)) ?? ids)
  for (const id of ids.filter((each) => !available.has(each))) {
    terminal.complain(`Warning: broker ${id} is not available, so its throttles are not changed.\n`)
  }
  return ids.filter((id) => available.has(id))
}

/** Returns undefined when connected to controllers, which do not list brokers. */
async function listedBrokers(client: KafkaClient): Promise<number[] | undefined> {
  const { brokers } = await describeCluster(client)
  return isController(await client.anyBroker()) ? undefined : brokers.map(({ id }) => id)
}

function deletion(name: string): ConfigChange {
  return { name, operation: 'delete' }
}
