// What `--replicas` does for the topics that are created later.
import type { Survey } from '../../../client/balance/survey.ts'
import {
  alterConfigs,
  ConfigSource,
  describeConfigs,
  ResourceType,
} from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { reasonOf } from '../ottla/run-command.ts'
import { ToolFailure } from '../tool-failure.ts'

export interface TopicDefaults {
  /** The values to set for the whole cluster. */
  readonly values: Readonly<Record<string, number>>
  readonly notes: readonly string[]
}

/** Plans the defaults that fit this many replicas. A value that the user has chosen stays. */
export async function planDefaults(
  client: KafkaClient,
  { nodes, hiddenTopicCount }: Survey,
  replicas: number,
): Promise<TopicDefaults> {
  const values: Record<string, number> = {}
  const notes: string[] = []
  if (replicas === 1) return { values, notes }
  const brokers = nodes.map(({ id }) => ({ type: ResourceType.broker, name: String(id) }))
  const entries = (await describeConfigs(client, brokers)).flat()
  // With two replicas that must both be in sync, writes would stop whenever one is down.
  const inSync = replicas > 2 ? 2 : 1
  const wanted = { 'default.replication.factor': replicas, 'min.insync.replicas': inSync }
  for (const [key, value] of Object.entries(wanted)) {
    const all = entries.filter(({ name }) => name === key)
    const lower = all.find((entry) => Number(entry.value) < value)
    if (lower === undefined) continue
    const stays = `${key} stays ${lower.value}. To raise it,`
    if (all.some(({ readOnly }) => readOnly)) {
      notes.push(`${stays} restart each node with ${key}=${value}.`)
    } else if (hiddenTopicCount > 0 || all.some((it) => it.configSource !== ConfigSource.default)) {
      notes.push(`${stays} set the cluster's config ${key}=${value}.`)
    } else {
      values[key] = value
      notes.push(`The cluster will get ${key}=${value}.`)
    }
  }
  return { values, notes }
}

export async function setDefaults(client: KafkaClient, { values }: TopicDefaults): Promise<void> {
  const changes = Object.entries(values).map(([name, value]) => {
    return { name, operation: 'set', value: String(value) } as const
  })
  if (changes.length === 0) return
  await alterConfigs(client, { type: ResourceType.broker, name: '' }, changes).catch((error) => {
    const reason = reasonOf(error)
    if (reason === undefined) throw error
    throw new ToolFailure(
      `all is moved, but the defaults are not set (${reason}), so run this again`,
    )
  })
}
