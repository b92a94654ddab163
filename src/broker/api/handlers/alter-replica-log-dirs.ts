import { type AlterReplicaLogDirsResponseDraft, ErrorCode } from '#protocol'
import { CLUSTER_METADATA_TOPIC } from '../../../config/internal-topics.ts'
import type { Handler } from '../request-context.ts'

type MovedTopic = AlterReplicaLogDirsResponseDraft['results'][number]

// AlterReplicaLogDirs v1–2
// Moves replicas of this broker to other log directories while they are in use (KIP-113). The
// response means that the move has begun; DescribeLogDirs shows its progress. REPLICA_NOT_AVAILABLE
// means that the replica does not exist yet; it will be created in that directory when it is
// assigned to this broker.
// v2: flexible (KIP-482).
export const alterReplicaLogDirs: Handler<'AlterReplicaLogDirs'> = async (context, { dirs }) => {
  const results: MovedTopic[] = []
  for (const { path, topics } of dirs) {
    for (const { name, partitions } of topics) {
      const moved: MovedTopic['partitions'][number][] = []
      for (const partitionIndex of partitions) {
        const errorCode =
          name === CLUSTER_METADATA_TOPIC
            ? ErrorCode.INVALID_TOPIC_EXCEPTION
            : await context.broker.replicas.moveReplica(name, partitionIndex, path)
        moved.push({ partitionIndex, errorCode })
      }
      results.push({ topicName: name, partitions: moved })
    }
  }
  return { throttleTimeMs: 0, results }
}
