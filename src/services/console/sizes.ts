import type { KafkaClient } from '../../client/kafka-client.ts'
import { type LedPartition, leaderBytesOf } from '../../client/partition-sizes.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../security/acls/acl.ts'
import { ifKnown, silentBrokers } from './outages.ts'

export function maySeeSizes(user: EndUser): boolean {
  return user.may(Operation.DESCRIBE, ResourceType.CLUSTER, CLUSTER_NAME)
}

/** The bytes in the log of each partition's leader, as far as the user may know. */
export async function bytesOf(
  client: KafkaClient,
  user: EndUser,
  partitions: readonly LedPartition[],
): Promise<ReadonlyMap<string, number>> {
  if (!maySeeSizes(user)) return new Map()
  const silent = await silentBrokers(client)
  const reachable = partitions.filter(({ leader }) => !silent.includes(leader))
  return (await ifKnown(client, leaderBytesOf(client, reachable))) ?? new Map()
}
