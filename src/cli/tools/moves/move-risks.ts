import { countWithNoun } from '../../../base/plural.ts'
import type { Survey } from '../../../client/balance/survey.ts'
import { ConfigSource, describeConfigs, ResourceType } from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { partitionKey } from '../../../client/topic-partition.ts'
import { type NodeSettings, settingOf } from '../../../config/cluster/node-settings.ts'
import { appliesToTopic, riskyKeys } from '../../../config/cluster/risks.ts'
import type { MovePlan } from './move-plan.ts'

/** A topic of which `to` gets a replica or a leadership that `from` has. */
interface Handover {
  readonly topic: string
  readonly from: NodeSettings
  readonly to: NodeSettings
}

/**
 * Returns one sentence for each setting by which a node would delete more of a partition that the
 * plan gives it, or guard it less.
 */
export async function risksOf(
  client: KafkaClient,
  survey: Survey,
  plan: MovePlan,
): Promise<string[]> {
  const ofPairs = new Map<string, string[]>()
  const keysOf = ({ from, to }: Handover) =>
    ofPairs.getOrInsertComputed(`${from.nodeId} ${to.nodeId}`, () => riskyKeys(from, to))
  const risky = [...handoversOf(survey, plan)].filter((each) => keysOf(each).length > 0)
  const overrides = await overridesOf(client, [...new Set(risky.map(({ topic }) => topic))])
  const found = new Map<string, Handover & { key: string; topics: Set<string> }>()
  for (const handover of risky) {
    const { topic, to } = handover
    for (const key of keysOf(handover)) {
      if (!appliesToTopic(key, to, topic, overrides.get(topic) ?? new Map())) continue
      const first = () => ({ key, topics: new Set<string>(), ...handover })
      found.getOrInsertComputed(`${to.nodeId} ${key}`, first).topics.add(topic)
    }
  }
  return [...found.values()].map(({ key, from, to, topic, topics }) => {
    const [there, here] = [to, from].map((node) => settingOf(node, key) || 'unset')
    const others = topics.size === 1 ? '' : ` and ${countWithNoun(topics.size - 1, 'other topic')}`
    return `${key} is ${there} on node ${to.nodeId}, but ${here} on node ${from.nodeId} (for ${topic}${others})`
  })
}

/** A new leader counts even if it has a replica, because followers delete what their leader does. */
function* handoversOf({ nodes, partitions }: Survey, plan: MovePlan): Generator<Handover> {
  const settingsOf = (ids: readonly number[]) =>
    nodes.filter(({ id }) => ids.includes(id)).map(({ settings }) => settings)
  const moves = new Map(plan.moves.map((move) => [partitionKey(move), move]))
  const elected = new Set(plan.elections.map(partitionKey))
  for (const partition of partitions) {
    const { topic, leader } = partition
    const move = moves.get(partitionKey(partition))
    const { replicas, target } = move ?? { target: partition.replicas, ...partition }
    const isElected = elected.has(partitionKey(partition))
    const getting = target.filter((id, at) => !replicas.includes(id) || (at === 0 && isElected))
    const giving = [leader, ...replicas.filter((id) => !target.includes(id))]
    // Those that stay take the place of a replica that is removed without a replacement.
    for (const to of settingsOf(target.length < replicas.length ? target : getting)) {
      for (const from of settingsOf(giving)) yield { topic, from, to }
    }
  }
}

/** Returns the configs that are set on each topic itself. */
async function overridesOf(client: KafkaClient, topics: readonly string[]) {
  const resources = topics.map((name) => ({ type: ResourceType.topic, name }))
  const described = await describeConfigs(client, resources)
  return new Map(
    described.map((entries, at) => {
      const own = entries.filter(({ configSource }) => configSource === ConfigSource.dynamicTopic)
      return [topics[at], new Map(own.map(({ name, value }) => [name, value ?? '']))]
    }),
  )
}
