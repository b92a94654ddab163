import { Operation } from '../../../security/acls/acl.ts'
import { type Authorizations, clusterAuthorization, clusterRefused } from './authorization.ts'
import { alterConfigsAuthorization, describeConfigsAuthorization } from './configs.ts'
import {
  consumerGroupDescribeAuthorization,
  consumerGroupHeartbeatAuthorization,
  deleteGroupsAuthorization,
  describeGroupsAuthorization,
  findCoordinatorAuthorization,
  heartbeatAuthorization,
  joinGroupAuthorization,
  leaveGroupAuthorization,
  listGroupsAuthorization,
  offsetCommitAuthorization,
  offsetDeleteAuthorization,
  offsetFetchAuthorization,
  shareGroupDescribeAuthorization,
  shareGroupHeartbeatAuthorization,
  streamsGroupDescribeAuthorization,
  streamsGroupHeartbeatAuthorization,
  syncGroupAuthorization,
} from './groups.ts'
import { ottlaMirrorAuthorization } from './mirrors.ts'
import { ottlaControlAuthorization } from './nodes.ts'
import {
  deleteRecordsAuthorization,
  describeProducersAuthorization,
  initProducerIdAuthorization,
  listOffsetsAuthorization,
  offsetForLeaderEpochAuthorization,
  ottlaDescribeBacklogsAuthorization,
  ottlaReadKeyAuthorization,
  produceAuthorization,
} from './records.ts'
import {
  alterShareGroupOffsetsAuthorization,
  deleteShareGroupOffsetsAuthorization,
  describeShareGroupOffsetsAuthorization,
  shareAcknowledgeAuthorization,
} from './shares.ts'
import {
  createPartitionsAuthorization,
  createTopicsAuthorization,
  deleteTopicsAuthorization,
  describeClusterAuthorization,
  describeTopicPartitionsAuthorization,
  metadataAuthorization,
} from './topics.ts'
import {
  addOffsetsToTxnAuthorization,
  addPartitionsToTxnAuthorization,
  describeTransactionsAuthorization,
  endTxnAuthorization,
  listTransactionsAuthorization,
  txnOffsetCommitAuthorization,
  writeTxnMarkersAuthorization,
} from './transactions.ts'

const { errorCode } = clusterRefused
const refusal = { throttleTimeMs: 0, ...clusterRefused }

/**
 * The authorization of each API, with the same resources and operations as in Kafka. A new API does
 * not compile until it has an entry here.
 */
