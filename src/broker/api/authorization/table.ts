import { Operation } from '../../../security/acls/acl.ts'
import { clusterGate, clusterRefused, type Gates } from './authorization.ts'
import { alterConfigsGate, describeConfigsGate } from './configs.ts'
import {
  consumerGroupDescribeGate,
  consumerGroupHeartbeatGate,
  deleteGroupsGate,
  describeGroupsGate,
  findCoordinatorGate,
  heartbeatGate,
  joinGroupGate,
  leaveGroupGate,
  listGroupsGate,
  offsetCommitGate,
  offsetDeleteGate,
  offsetFetchGate,
  shareGroupDescribeGate,
  shareGroupHeartbeatGate,
  streamsGroupDescribeGate,
  streamsGroupHeartbeatGate,
  syncGroupGate,
} from './groups.ts'
import { ottlaControlGate } from './nodes.ts'
import {
  deleteRecordsGate,
  describeProducersGate,
  initProducerIdGate,
  listOffsetsGate,
  offsetForLeaderEpochGate,
  produceGate,
} from './records.ts'
import {
  alterShareGroupOffsetsGate,
  deleteShareGroupOffsetsGate,
  describeShareGroupOffsetsGate,
  shareAcknowledgeGate,
} from './shares.ts'
import {
  createPartitionsGate,
  createTopicsGate,
  deleteTopicsGate,
  describeClusterGate,
  describeTopicPartitionsGate,
  metadataGate,
} from './topics.ts'
import {
  addOffsetsToTxnGate,
  addPartitionsToTxnGate,
  describeTransactionsGate,
  endTxnGate,
  listTransactionsGate,
  txnOffsetCommitGate,
  writeTxnMarkersGate,
} from './transactions.ts'

const { errorCode } = clusterRefused
const refusal = { throttleTimeMs: 0, ...clusterRefused }

/**
 * The gate of each API, with the same resources and operations as in Kafka. A new API does not compile until it has an
 * entry here.
 */
