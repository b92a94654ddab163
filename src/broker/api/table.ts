import { type ApiName, ErrorCode } from '#protocol'
import type { ApiTable } from './api-row.ts'
import { authorizedApis } from './authorization/authorization.ts'
import { controllerDescriptionAuthorization } from './authorization/nodes.ts'
import { authorizations } from './authorization/table.ts'
import { addRaftVoter } from './handlers/add-raft-voter.ts'
import { alterClientQuotas } from './handlers/alter-client-quotas.ts'
import { alterConfigs, replacement } from './handlers/alter-configs.ts'
import { alterPartitionReassignments } from './handlers/alter-partition-reassignments.ts'
import { alterReplicaLogDirs } from './handlers/alter-replica-log-dirs.ts'
import { alterShareGroupOffsets } from './handlers/alter-share-group-offsets.ts'
import { alterUserScramCredentials } from './handlers/alter-user-scram-credentials.ts'
import { apiVersionsHandler } from './handlers/api-versions.ts'
import { consumerGroupDescribe } from './handlers/consumer-group-describe.ts'
import { consumerGroupHeartbeat } from './handlers/consumer-group-heartbeat.ts'
import { createAcls } from './handlers/create-acls.ts'
import { createDelegationToken } from './handlers/create-delegation-token.ts'
import { createPartitions } from './handlers/create-partitions.ts'
import { createTopics } from './handlers/create-topics.ts'
import { deleteAcls } from './handlers/delete-acls.ts'
import { deleteGroups } from './handlers/delete-groups.ts'
import { deleteRecords } from './handlers/delete-records.ts'
import { deleteShareGroupOffsets } from './handlers/delete-share-group-offsets.ts'
import { deleteTopics } from './handlers/delete-topics.ts'
import { describeAcls } from './handlers/describe-acls.ts'
import { describeClientQuotas } from './handlers/describe-client-quotas.ts'
import { describeCluster } from './handlers/describe-cluster.ts'
import { describeConfigs } from './handlers/describe-configs.ts'
import { describeDelegationToken } from './handlers/describe-delegation-token.ts'
import { describeGroups } from './handlers/describe-groups.ts'
import { describeLogDirs } from './handlers/describe-log-dirs.ts'
import { describeProducers } from './handlers/describe-producers.ts'
import { describeQuorum } from './handlers/describe-quorum.ts'
import { describeShareGroupOffsets } from './handlers/describe-share-group-offsets.ts'
import { describeTopicPartitions } from './handlers/describe-topic-partitions.ts'
import { describeTransactions } from './handlers/describe-transactions.ts'
import { describeUserScramCredentials } from './handlers/describe-user-scram-credentials.ts'
import { electLeaders } from './handlers/elect-leaders.ts'
import { expireDelegationToken } from './handlers/expire-delegation-token.ts'
import { fetch } from './handlers/fetch.ts'
import { findCoordinator } from './handlers/find-coordinator.ts'
import { getTelemetrySubscriptions } from './handlers/get-telemetry-subscriptions.ts'
import { heartbeat } from './handlers/heartbeat.ts'
import {
  incremental,
  incrementalAlterConfigs,
  isLogger,
} from './handlers/incremental-alter-configs.ts'
import { initProducerId } from './handlers/init-producer-id.ts'
import { joinGroup } from './handlers/join-group.ts'
import { leaveGroup } from './handlers/leave-group.ts'
import { listConfigResources } from './handlers/list-config-resources.ts'
import { listGroups } from './handlers/list-groups.ts'
import { listOffsets } from './handlers/list-offsets.ts'
import { listPartitionReassignments } from './handlers/list-partition-reassignments.ts'
import { listTransactions } from './handlers/list-transactions.ts'
import { metadata } from './handlers/metadata.ts'
import { offsetCommit } from './handlers/offset-commit.ts'
import { offsetDelete } from './handlers/offset-delete.ts'
import { offsetFetch } from './handlers/offset-fetch.ts'
import { offsetForLeaderEpoch } from './handlers/offset-for-leader-epoch.ts'
import { ottlaControl } from './handlers/ottla-control.ts'
import { ottlaDescribeBacklogs } from './handlers/ottla-describe-backlogs.ts'
import { ottlaDurableOffsets } from './handlers/ottla-durable-offsets.ts'
import { ottlaMirror } from './handlers/ottla-mirror.ts'
import { ottlaReadKey } from './handlers/ottla-read-key.ts'
import { produce } from './handlers/produce.ts'
import { pushTelemetry } from './handlers/push-telemetry.ts'
import { removeRaftVoter } from './handlers/remove-raft-voter.ts'
import { renewDelegationToken } from './handlers/renew-delegation-token.ts'
import { saslAuthenticate } from './handlers/sasl-authenticate.ts'
import { saslHandshake } from './handlers/sasl-handshake.ts'
import { shareAcknowledge } from './handlers/share-acknowledge.ts'
import { shareFetch } from './handlers/share-fetch.ts'
import { shareGroupDescribe } from './handlers/share-group-describe.ts'
import { shareGroupHeartbeat } from './handlers/share-group-heartbeat.ts'
import { streamsGroupDescribe } from './handlers/streams-group-describe.ts'
import { streamsGroupHeartbeat } from './handlers/streams-group-heartbeat.ts'
import { syncGroup } from './handlers/sync-group.ts'
import { unregisterBroker } from './handlers/unregister-broker.ts'
import { updateFeatures } from './handlers/update-features.ts'
import { writeTxnMarkers } from './handlers/write-txn-markers.ts'
import { followingMoves } from './kafkajs/moved-batches.ts'
import {
  followingAddOffsetsToTxn,
  followingAddPartitionsToTxn,
  followingEndTxn,
  followingTxnOffsetCommit,
} from './kafkajs/moved-coordinators.ts'
import { waitingForLease } from './lease-wait.ts'
import { withKafkasRefusals } from './strict-api-versions.ts'
import { whenAnyIsUnfenced } from './unfencing-wait.ts'
import { unusableConfigs } from './unusable-configs.ts'