export const authorizations: Authorizations = {
  Produce: produceAuthorization,
  Fetch: 'inside',
  ListOffsets: listOffsetsAuthorization,
  Metadata: metadataAuthorization,
  OffsetCommit: offsetCommitAuthorization,
  OffsetFetch: offsetFetchAuthorization,
  FindCoordinator: findCoordinatorAuthorization,
  JoinGroup: joinGroupAuthorization,
  Heartbeat: heartbeatAuthorization,
  LeaveGroup: leaveGroupAuthorization,
  SyncGroup: syncGroupAuthorization,
  DescribeGroups: describeGroupsAuthorization,
  ListGroups: listGroupsAuthorization,
  // These requests come before authentication.
  SaslHandshake: 'open',
  ApiVersions: 'open',
  SaslAuthenticate: 'open',
  CreateTopics: createTopicsAuthorization,
  DeleteTopics: deleteTopicsAuthorization,
  DeleteRecords: deleteRecordsAuthorization,
  InitProducerId: initProducerIdAuthorization,
  AddPartitionsToTxn: addPartitionsToTxnAuthorization,
  AddOffsetsToTxn: addOffsetsToTxnAuthorization,
  EndTxn: endTxnAuthorization,
  WriteTxnMarkers: writeTxnMarkersAuthorization,
  TxnOffsetCommit: txnOffsetCommitAuthorization,
  OffsetForLeaderEpoch: offsetForLeaderEpochAuthorization,
  DescribeAcls: clusterAuthorization(Operation.DESCRIBE, () => ({ ...refusal, resources: [] })),
  CreateAcls: clusterAuthorization(Operation.ALTER, ({ creations }) => ({
    throttleTimeMs: 0,
    results: creations.map(() => clusterRefused),
  })),
  DeleteAcls: clusterAuthorization(Operation.ALTER, ({ filters }) => ({
    throttleTimeMs: 0,
    filterResults: filters.map(() => ({ ...clusterRefused, matchingAcls: [] })),
  })),
  DescribeConfigs: describeConfigsAuthorization,
  AlterConfigs: alterConfigsAuthorization,
  AlterReplicaLogDirs: clusterAuthorization(Operation.ALTER, ({ dirs }) => ({
    throttleTimeMs: 0,
    results: dirs.flatMap(({ topics }) =>
      topics.map(({ name, partitions }) => ({
        topicName: name,
        partitions: partitions.map((partitionIndex) => ({ partitionIndex, errorCode })),
      })),
    ),
  })),
  DescribeLogDirs: clusterAuthorization(Operation.DESCRIBE, () => ({ ...refusal, results: [] })),
  CreatePartitions: createPartitionsAuthorization,
  // Authorization of delegation tokens also depends on how the caller authenticated, and on the
  // owner of the token.
  CreateDelegationToken: 'inside',
  RenewDelegationToken: 'inside',
  ExpireDelegationToken: 'inside',
  DescribeDelegationToken: 'inside',
  DeleteGroups: deleteGroupsAuthorization,
  IncrementalAlterConfigs: alterConfigsAuthorization,
  AlterPartitionReassignments: clusterAuthorization(
    Operation.ALTER,
    ({ allowReplicationFactorChange }) => ({
      ...refusal,
      allowReplicationFactorChange,
      responses: [],
    }),
  ),
  ListPartitionReassignments: clusterAuthorization(Operation.DESCRIBE, () => ({
    ...refusal,
    topics: [],
  })),
  ElectLeaders: clusterAuthorization(Operation.ALTER, ({ topicPartitions }, { apiVersion }) => ({
    throttleTimeMs: 0,
    errorCode,
    // v0 has no top-level error.
    replicaElectionResults: (apiVersion === 0 ? (topicPartitions ?? []) : []).map(
      ({ topic, partitions }) => ({
        topic,
        partitionResult: partitions.map((partitionId) => ({ partitionId, ...clusterRefused })),
      }),
    ),
  })),
  UpdateFeatures: clusterAuthorization(Operation.ALTER, () => ({ ...refusal, results: [] })),
  UnregisterBroker: clusterAuthorization(Operation.ALTER, () => refusal),
  OffsetDelete: offsetDeleteAuthorization,
  DescribeClientQuotas: clusterAuthorization(Operation.DESCRIBE_CONFIGS, () => ({
    ...refusal,
    entries: null,
  })),
  AlterClientQuotas: clusterAuthorization(Operation.ALTER_CONFIGS, ({ entries }) => ({
    throttleTimeMs: 0,
    entries: entries.map(({ entity }) => ({ ...clusterRefused, entity })),
  })),
  DescribeUserScramCredentials: clusterAuthorization(Operation.DESCRIBE, () => ({
    ...refusal,
    results: [],
  })),
  AlterUserScramCredentials: clusterAuthorization(Operation.ALTER, ({ deletions, upsertions }) => ({
    throttleTimeMs: 0,
    results: [...new Set([...deletions, ...upsertions].map(({ name }) => name))].map((user) => ({
      user,
      ...clusterRefused,
    })),
  })),
  DescribeCluster: describeClusterAuthorization,
  DescribeQuorum: clusterAuthorization(Operation.DESCRIBE, () => ({
    errorCode,
    topics: [],
    nodes: [],
  })),
  AddRaftVoter: clusterAuthorization(Operation.ALTER, () => refusal),
  RemoveRaftVoter: clusterAuthorization(Operation.ALTER, () => refusal),
  ConsumerGroupHeartbeat: consumerGroupHeartbeatAuthorization,
  ConsumerGroupDescribe: consumerGroupDescribeAuthorization,
  DescribeProducers: describeProducersAuthorization,
  DescribeTransactions: describeTransactionsAuthorization,
  ListTransactions: listTransactionsAuthorization,
  // The telemetry APIs are open, as in Kafka: they reveal nothing about the cluster.
  GetTelemetrySubscriptions: 'open',
  PushTelemetry: 'open',
  ListConfigResources: clusterAuthorization(Operation.DESCRIBE_CONFIGS, () => ({
    throttleTimeMs: 0,
    errorCode,
    configResources: [],
  })),
  DescribeTopicPartitions: describeTopicPartitionsAuthorization,
  ShareGroupHeartbeat: shareGroupHeartbeatAuthorization,
  ShareGroupDescribe: shareGroupDescribeAuthorization,
  ShareFetch: 'inside',
  ShareAcknowledge: shareAcknowledgeAuthorization,
  StreamsGroupHeartbeat: streamsGroupHeartbeatAuthorization,
  StreamsGroupDescribe: streamsGroupDescribeAuthorization,
  DescribeShareGroupOffsets: describeShareGroupOffsetsAuthorization,
  AlterShareGroupOffsets: alterShareGroupOffsetsAuthorization,
  DeleteShareGroupOffsets: deleteShareGroupOffsetsAuthorization,
  OttlaControl: ottlaControlAuthorization,
  OttlaMirror: ottlaMirrorAuthorization,
  OttlaReadKey: ottlaReadKeyAuthorization,
  OttlaDescribeBacklogs: ottlaDescribeBacklogsAuthorization,
}
