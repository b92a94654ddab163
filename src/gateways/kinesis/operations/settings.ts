import { streamFor } from '../access.ts'
import { streamArn } from '../api/arns.ts'
import { invalidArgument } from '../api/errors.ts'
import { STREAM, STREAM_ARN } from '../api/members.ts'
import { integer, list, oneOf, required, structure } from '../api/shapes.ts'
import { type Operation, type Operations, operation } from '../operation.ts'
import type { StreamSettings } from '../streams/stream.ts'
import {
  RECORD_KIB,
  RETENTION_HOURS,
  recordSize,
  retention,
  retentionHoursOf,
} from '../streams/topics.ts'

export const MODE_DETAILS = structure({ StreamMode: required(oneOf('ON_DEMAND', 'PROVISIONED')) })
export const DISTRIBUTION = oneOf('AUTO', 'USER_PARTITION_KEY')
export const RECORD_SIZE = integer(RECORD_KIB)

const METRICS = [
  'IncomingBytes',
  'IncomingRecords',
  'OutgoingBytes',
  'OutgoingRecords',
  'WriteProvisionedThroughputExceeded',
  'ReadProvisionedThroughputExceeded',
  'IteratorAgeMilliseconds',
] as const

export const settingOperations: Operations = {
  IncreaseStreamRetentionPeriod: changeRetention('shorter', 'Decrease'),
  DecreaseStreamRetentionPeriod: changeRetention('longer', 'Increase'),
  EnableEnhancedMonitoring: changeMonitoring(true),
  DisableEnhancedMonitoring: changeMonitoring(false),

  UpdateMaxRecordSize: operation(
    { MaxRecordSizeInKiB: required(RECORD_SIZE), ...STREAM },
    async (input, call) => {
      const stream = await streamFor(call, 'ALTER_CONFIGS', input)
      await call.gateway.streams.configure(stream, recordSize(input.MaxRecordSizeInKiB))
      return {}
    },
  ),

  UpdateStreamMode: operation(
    { StreamARN: required(STREAM_ARN), StreamModeDetails: required(MODE_DETAILS) },
    async (input, call) => {
      const stream = await streamFor(call, 'ALTER_CONFIGS', input)
      const mode = input.StreamModeDetails.StreamMode
      await call.gateway.streams.update(stream, ({ distribution }) => {
        checkDistribution({ mode, distribution })
        return { mode }
      })
      return {}
    },
  ),

  UpdateStreamRecordDistributionStrategy: operation(
    { StreamARN: required(STREAM_ARN), RecordDistributionStrategy: required(DISTRIBUTION) },
    async (input, call) => {
      const stream = await streamFor(call, 'ALTER_CONFIGS', input)
      const distribution = input.RecordDistributionStrategy
      await call.gateway.streams.update(stream, ({ mode }) => {
        checkDistribution({ mode, distribution })
        return { distribution }
      })
      return {}
    },
  ),
}

export function checkDistribution({
  mode,
  distribution,
}: Pick<StreamSettings, 'mode' | 'distribution'>): void {
  if (mode === 'ON_DEMAND' || distribution !== 'AUTO') return
  throw invalidArgument('The record distribution strategy AUTO needs the mode ON_DEMAND.')
}

function changeRetention(refused: 'shorter' | 'longer', opposite: string): Operation {
  return operation(
    { RetentionPeriodHours: required(integer()), ...STREAM },
    async (input, call) => {
      const hours = input.RetentionPeriodHours
      const { min, max } = RETENTION_HOURS
      const requested = `Requested retention period (${hours} hours)`
      const stream = await streamFor(call, 'ALTER_CONFIGS', input)
      if (hours < min) {
        throw invalidArgument(
          `Minimum allowed retention period is ${min} hours. ${requested} is too short.`,
        )
      }
      if (hours > max) {
        throw invalidArgument(
          `Maximum allowed retention period is ${max} hours. ${requested} is too long.`,
        )
      }
      const existing = retentionHoursOf(stream.topic)
      if (refused === 'shorter' ? hours < existing : hours > existing) {
        throw invalidArgument(
          `${requested} for stream ${stream.name} can not be ${refused} than existing retention period (${existing} hours). Use ${opposite}RetentionPeriod API.`,
        )
      }
      // The topic may keep records for longer than the API can say.
      if (hours !== existing) await call.gateway.streams.configure(stream, retention(hours))
      return {}
    },
  )
}

/** Metrics are only stored, for tools that read the setting back. Nothing goes to CloudWatch. */
function changeMonitoring(enables: boolean): Operation {
  const names = list(oneOf(...METRICS, 'ALL'), { min: 1, max: METRICS.length })
  return operation({ ShardLevelMetrics: required(names), ...STREAM }, async (input, call) => {
    const given = input.ShardLevelMetrics
    const before = await streamFor(call, 'ALTER_CONFIGS', input)
    const after = await call.gateway.streams.update(before, ({ shardLevelMetrics }) => ({
      shardLevelMetrics: METRICS.filter((name) =>
        given.includes(name) || given.includes('ALL') ? enables : shardLevelMetrics.includes(name),
      ),
    }))
    return {
      StreamName: after.name,
      StreamARN: streamArn(call.region, after.name),
      CurrentShardLevelMetrics: before.shardLevelMetrics,
      DesiredShardLevelMetrics: after.shardLevelMetrics,
    }
  })
}
