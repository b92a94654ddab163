import type { MetadataResponse } from '#protocol'
import { hostPort } from '../../base/host-port.ts'
import { describeCluster } from '../../client/cluster-info.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { describeLogDirs } from '../../client/log-dirs.ts'
import { asOutage } from '../../client/partial-reads.ts'
import { describeQuorum } from '../../client/quorum.ts'
import { within } from '../../env/pause.ts'
import { ifAnswered } from '../refusals.ts'
import type { ClusterData } from './data.ts'
import { ANSWER_MS, ifKnown, silentBrokers } from './outages.ts'
import type { ConsoleRequest } from './request.ts'
import { maySeeSizes } from './sizes.ts'
import { healthOf, visibleTo } from './topics.ts'

/** Without a controller, DescribeQuorum holds up its connection, so it has one of its own. */
const quorumProbes = new WeakMap<KafkaClient, KafkaClient>()

/** Describes the cluster. With `sizes=false` in the query, brokers need not measure their logs. */
export async function clusterData(request: ConsoleRequest): Promise<ClusterData> {
  const { client, user, query } = request
  const cluster = await clusterState(request, await client.metadata(undefined))
  if (query.get('sizes') === 'false' || !maySeeSizes(user)) return cluster
  const measuring = cluster.brokers.map(async (broker) => {
    const [own] = (await ifKnown(client, describeLogDirs(client, [broker.id]))) ?? []
    const bytes = own?.directories
      .flatMap(({ topics }) => topics.flatMap(({ partitions }) => partitions))
      .reduce((sum, { partitionSize }) => sum + partitionSize, 0)
    return bytes === undefined ? broker : { ...broker, bytes }
  })
  return { ...cluster, brokers: await Promise.all(measuring) }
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
