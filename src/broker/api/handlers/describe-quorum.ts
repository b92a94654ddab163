import { ErrorCode, KafkaError } from '#protocol'
import { gatherByKey } from '../../../base/gathered.ts'
import { CLUSTER_METADATA_TOPIC } from '../../../config/internal-topics.ts'
import type { QuorumDescription, QuorumReplica } from '../../quorum/quorum-administration.ts'
import type { Handler } from '../request-context.ts'
import { errorFields } from '../responses.ts'

// DescribeQuorum v0–2
// Returns the leader, voters and observers of the metadata quorum, and their log end offsets
// (KIP-642).
// v1: time of each replica's last fetch, and when it had last caught up (KIP-836). v2: directory
// ids, endpoints and error messages (KIP-853).
export const describeQuorum: Handler<'DescribeQuorum'> = ({ broker }, { topics }) => {
  let quorum: QuorumDescription
  try {
    quorum = broker.quorum.describe()
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return { ...errorFields(error), topics: [], nodes: [] }
  }
  // The quorum is described once, however often it is named, because its state lists all nodes.
  const requested = gatherByKey<string, number>(
    topics.map(({ topicName, partitions }) => [
      topicName,
      partitions.map((each) => each.partitionIndex),
    ]),
  )
  return {
    ...errorFields(undefined),
    topics: [...requested].map(([topicName, partitions]) => ({
      topicName,
      partitions: [...partitions].map((partitionIndex) =>
        topicName === CLUSTER_METADATA_TOPIC && partitionIndex === 0
          ? { partitionIndex, ...errorFields(undefined), ...stateOf(quorum) }
          : { partitionIndex, ...errorFields(unknownPartition()), ...NO_STATE },
      ),
    })),
    nodes: quorum.endpoints.map(({ nodeId, endpoint }) => ({ nodeId, listeners: [endpoint] })),
  }
}

const NO_STATE = { leaderId: 0, leaderEpoch: 0, highWatermark: 0, currentVoters: [], observers: [] }

function stateOf({ leaderId, leaderEpoch, highWatermark, voters, observers }: QuorumDescription) {
  return {
    leaderId,
    leaderEpoch,
    highWatermark,
    currentVoters: voters.map(replicaState),
    observers: observers.map(replicaState),
  }
}

function replicaState(replica: QuorumReplica) {
  return {
    replicaId: replica.id,
    ...(replica.directoryId === '' ? {} : { replicaDirectoryId: replica.directoryId }),
    logEndOffset: replica.logEndOffset,
    lastFetchTimestamp: replica.lastFetchMs,
    lastCaughtUpTimestamp: replica.lastCaughtUpMs,
  }
}

function unknownPartition(): KafkaError {
  return new KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
}