export const gates: Gates = {
  Produce: produceGate,
  Fetch: 'inside',
  ListOffsets: listOffsetsGate,
  Metadata: metadataGate,
  OffsetCommit: offsetCommitGate,
  OffsetFetch: offsetFetchGate,
  FindCoordinator: findCoordinatorGate,
  JoinGroup: joinGroupGate,
  Heartbeat: heartbeatGate,
  LeaveGroup: leaveGroupGate,
  SyncGroup: syncGroupGate,
  DescribeGroups: describeGroupsGate,
  ListGroups: listGroupsGate,
  // These requests come before authentication.
  SaslHandshake: 'open',
  ApiVersions: 'open',
  SaslAuthenticate: 'open',
  CreateTopics: createTopicsGate,
  DeleteTopics: deleteTopicsGate,
  DeleteRecords: deleteRecordsGate,
  InitProducerId: initProducerIdGate,
  AddPartitionsToTxn: addPartitionsToTxnGate,
  AddOffsetsToTxn: addOffsetsToTxnGate,
  EndTxn: endTxnGate,
  WriteTxnMarkers: writeTxnMarkersGate,
  TxnOffsetCommit: txnOffsetCommitGate,
  OffsetForLeaderEpoch: offsetForLeaderEpochGate,
  DescribeAcls: clusterGate(Operation.DESCRIBE, () => ({ ...refusal, resources: [] })),
  CreateAcls: clusterGate(Operation.ALTER, ({ creations }) => ({
    throttleTimeMs: 0,
    results: creations.map(() => clusterRefused),
  })),
  DeleteAcls: clusterGate(Operation.ALTER, ({ filters }) => ({
    throttleTimeMs: 0,
    filterResults: filters.map(() => ({ ...clusterRefused, matchingAcls: [] })),
  })),
  DescribeConfigs: describeConfigsGate,
  AlterConfigs: alterConfigsGate,
  AlterReplicaLogDirs: clusterGate(Operation.ALTER, ({ dirs }) => ({
    throttleTimeMs: 0,
    results: dirs.flatMap(({ topics }) =>
      topics.map(({ name, partitions }) => ({
        topicName: name,
        partitions: partitions.map((partitionIndex) => ({ partitionIndex, errorCode })),
      })),
    ),
  })),
  DescribeLogDirs: clusterGate(Operation.DESCRIBE, () => ({ ...refusal, results: [] })),
  CreatePartitions: createPartitionsGate,
  // Authorization of delegation tokens also depends on how the caller authenticated, and on the owner of the token.
  CreateDelegationToken: 'inside',
  RenewDelegationToken: 'inside',
  ExpireDelegationToken: 'inside',
  DescribeDelegationToken: 'inside',
  DeleteGroups: deleteGroupsGate,
  IncrementalAlterConfigs: alterConfigsGate,
  AlterPartitionReassignments: clusterGate(Operation.ALTER, ({ allowReplicationFactorChange }) => ({
    ...refusal,
    allowReplicationFactorChange,
    responses: [],
  })),
  ListPartitionReassignments: clusterGate(Operation.DESCRIBE, () => ({ ...refusal, topics: [] })),
  ElectLeaders: clusterGate(Operation.ALTER, ({ topicPartitions }, { apiVersion }) => ({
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
  UpdateFeatures: clusterGate(Operation.ALTER, () => ({ ...refusal, results: [] })),
  UnregisterBroker: clusterGate(Operation.ALTER, () => refusal),
  OffsetDelete: offsetDeleteGate,
  DescribeClientQuotas: clusterGate(Operation.DESCRIBE_CONFIGS, () => ({
    ...refusal,
    entries: null,
  })),
  AlterClientQuotas: clusterGate(Operation.ALTER_CONFIGS, ({ entries }) => ({
    throttleTimeMs: 0,
    entries: entries.map(({ entity }) => ({ ...clusterRefused, entity })),
  })),
  DescribeUserScramCredentials: clusterGate(Operation.DESCRIBE, () => ({
    ...refusal,
    results: [],
  })),
  AlterUserScramCredentials: clusterGate(Operation.ALTER, ({ deletions, upsertions }) => ({
    throttleTimeMs: 0,
    results: [...new Set([...deletions, ...upsertions].map(({ name }) => name))].map((user) => ({
      user,
      ...clusterRefused,
    })),
  })),
  DescribeCluster: describeClusterGate,
  DescribeQuorum: clusterGate(Operation.DESCRIBE, () => ({ errorCode, topics: [], nodes: [] })),
  AddRaftVoter: clusterGate(Operation.ALTER, () => refusal),
  RemoveRaftVoter: clusterGate(Operation.ALTER, () => refusal),
  ConsumerGroupHeartbeat: consumerGroupHeartbeatGate,
  ConsumerGroupDescribe: consumerGroupDescribeGate,
  DescribeProducers: describeProducersGate,
  DescribeTransactions: describeTransactionsGate,
  ListTransactions: listTransactionsGate,
  // Open as in Kafka: they reveal nothing about the cluster, and the metrics are the client's own.
  GetTelemetrySubscriptions: 'open',
  PushTelemetry: 'open',
  ListConfigResources: clusterGate(Operation.DESCRIBE_CONFIGS, () => ({
    throttleTimeMs: 0,
    errorCode,
    configResources: [],
  })),
  DescribeTopicPartitions: describeTopicPartitionsGate,
  ShareGroupHeartbeat: shareGroupHeartbeatGate,
  ShareGroupDescribe: shareGroupDescribeGate,
  ShareFetch: 'inside',
  ShareAcknowledge: shareAcknowledgeGate,
  StreamsGroupHeartbeat: streamsGroupHeartbeatGate,
  StreamsGroupDescribe: streamsGroupDescribeGate,
  DescribeShareGroupOffsets: describeShareGroupOffsetsGate,
  AlterShareGroupOffsets: alterShareGroupOffsetsGate,
  DeleteShareGroupOffsets: deleteShareGroupOffsetsGate,
  OttlaControl: ottlaControlGate,
}
