import type { KafkaClient } from '../../client/kafka-client.ts'
import { type LedPartition, leaderBytesOf } from '../../client/partition-sizes.ts'
import type { EndUser } from '../../http/listener-security.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../security/acls/acl.ts'

export function maySeeSizes(user: EndUser): boolean {
  return user.may(Operation.DESCRIBE, ResourceType.CLUSTER, CLUSTER_NAME)
}

/** The bytes in the log of each partition's leader, as far as the user may know. */
export async function bytesOf(
  client: KafkaClient,
  user: EndUser,
  partitions: readonly LedPartition[],
): Promise<ReadonlyMap<string, number>> {
  return maySeeSizes(user) ? leaderBytesOf(client, partitions) : new Map()
}