const withTimeout = { timeoutMs: ({ timeoutMs }: { readonly timeoutMs: number }) => timeoutMs }
const createsTopics = {
  ...withTimeout,
  topicsToOpen: ({ topics }: { readonly topics: readonly { readonly name: string }[] }) =>
    topics.map(({ name }) => name),
}

/**
 * All APIs of this broker. The lowest version is 0 if old versions are only smaller messages or are
 * still used by clients (`modernFrom`); otherwise, where an old version has a different meaning, it
 * is that of Kafka 4 (KIP-896). The highest version is that of Kafka 4.4, unless it requires a
 * feature that is not supported.
 */
const rows: ApiTable = {
  Produce: {
    versions: [0, 13],
    modernFrom: 3,
    advertisedFromLowest: true,
    handle: followingMoves(produce),
    pipelined: 'always',
    // Logs copy smaller batches before `append` returns, and retain larger ones until they are
    // written.
    borrowsUpToBytes: 64 * 1024,
    admit: ({ replicas }) => replicas.whenDisksKeepUp(),
  },
  // A waiting Fetch holds 216 bytes for each partition, which takes 33 bytes in the request.
  Fetch: { versions: [0, 18], modernFrom: 4, handle: fetch, heldPerByte: 7 },
  ListOffsets: { versions: [0, 11], modernFrom: 1, handle: listOffsets },
  Metadata: {
    versions: [0, 13],
    handle: metadata,
    repeatsResponses: true,
    bursty: true,
    admit: whenAnyIsUnfenced,
  },
  OffsetCommit: {
    versions: [0, 10],
    modernFrom: 2,
    handle: offsetCommit,
    // Commits overlap, or a consumer that commits after each record would wait for each sync.
    pipelined: 'if short',
  },
  OffsetFetch: { versions: [0, 10], modernFrom: 1, handle: offsetFetch },
  FindCoordinator: { versions: [0, 6], handle: findCoordinator },
  JoinGroup: { versions: [0, 9], handle: joinGroup, outlivesFrame: true },
  Heartbeat: { versions: [0, 4], handle: heartbeat },
  LeaveGroup: { versions: [0, 5], handle: leaveGroup },
  SyncGroup: { versions: [0, 5], handle: syncGroup, outlivesFrame: true },
  DescribeGroups: { versions: [0, 6], handle: describeGroups },
  ListGroups: { versions: [0, 5], handle: listGroups },
  SaslHandshake: { versions: [0, 1], handle: saslHandshake },
  ApiVersions: { versions: [0, 5], handle: withKafkasRefusals(apiVersionsHandler(() => apis)) },
  CreateTopics: { versions: [0, 7], handle: createTopics, forwarding: createsTopics },
  DeleteTopics: { versions: [0, 6], handle: deleteTopics, forwarding: withTimeout },
  DeleteRecords: { versions: [0, 2], handle: deleteRecords },
  InitProducerId: { versions: [0, 5], handle: initProducerId },
  AddPartitionsToTxn: { versions: [0, 5], handle: followingAddPartitionsToTxn },
  AddOffsetsToTxn: { versions: [0, 4], handle: followingAddOffsetsToTxn },
  EndTxn: { versions: [0, 5], handle: followingEndTxn },
  WriteTxnMarkers: { versions: [1, 2], handle: writeTxnMarkers },
  TxnOffsetCommit: { versions: [0, 6], handle: followingTxnOffsetCommit },
  OffsetForLeaderEpoch: { versions: [2, 4], handle: offsetForLeaderEpoch },
  DescribeAcls: { versions: [0, 3], handle: describeAcls },
  CreateAcls: { versions: [0, 3], handle: createAcls, forwarding: {} },
  DeleteAcls: { versions: [0, 3], handle: deleteAcls, forwarding: {} },
  DescribeConfigs: { versions: [0, 4], handle: describeConfigs },
  AlterConfigs: {
    versions: [0, 2],
    handle: alterConfigs,
    forwarding: {
      refusedConfigs: (context, request) => unusableConfigs(context, request, replacement),
    },
  },
  AlterReplicaLogDirs: { versions: [1, 2], handle: alterReplicaLogDirs },
  DescribeLogDirs: { versions: [0, 5], handle: describeLogDirs, bursty: true },
  SaslAuthenticate: { versions: [0, 2], handle: saslAuthenticate },
  CreatePartitions: { versions: [0, 3], handle: createPartitions, forwarding: createsTopics },
  CreateDelegationToken: { versions: [1, 3], handle: createDelegationToken, forwarding: {} },
  RenewDelegationToken: { versions: [1, 2], handle: renewDelegationToken, forwarding: {} },
  ExpireDelegationToken: { versions: [1, 2], handle: expireDelegationToken, forwarding: {} },
  DescribeDelegationToken: { versions: [1, 3], handle: describeDelegationToken },
  DeleteGroups: { versions: [0, 3], handle: deleteGroups },
  IncrementalAlterConfigs: {
    versions: [0, 1],
    handle: incrementalAlterConfigs,
    forwarding: {
      isLocal: ({ resources }) => resources.every(isLogger),
      refusedConfigs: (context, request) => unusableConfigs(context, request, incremental),
    },
  },
  AlterPartitionReassignments: {
    versions: [0, 1],
    handle: alterPartitionReassignments,
    forwarding: withTimeout,
  },
  ListPartitionReassignments: {
    versions: [0, 0],
    handle: listPartitionReassignments,
    forwarding: withTimeout,
  },
  ElectLeaders: { versions: [0, 2], handle: electLeaders, forwarding: withTimeout },
  UpdateFeatures: { versions: [0, 2], handle: updateFeatures, forwarding: withTimeout },
  UnregisterBroker: { versions: [0, 0], handle: unregisterBroker, forwarding: {} },
  OffsetDelete: { versions: [0, 0], handle: offsetDelete },
  DescribeClientQuotas: { versions: [0, 1], handle: describeClientQuotas },
  AlterClientQuotas: { versions: [0, 1], handle: alterClientQuotas, forwarding: {} },
  DescribeUserScramCredentials: { versions: [0, 0], handle: describeUserScramCredentials },
  AlterUserScramCredentials: {
    versions: [0, 0],
    handle: alterUserScramCredentials,
    forwarding: {},
  },
  DescribeCluster: { versions: [0, 2], handle: describeCluster, admit: whenAnyIsUnfenced },
  DescribeQuorum: { versions: [0, 2], handle: describeQuorum, forwarding: {} },
  AddRaftVoter: { versions: [0, 1], handle: addRaftVoter, forwarding: withTimeout },
  RemoveRaftVoter: {
    versions: [0, 0],
    handle: removeRaftVoter,
    // A controller that removes itself is no longer the leader. The next one would not find the
    // voter.
    forwarding: { isFinal: ({ errorCode }) => errorCode === ErrorCode.NONE },
  },
  ConsumerGroupHeartbeat: { versions: [0, 1], handle: consumerGroupHeartbeat, bursty: true },
  ConsumerGroupDescribe: { versions: [0, 1], handle: consumerGroupDescribe },
  DescribeProducers: { versions: [0, 0], handle: describeProducers },
  DescribeTransactions: { versions: [0, 0], handle: describeTransactions },
  ListTransactions: { versions: [0, 2], handle: listTransactions },
  // librdkafka 2.5.0 crashes if the telemetry APIs are advertised.
  GetTelemetrySubscriptions: {
    versions: [0, 0],
    handle: getTelemetrySubscriptions,
    enabledBy: 'ottla.client.telemetry.enable',
  },
  PushTelemetry: {
    versions: [0, 0],
    handle: pushTelemetry,
    enabledBy: 'ottla.client.telemetry.enable',
  },
  ListConfigResources: { versions: [0, 1], handle: listConfigResources },
  DescribeTopicPartitions: {
    versions: [0, 0],
    handle: describeTopicPartitions,
    bursty: true,
  },
  ShareGroupHeartbeat: { versions: [1, 1], handle: shareGroupHeartbeat, bursty: true },
  ShareGroupDescribe: { versions: [1, 1], handle: shareGroupDescribe },
  ShareFetch: { versions: [1, 2], handle: shareFetch },
  ShareAcknowledge: { versions: [1, 2], handle: shareAcknowledge },
  StreamsGroupHeartbeat: { versions: [0, 1], handle: streamsGroupHeartbeat, bursty: true },
  StreamsGroupDescribe: { versions: [0, 1], handle: streamsGroupDescribe },
  DescribeShareGroupOffsets: { versions: [0, 1], handle: describeShareGroupOffsets },
  AlterShareGroupOffsets: { versions: [0, 0], handle: alterShareGroupOffsets },
  DeleteShareGroupOffsets: { versions: [0, 0], handle: deleteShareGroupOffsets },
  OttlaControl: { versions: [0, 0], handle: ottlaControl, nodesOnly: true, pipelined: 'always' },
  OttlaMirror: {
    versions: [0, 0],
    handle: ottlaMirror,
    isUnadvertised: true,
    forwarding: { isLocal: ({ action }) => action !== 'alter' },
  },
  OttlaReadKey: { versions: [0, 0], handle: ottlaReadKey, isUnadvertised: true },
  OttlaDescribeBacklogs: { versions: [0, 0], handle: ottlaDescribeBacklogs, isUnadvertised: true },
  OttlaDurableOffsets: {
    versions: [0, 0],
    handle: ottlaDurableOffsets,
    nodesOnly: true,
    pipelined: 'behind any',
  },
}

