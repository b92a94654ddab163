import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import { mayManageTopic } from '../../../security/acls/topic-rights.ts'
import type { StreamRow } from '../../../services/listings.ts'
import { type List, listPage } from '../../../services/offers.ts'
import { authorize, may, streamFor } from '../access.ts'
import { streamArn } from '../api/arns.ts'
import { inAccount, inUse, invalidArgument, limitExceeded } from '../api/errors.ts'
import { LIMIT, NAME, NEXT_TOKEN, STREAM, TAGS } from '../api/members.ts'
import { flag, integer, required } from '../api/shapes.ts'
import { readNextToken, writeToken } from '../api/tokens.ts'
import { outlastSecondOf } from '../consumers/consumer.ts'
import { type Call, type Operations, operation } from '../operation.ts'
import { isOpen, MAX_OPEN_SHARDS, type Stream } from '../streams/stream.ts'
import { retentionHoursOf } from '../streams/topics.ts'
import { describedShard, shardsAfter, unexpiredShards } from './list-shards.ts'
import { allowShards } from './resharding.ts'
import { checkDistribution, DISTRIBUTION, MODE_DETAILS, RECORD_SIZE } from './settings.ts'
import { withTags } from './tags.ts'

/** The most streams in a listing, and the most shards in a description. */
const MAX_PAGE = 100
const MAX_NAME_LENGTH = 128
const ON_DEMAND_SHARDS = 4

export const streamOperations: Operations = {
  CreateStream: operation(
    {
      ShardCount: integer({ min: 1 }),
      StreamName: required(NAME),
      StreamModeDetails: MODE_DETAILS,
      Tags: TAGS,
      MaxRecordSizeInKiB: RECORD_SIZE,
      RecordDistributionStrategy: DISTRIBUTION,
      WarmThroughputMiBps: integer({ min: 0 }),
    },
    async (input, call) => {
      const { streams } = call.gateway
      const { StreamName: name, ShardCount, MaxRecordSizeInKiB: maxRecordKiB } = input
      if (!mayManageTopic(call.user, 'CREATE', name)) {
        authorize(call, 'CREATE', name)
      }
      const mode =
        input.StreamModeDetails?.StreamMode ??
        (ShardCount === undefined ? 'ON_DEMAND' : 'PROVISIONED')
      if (mode === 'PROVISIONED' && ShardCount === undefined) {
        throw invalidArgument('ShardCount must be set for a stream in the PROVISIONED mode.')
      }
      if (mode === 'ON_DEMAND' && ShardCount !== undefined) {
        throw invalidArgument(
          'ShardCount cannot be set while creating stream in On-Demand StreamMode',
        )
      }
      const distribution = input.RecordDistributionStrategy ?? 'USER_PARTITION_KEY'
      checkDistribution({ mode, distribution })
      const tags = withTags([], input.Tags, name)
      if (streams.topics.isReserved(name)) {
        throw invalidArgument(`The name ${name} is reserved for a topic of the cluster itself.`)
      }
      const shards = ShardCount ?? ON_DEMAND_SHARDS
      allowShards(call, 0, shards)
      await streams
        .create(name, shards, maxRecordKiB, { mode, distribution, tags })
        .catch((error: unknown) => Promise.reject(refusalOfCreation(error, name)))
      return {}
    },
  ),

  DeleteStream: operation({ EnforceConsumerDeletion: flag, ...STREAM }, async (input, call) => {
    const stream = await streamFor(call, 'DELETE', input)
    if (stream.consumers.length > 0 && input.EnforceConsumerDeletion !== true) {
      throw inUse(
        `Stream ${inAccount(stream.name)} has registered consumers. Deregister them, or set EnforceConsumerDeletion.`,
      )
    }
    await outlastSecondOf(call.gateway, stream.consumers)
    await call.gateway.streams.delete(stream)
    return {}
  }),

  DescribeStream: operation(
    { Limit: LIMIT, ExclusiveStartShardId: NAME, ...STREAM },
    async (input, call) => {
      const stream = await streamFor(call, 'DESCRIBE', input)
      const limit = Math.min(input.Limit ?? MAX_PAGE, MAX_PAGE)
      const shards = shardsAfter(unexpiredShards(call, stream), input.ExclusiveStartShardId)
      return {
        StreamDescription: {
          Shards: shards.slice(0, limit).map((shard) => describedShard(stream, shard)),
          HasMoreShards: shards.length > limit,
          ...described(call, stream),
        },
      }
    },
  ),

  DescribeStreamSummary: operation(STREAM, async (input, call) => {
    const stream = await streamFor(call, 'DESCRIBE', input)
    return {
      StreamDescriptionSummary: {
        OpenShardCount: stream.openShards.length,
        ConsumerCount: stream.consumers.length,
        MaxRecordSizeInKiB: stream.topic.maxRecordKiB,
        RecordDistributionStrategy: stream.mode === 'ON_DEMAND' ? stream.distribution : undefined,
        ...described(call, stream),
      },
    }
  }),

  ListStreams: operation(
    { Limit: LIMIT, ExclusiveStartStreamName: NAME, NextToken: NEXT_TOKEN },
    async ({ Limit = MAX_PAGE, ExclusiveStartStreamName, NextToken }, call) => {
      const nowMs = call.gateway.context.env.clock.now()
      // Paginators repeat the first request's members with the token, so the token has priority.
      const [after = ''] =
        NextToken === undefined
          ? [ExclusiveStartStreamName]
          : readNextToken('ListStreams', NextToken, nowMs)
      const rest = (await visibleStreams(call)).filter(({ name }) => name > after)
      const page = rest.slice(0, Math.min(Limit, MAX_PAGE))
      const names = page.map(({ name }) => name)
      const hasMore = rest.length > page.length
      const token = { issuedMs: nowMs, fields: names.slice(-1) }
      return {
        StreamNames: names,
        HasMoreStreams: hasMore,
        NextToken: hasMore ? writeToken('ListStreams', token) : undefined,
        StreamSummaries: page.map(({ name, stored }) => ({
          StreamName: name,
          StreamARN: streamArn(call.region, name),
          StreamStatus: 'ACTIVE',
          StreamModeDetails: { StreamMode: stored?.mode ?? 'PROVISIONED' },
          StreamCreationTimestamp: stored && creationTime(call, stored),
        })),
      }
    },
  ),

  DescribeLimits: operation({}, async (_input, call) => {
    const all = await visibleStreams(call)
    const provisioned = all.filter(({ stored }) => stored?.mode !== 'ON_DEMAND')
    const open = provisioned.reduce(
      (sum, { stored, partitionCount }) =>
        sum + (stored?.shards.filter(isOpen).length ?? partitionCount),
      0,
    )
    const onDemand = all.length - provisioned.length
    // An account has no limits here, so the limits shown leave room for one more full stream.
    return {
      ShardLimit: open + MAX_OPEN_SHARDS,
      OpenShardCount: open,
      OnDemandStreamCount: onDemand,
      OnDemandStreamCountLimit: onDemand + MAX_OPEN_SHARDS / ON_DEMAND_SHARDS,
    }
  }),

  DescribeAccountSettings: operation({}, async () => ({
    MinimumThroughputBillingCommitment: { Status: 'DISABLED' },
  })),
}

