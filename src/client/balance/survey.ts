import { ErrorCode } from '#protocol'
import type { NodeSettings } from '../../config/cluster/node-settings.ts'
import type { KafkaClient } from '../kafka-client.ts'
import { type BrokerDirectories, describeLogDirs } from '../log-dirs.ts'
import { describeNodeSettings } from '../node-settings.ts'
import { type Assigned, listReassignments } from '../reassignments.ts'
import { partitionKey } from '../topic-partition.ts'
import type { PlannedNode, SizedPartition } from './planner.ts'

export interface SurveyedNode extends PlannedNode {
  /** The node's free disk space, or undefined if it does not report it. */
  readonly freeBytes: number | undefined
  /** Whether the node supports `cordoned.log.dirs` (KIP-1066). */
  readonly canBeCordoned: boolean
  readonly settings: NodeSettings
}

export interface LedPartition extends Assigned {
  /** The leader's id, or -1 if the partition has no leader. */
  readonly leader: number
}

/** During a reassignment, `replicas` lists the replicas that the partition will have afterwards. */
export interface SurveyedPartition extends SizedPartition, LedPartition {
  /** The replicas before a reassignment in progress. Cancelling it restores them. */
  readonly movesFrom: readonly number[] | undefined
}

/** The state of the cluster from which a rebalance or a drain is planned. */
export interface Survey {
  /** The nodes that are in service. */
  readonly nodes: readonly SurveyedNode[]
  readonly partitions: readonly SurveyedPartition[]
  /** The number of topics that have files on a node but that the user may not describe. */
  readonly hiddenTopicCount: number
}

const CORDON_VERSION = 5

export async function surveyCluster(client: KafkaClient): Promise<Survey> {
  const moving = new Map((await listReassignments(client)).map((one) => [partitionKey(one), one]))
  const live = await client.withRetries(() => client.nodes())
  const ids = live.map(({ id }) => id)
  const brokers = await describeLogDirs(client, ids)
  const sizes = new Map<string, number>()
  const stored = replicaSizes(brokers)
  for (const { sizeBytes, ...each } of stored) {
    sizes.set(partitionKey(each), Math.max(sizeBytes, sizes.get(partitionKey(each)) ?? 0))
  }
  const partitions = (await ledPartitions(client)).map((each): SurveyedPartition => {
    const move = moving.get(partitionKey(each))
    return {
      topic: each.topic,
      partition: each.partition,
      leader: each.leader,
      sizeBytes: sizes.get(partitionKey(each)) ?? 0,
      replicas: move?.replicas.filter((id) => !move.removingReplicas.includes(id)) ?? each.replicas,
      movesFrom: move?.replicas.filter((id) => !move.addingReplicas.includes(id)),
    }
  })
  const settings = await describeNodeSettings(client, ids)
  const nodes = live.map(async ({ id, rack }, at): Promise<SurveyedNode> => {
    const online = brokers[at]!.directories.filter(({ errorCode }) => errorCode === ErrorCode.NONE)
    const open = online.filter(({ isCordoned }) => !isCordoned)
    const isKnown = open.every(({ usableBytes }) => usableBytes >= 0)
    const version = (await client.broker(id)).versionOf('DescribeLogDirs') ?? 0
    return {
      id,
      rack,
      isCordoned: open.length === 0,
      freeBytes: isKnown ? open.reduce((sum, { usableBytes }) => sum + usableBytes, 0) : undefined,
      canBeCordoned: version >= CORDON_VERSION,
      settings: settings[at]!,
    }
  })
  const visible = new Set(partitions.map(({ topic }) => topic))
  const unlisted = new Set(stored.map(({ topic }) => topic).filter((topic) => !visible.has(topic)))
  return {
    nodes: await Promise.all(nodes),
    partitions,
    hiddenTopicCount: await countForbidden(client, [...unlisted]),
  }
}

/** Counts the topics that the user may not describe, as opposed to those just deleted. */
async function countForbidden(client: KafkaClient, names: readonly string[]): Promise<number> {
  const { topics } = await client.withRetries(() => client.metadata(names))
  return topics.filter(({ errorCode }) => errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED).length
}

/** Returns the partitions of the named topics that exist, or of all topics without `names`. */
export async function ledPartitions(
  client: KafkaClient,
  names?: readonly string[],
): Promise<LedPartition[]> {
  const { topics } = await client.withRetries(() => client.metadata(names))
  return topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionIndex: partition, leaderId: leader, replicaNodes: replicas }) => ({
      topic: name ?? '',
      partition,
      leader,
      replicas,
    })),
  )
}

export function replicaSizes(brokers: readonly BrokerDirectories[]) {
  return brokers.flatMap(({ brokerId, directories }) =>
    directories
      .flatMap(({ topics }) => topics)
      .flatMap(({ name: topic, partitions }) =>
        partitions
          .filter(({ isFutureKey }) => !isFutureKey)
          .map(({ partitionIndex: partition, partitionSize: sizeBytes }) => {
            return { topic, partition, brokerId, sizeBytes }
          }),
      ),
  )
}