/** All APIs of this broker, wrapped in the authorization and the wait for the lease. */
export const apis: ApiTable = authorizedApis(waitingForLease(rows), authorizations)

/**
 * The APIs on controller listeners, for nodes and for admin tools that connect to a controller
 * directly (KIP-919).
 */
export const controllerApis: ApiTable = {
  ...pick(
    'OttlaControl',
    'SaslHandshake',
    'SaslAuthenticate',
    'DescribeQuorum',
    'AddRaftVoter',
    'RemoveRaftVoter',
    'DescribeConfigs',
    'AlterConfigs',
    'IncrementalAlterConfigs',
    'DescribeAcls',
    'AlterClientQuotas',
    'CreateAcls',
    'DeleteAcls',
    'UpdateFeatures',
    'UnregisterBroker',
    'ElectLeaders',
    'AlterPartitionReassignments',
    'ListPartitionReassignments',
    'CreateTopics',
    'CreatePartitions',
    'DeleteTopics',
  ),
  // Addresses of controllers are shown only to clients with Alter on the cluster.
  ...authorizedApis(
    { DescribeCluster: { versions: [0, 2], handle: describeCluster } },
    {
      ...authorizations,
      DescribeCluster: controllerDescriptionAuthorization,
    },
  ),
  ApiVersions: { versions: [0, 5], handle: apiVersionsHandler(() => controllerApis) },
}

function pick(...names: readonly ApiName[]): ApiTable {
  return Object.fromEntries(names.map((name) => [name, apis[name]]))
}