/** Lists the streams for the console. An unused stream has one shard for each partition. */
export function allStreams(gateway: Call['gateway']): List<StreamRow> {
  return async (user, selection) => {
    const all = await visibleStreams({ gateway, user })
    const chosen = all.filter(({ name }) => name === (selection.topic ?? name))
    return listPage(chosen, selection, ({ name, partitionCount, stored }) => ({
      name,
      isOnDemand: stored?.mode === 'ON_DEMAND',
      openShards: stored?.shards.filter(isOpen).length ?? partitionCount,
      closedShards: stored?.shards.filter((shard) => !isOpen(shard)).length ?? 0,
      consumers: stored?.consumers.map((consumer) => consumer.name) ?? [],
    }))
  }
}

/** Resolves to the streams that the user may describe, in the order of their names. */
async function visibleStreams(call: Pick<Call, 'gateway' | 'user'>) {
  const { streams } = call.gateway
  const [topics, stored] = await Promise.all([streams.topics.list(), streams.stored()])
  return topics
    .filter(({ name }) => name.length <= MAX_NAME_LENGTH && !streams.topics.isReserved(name))
    .filter(({ name }) => may(call, 'DESCRIBE', name))
    .map(({ name, topicId, partitionCount }) => ({
      name,
      partitionCount,
      stored: stored.get(topicId),
    }))
}

/** Describes a stream. It is always ACTIVE, because changes are complete when they are answered. */
function described(call: Call, stream: Stream): object {
  return {
    StreamName: stream.name,
    StreamARN: streamArn(call.region, stream.name),
    StreamStatus: 'ACTIVE',
    StreamModeDetails: { StreamMode: stream.mode },
    RetentionPeriodHours: retentionHoursOf(stream.topic),
    StreamCreationTimestamp: creationTime(call, stream),
    EnhancedMonitoring: [{ ShardLevelMetrics: stream.shardLevelMetrics }],
    EncryptionType: 'NONE',
  }
}

/** Returns the creation time in whole seconds, as AWS does. */
function creationTime({ encoding }: Call, { createdMs }: { readonly createdMs: number }) {
  return encoding.time(Math.floor(createdMs / 1_000) * 1_000)
}

function refusalOfCreation(error: unknown, name: string): unknown {
  if (!(error instanceof BrokerError)) return error
  switch (error.code) {
    case ErrorCode.TOPIC_ALREADY_EXISTS:
      return inUse(`Stream ${inAccount(name)} already exists.`)
    case ErrorCode.INVALID_TOPIC_EXCEPTION:
      return invalidArgument(`A stream is a topic, and Kafka refuses the name: ${error.message}`)
    case ErrorCode.INVALID_PARTITIONS:
      return limitExceeded(error.message)
    default:
      return error
  }
}
