import { Operation } from '../../../security/acls/acl.ts'
import { type Authorizations, clusterAuthorization, clusterRefused } from './authorization.ts'
import { alterConfigsAuthorization, describeConfigsAuthorization } from './configs.ts'
import { groupAuthorizations } from './groups.ts'
import { durableOffsetsAuthorization, ottlaControlAuthorization } from './nodes.ts'
import { recordAuthorizations } from './records.ts'
import { shareAuthorizations } from './shares.ts'
import { topicAuthorizations } from './topics.ts'
import { transactionAuthorizations } from './transactions.ts'

const { errorCode } = clusterRefused
const refusal = { throttleTimeMs: 0, ...clusterRefused }

/**
 * The authorization of each API, with the same resources and operations as in Kafka. A new API does
 * not compile until it has an entry here, or in one of the tables that this one includes.
 */
export const authorizations: Authorizations = {
  Fetch: 'inside',
  // These requests come before authentication.
  SaslHandshake: 'open',
  ApiVersions: 'open',
  SaslAuthenticate: 'open',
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
  // Authorization of delegation tokens also depends on how the caller authenticated, and on the
  // owner of the token.
  CreateDelegationToken: 'inside',
  RenewDelegationToken: 'inside',
  ExpireDelegationToken: 'inside',
  DescribeDelegationToken: 'inside',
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
  DescribeQuorum: clusterAuthorization(Operation.DESCRIBE, () => ({
    errorCode,
    topics: [],
    nodes: [],
  })),
  AddRaftVoter: clusterAuthorization(Operation.ALTER, () => refusal),
  RemoveRaftVoter: clusterAuthorization(Operation.ALTER, () => refusal),
  // The telemetry APIs are open, as in Kafka: they reveal nothing about the cluster.
  GetTelemetrySubscriptions: 'open',
  PushTelemetry: 'open',
  ListConfigResources: clusterAuthorization(Operation.DESCRIBE_CONFIGS, () => ({
    throttleTimeMs: 0,
    errorCode,
    configResources: [],
  })),
  ShareFetch: 'inside',
  OttlaControl: ottlaControlAuthorization,
  OttlaDurableOffsets: durableOffsetsAuthorization,
  /** Requires Alter on the cluster for changes: a mirror writes topics, ACLs and offsets. */
  OttlaMirror(access, context, request, handle) {
    const onlyReads = request.action === 'describe' || request.action === 'status'
    if (access.mayOnCluster(onlyReads ? Operation.DESCRIBE : Operation.ALTER)) {
      return handle(context, request)
    }
    const permission = onlyReads ? 'Describe' : 'Alter'
    const errorMessage = `this needs the permission ${permission} on the cluster`
    return { errorCode, errorMessage, details: Buffer.alloc(0) }
  },
  ...recordAuthorizations,
  ...topicAuthorizations,
  ...groupAuthorizations,
  ...shareAuthorizations,
  ...transactionAuthorizations,
}
