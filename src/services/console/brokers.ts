import type { MetadataResponse } from '#protocol'
import { hostPort } from '../../base/host-port.ts'
import { describeCluster } from '../../client/cluster-info.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { describeLogDirs } from '../../client/log-dirs.ts'
import { asOutage } from '../../client/partial-reads.ts'
import { describeQuorum } from '../../client/quorum.ts'
import { within } from '../../env/pause.ts'
import { ifAnswered } from '../refusals.ts'
import type { BrokersData, ClusterData, LackingPartition } from './data.ts'
import { ANSWER_MS, ifKnown, silentBrokers } from './outages.ts'
import type { ConsoleRequest } from './request.ts'
import { maySeeSizes } from './sizes.ts'
import { healthOf, kindOf, visibleTo } from './topics.ts'

/** Without a controller, DescribeQuorum holds up its connection, so it has one of its own. */
const quorumProbes = new WeakMap<KafkaClient, KafkaClient>()

const MAX_LACKING = 1_000

/** Describes the cluster. With `sizes=false` in the query, it has only `ClusterData`. */
export async function clusterData(request: ConsoleRequest): Promise<ClusterData | BrokersData> {
  const { client, user, query } = request
  const metadata = await client.metadata(undefined)
  const cluster = await clusterState(request, metadata)
  if (query.get('sizes') === 'false') return cluster
  const lacking = lackingIn(request, visibleTo(user, metadata.topics), cluster)
  if (!maySeeSizes(user)) return { ...cluster, lacking }
  const measuring = cluster.brokers.map(async (broker) => {
    const [own] = (await ifKnown(client, describeLogDirs(client, [broker.id]))) ?? []
    const bytes = own?.directories
      .flatMap(({ topics }) => topics.flatMap(({ partitions }) => partitions))
      .reduce((sum, { partitionSize }) => sum + partitionSize, 0)
    return bytes === undefined ? broker : { ...broker, bytes }
  })
  return { ...cluster, lacking, brokers: await Promise.all(measuring) }
}

/** Returns the partitions that lack a replica: those without a leader first, internal ones last. */
function lackingIn(
  request: ConsoleRequest,
  topics: MetadataResponse['topics'],
  cluster: ClusterData,
): LackingPartition[] {
  const available = new Set(cluster.brokers.map(({ id }) => id))
  return topics
    .map(({ name, isInternal, partitions }) => ({
      name: name ?? '',
      rank: Number(kindOf(request, name ?? '', isInternal).isInternal),
      partitions,
    }))
    .sort((one, other) => one.rank - other.rank || (one.name < other.name ? -1 : 1))
    .flatMap(({ name, partitions }) =>
      partitions
        .map(({ partitionIndex, leaderId, replicaNodes, isrNodes }) => ({
          topic: name,
          partition: partitionIndex,
          hasLeader: available.has(leaderId),
          missing: replicaNodes.filter((id) => !isrNodes.includes(id) || !available.has(id)),
        }))
        .filter(({ missing }) => missing.length > 0)
        .sort((one, other) => one.partition - other.partition),
    )
    .sort((one, other) => Number(one.hasLeader) - Number(other.hasLeader))
    .slice(0, MAX_LACKING)
}

/** Finds out which brokers are available, and whether the cluster has a quorum. */
export async function clusterState(
  request: ConsoleRequest,
  { topics }: MetadataResponse,
): Promise<ClusterData> {
  const { client, user } = request
  const [{ clusterId, controllerId, brokers }, silent, problem] = await Promise.all([
    describeCluster(client, { includesFenced: true }),
    silentBrokers(client),
    quorumProblem(request),
  ])
  const partitions = visibleTo(user, topics).flatMap((topic) => topic.partitions)
  const registered = new Map(brokers.map((broker) => [broker.id, broker]))
  // Kafka before 4.0 lists no fenced broker, but the partitions still name it.
  const ids = new Set([...registered.keys(), ...partitions.flatMap((each) => each.replicaNodes)])
  const isUp = (id: number) => registered.get(id)?.isFenced === false && !silent.includes(id)
  const all = [...ids]
    .sort((one, other) => one - other)
    .map((id) => {
      const broker = registered.get(id)
      return {
        id,
        address: broker === undefined ? '' : hostPort(broker.host, broker.port),
        rack: broker?.rack ?? null,
        isController: id === controllerId && isUp(id) && problem === undefined,
        leads: partitions.filter(({ leaderId }) => leaderId === id).length,
        replicas: partitions.filter(({ replicaNodes }) => replicaNodes.includes(id)).length,
      }
    })
  return {
    clusterId,
    ...healthOf(partitions, silent),
    brokers: all.filter(({ id }) => isUp(id)),
    unavailable: all.filter(({ id }) => !isUp(id)),
    problem,
  }
}

/** A node knows whether it has contact with the controller. Without one, the cluster is asked. */
async function quorumProblem({ client, whyNotReady }: ConsoleRequest): Promise<string | undefined> {
  if (whyNotReady !== undefined) return whyNotReady()[0]
  const probe = quorumProbes.getOrInsertComputed(client, () => client.fork())
  const answer = ifAnswered(describeQuorum(probe)).catch(asOutage)
  const result = await within(client.world.clock, ANSWER_MS, answer, () => {
    quorumProbes.delete(client)
    probe.close()
    return null
  })
  return result === null || result instanceof Error ? 'no quorum of controllers answers' : undefined
}
