// The parts of `ottla cluster info` that show what is broken at the moment.

import { partitionName } from '../../../base/partition-key.ts'
import { countWithNoun, nounFor } from '../../../base/plural.ts'
import { ResourceType } from '../../../client/configs.ts'
import type { KafkaClient, Node } from '../../../client/kafka-client.ts'
import { inOrder } from '../../../client/topic-partition.ts'
import { someNames } from './gaps.ts'
import type { Output } from './output.ts'
import { reasonOf } from './run-command.ts'

/** Resolves to the errors by broker id. Without a controller, nobody fences a dead broker. */
export async function unreachable(client: KafkaClient, brokers: readonly Node[]) {
  const results = await Promise.allSettled(brokers.map((each) => client.connectTo(each)))
  return new Map<string, Error>(
    results.flatMap((it, at) =>
      it.status === 'rejected' ? [[`${brokers[at]!.id}`, it.reason]] : [],
    ),
  )
}

/** Names the nodes that each broker cannot reach. Kafka and releases before 0.7.0 name none. */
export async function brokenLinks(client: KafkaClient, brokers: readonly Node[]): Promise<Output> {
  const ask = async (broker: Node) => {
    const resources = [
      { resourceType: ResourceType.broker, resourceName: '', configurationKeys: [] },
    ]
    const connection = await client.connectTo(broker)
    const request = { resources, includeUnreachableNodes: true }
    const { unreachableNodes } = await connection.request('DescribeConfigs', request)
    return (unreachableNodes ?? []).map(({ nodeId, reason }) => ({
      from: broker.id,
      to: nodeId,
      reason,
    }))
  }
  // The check of the ports needs the same request, and says why it fails.
  const skip = (error: unknown) => (reasonOf(error) === undefined ? Promise.reject(error) : [])
  const found = (await Promise.all(brokers.map((each) => ask(each).catch(skip)))).flat()
  const lines = [
    ...Map.groupBy(found, ({ from, to }) => `node ${from} cannot reach node ${to}`),
  ].map(([pair, all]) => `  ${pair}: ${all.map(({ reason }) => reason).join('; ')}`)
  return report(found, 'Some nodes cannot reach each other:', lines)
}

/** Names the partitions with a replica that is not in sync, by the nodes that lack them. */
export async function underReplicated(client: KafkaClient): Promise<Output> {
  const { topics } = await client.withRetries(() => client.metadata(undefined))
  const all = topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, leaderId, replicaNodes, isrNodes }) => {
      const leader = leaderId < 0 ? null : leaderId
      const lacking = replicaNodes.filter((id) => leader === null || !isrNodes.includes(id))
      return lacking.length === 0 ? [] : { topic: name ?? '', partition, leader, lacking }
    }),
  )
  const found = inOrder(all)
  const faultOf = ({ leader, lacking }: (typeof all)[number]) =>
    leader === null
      ? 'without a leader'
      : `not in sync on ${nounFor(lacking.length, 'node', 'nodes')} ${lacking.toSorted((a, b) => a - b).join(', ')}`
  const lines = [...Map.groupBy(found, faultOf)].map(
    ([fault, own]) =>
      `  ${fault}: ${someNames(own.map(({ topic, partition }) => partitionName(topic, partition)))}`,
  )
  const count = countWithNoun(found.length, 'partition')
  return report(found, `${count} ${nounFor(found.length, 'lacks', 'lack')} a replica:`, lines)
}

function report(json: readonly object[], title: string, lines: readonly string[]): Output {
  return {
    json,
    text: (style) =>
      lines.length === 0 ? '' : [style.bold(title), ...lines.map(style.shown), ''].join('\n'),
  }
}
