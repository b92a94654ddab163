import { hostPort } from '../../base/host-port.ts'
import { describeCluster } from '../../client/cluster-info.ts'
import { describeLogDirs } from '../../client/log-dirs.ts'
import { ifAnswered } from '../refusals.ts'
import type { ClusterData } from './data.ts'
import type { ConsoleRequest } from './request.ts'
import { maySeeSizes } from './sizes.ts'
import { healthOf, visibleTo } from './topics.ts'

/** Describes the cluster. With `sizes=false` in the query, brokers need not measure their logs. */
export async function clusterData({ client, user, query }: ConsoleRequest): Promise<ClusterData> {
  const hasSizes = query.get('sizes') !== 'false' && maySeeSizes(user)
  const [{ clusterId, controllerId, brokers }, { topics }, directories = []] = await Promise.all([
    describeCluster(client),
    client.metadata(undefined),
    hasSizes ? ifAnswered(describeLogDirs(client)) : undefined,
  ])
  const partitions = visibleTo(user, topics).flatMap((topic) => topic.partitions)
  return {
    clusterId,
    ...healthOf(partitions),
    brokers: brokers.map(({ id, host, port, rack }) => {
      const bytes = directories
        .find(({ brokerId }) => brokerId === id)
        ?.directories.flatMap(({ topics }) => topics.flatMap(({ partitions }) => partitions))
        .reduce((sum, { partitionSize }) => sum + partitionSize, 0)
      return {
        id,
        address: hostPort(host, port),
        rack,
        isController: id === controllerId,
        leads: partitions.filter(({ leaderId }) => leaderId === id).length,
        replicas: partitions.filter(({ replicaNodes }) => replicaNodes.includes(id)).length,
        ...(bytes === undefined ? {} : { bytes }),
      }
    }),
  }
}
