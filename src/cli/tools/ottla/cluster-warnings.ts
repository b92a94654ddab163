// The parts of `ottla cluster info` that appear only if something needs the operator's attention.

import { countWithNoun, nounFor } from '../../../base/plural.ts'
import { lacksRack } from '../../../base/racks.ts'
import { ledPartitions, surveyCluster } from '../../../client/balance/survey.ts'
import type { BrokerInfo } from '../../../client/cluster-info.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import {
  describeDifferences,
  describeNodeSettings,
  type NodeDifferences,
} from '../../../client/node-settings.ts'
import type { Assigned } from '../../../client/reassignments.ts'
import { inOrder } from '../../../client/topic-partition.ts'
import { type Difference, differencesOf } from '../../../config/cluster/differences.ts'
import { paragraph } from '../../columns.ts'
import type { ToolContext } from '../context.ts'
import { done, type Output, table } from './output.ts'
import { reasonOf } from './run-command.ts'

const MAX_NAMED_TOPICS = 20
const REPLICAS = 3
const NOTHING: Output = { json: [], text: () => '' }

/** Shows the settings and the clocks in which nodes differ. The JSON is null if that is unknown. */
export async function differingNodes(
  client: KafkaClient,
  brokerIds: Promise<readonly number[]>,
): Promise<{ readonly differingSettings: Output; readonly wrongClocks: Output }> {
  let wrongClocks: Output = { ...NOTHING, json: null }
  try {
    const found = await describeDifferences(client)
    wrongClocks = clocksOutput(found)
    const differences =
      found.differences ?? differencesOf(await describeNodeSettings(client, await brokerIds))
    return { differingSettings: settingsOutput(differences), wrongClocks }
  } catch (error) {
    const reason = reasonOf(error)
    if (reason === undefined) throw error
    const unknown = done(`The settings of the nodes were not compared: ${reason}`, null)
    return {
      differingSettings: (await brokerIds).length < 2 ? { ...NOTHING, json: null } : unknown,
      wrongClocks,
    }
  }
}

function settingsOutput(differences: readonly Difference[]): Output {
  if (differences.length === 0) return NOTHING
  const rows = differences.flatMap(({ key, values }) =>
    values.map(({ value, nodeIds }) => [key, nodeIds.join(), value || 'unset']),
  )
  const list = table(['key', 'nodes', 'value'], rows, '')
  const title = 'Nodes differ in cluster-wide settings. Give them the same values:'
  return { json: differences, text: (style) => `${style.bold(title)}\n${list.text(style)}` }
}

function clocksOutput({ wrongClocks }: NodeDifferences): Output {
  if (wrongClocks.length === 0) return NOTHING
  const lines = wrongClocks.map(({ nodeId, aheadMs }) => {
    const minutes = Math.round(Math.abs(aheadMs) / 60_000)
    const time =
      minutes > 180 ? `${Math.round(minutes / 60)} hours` : countWithNoun(minutes, 'minute')
    const how = aheadMs > 0 ? 'ahead, so it deletes nothing by age' : 'behind'
    return `  node ${nodeId} is ${time} ${how}\n`
  })
  const title = 'The clocks of the nodes differ. Check NTP:'
  return { json: wrongClocks, text: (style) => `${style.bold(title)}\n${lines.join('')}` }
}

/** Names the topics that have only one copy although there are several brokers, with the remedy. */
export async function singleCopies(
  client: KafkaClient,
  { forCluster }: ToolContext,
  brokerIds: readonly number[],
): Promise<Output> {
  if (brokerIds.length < 2) return NOTHING
  const all = await ledPartitions(client)
  const single = inOrder(all.filter(({ replicas }) => replicas.length === 1))
  if (single.length === 0) return NOTHING
  const topics = [...new Set(single.map(({ topic }) => topic))]
  const count = `${countWithNoun(topics.length, 'topic')} ${nounFor(topics.length, 'has', 'have')}`
  return {
    json: topics,
    text: (style) =>
      [
        style.bold(`${count} only one copy, which is lost with its disk:`),
        paragraph(style, style.shown(listOf(topics)), '  '),
        `To add replicas: ${forCluster(`ottla cluster rebalance --replicas ${Math.min(REPLICAS, brokerIds.length)}`)}\n`,
      ].join('\n'),
  }
}

/** Names the topics whose partitions could be in more racks, with the remedy. */
export async function tooFewRacks(
  client: KafkaClient,
  { forCluster }: ToolContext,
  brokers: readonly BrokerInfo[],
  doAllAnswer: boolean,
): Promise<Output> {
  const racks = new Map(brokers.map(({ id, rack }) => [id, rack]))
  if (new Set(racks.values()).size < 2) return NOTHING
  const among = (partitions: readonly Assigned[], cordoned: readonly number[]) => {
    const open = brokers.filter(({ id, isFenced }) => !isFenced && !cordoned.includes(id))
    const usable = open.map(({ rack }) => rack)
    const racksOf = ({ replicas }: Assigned) => replicas.map((id) => racks.get(id))
    return partitions.filter((each) => lacksRack(racksOf(each), usable))
  }
  const suspects = among(await ledPartitions(client), [])
  if (suspects.length === 0) return NOTHING
  // Only a survey shows cordons and moves. It needs all nodes, and the right to describe them.
  const survey = doAllAnswer ? await surveyCluster(client).catch(ignoreRefusal) : undefined
  const cordoned = survey?.nodes.filter(({ isCordoned }) => isCordoned).map(({ id }) => id) ?? []
  const found = inOrder(among(survey?.partitions ?? suspects, cordoned))
  if (found.length === 0) return NOTHING
  const topics = [...new Set(found.map(({ topic }) => topic))]
  const count = `${countWithNoun(found.length, 'partition')} ${nounFor(found.length, 'has', 'have')}`
  const toDrain = cordoned.filter((id) => found.some(({ replicas }) => replicas.includes(id)))
  const drain = `Replicas on cordoned nodes move only with: ${forCluster(`ottla cluster drain ${toDrain.join(' ')}`)}\n`
  return {
    json: found.map(({ topic, partition, replicas }) => ({ topic, partition, replicas })),
    text: (style) =>
      [
        style.bold(`${count} several replicas in one rack and none in another, in:`),
        paragraph(style, style.shown(listOf(topics)), '  '),
        `To spread the replicas: ${forCluster('ottla cluster rebalance')}`,
        toDrain.length > 0 ? drain : '',
      ].join('\n'),
  }
}

function ignoreRefusal(error: unknown): undefined {
  if (reasonOf(error) === undefined) throw error
}

function listOf(topics: readonly string[]): string {
  const more = topics.length > MAX_NAMED_TOPICS ? ' and more, which -o json lists' : ''
  return topics.slice(0, MAX_NAMED_TOPICS).join(', ') + more
}
