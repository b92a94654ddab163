import { unknownOperation } from '../api/errors.ts'
import type { Operation, Operations } from '../operation.ts'
import { consumerOperations } from './consumers.ts'
import { getOperations } from './get.ts'
import { listShardsOperations } from './list-shards.ts'
import { putOperations } from './put.ts'
import { reshardingOperations } from './resharding.ts'
import { settingOperations } from './settings.ts'
import { streamOperations } from './streams.ts'
import { tagOperations } from './tags.ts'

/** The operations that the gateway does not serve, grouped by the reason. */
const REFUSED: Readonly<Record<string, readonly string[]>> = {
  'it has no queues': [
    'AcknowledgeDeadLetterQueueRecords',
    'AcknowledgeQueueRecords',
    'CreateQueue',
    'DeleteQueue',
    'DescribeQueue',
    'ListQueues',
    'ReceiveDeadLetterQueueRecords',
    'ReceiveQueueRecords',
    'RestoreDeadLetterQueueRecords',
    'UpdateDeadLetterQueueRecordsVisibility',
    'UpdateQueue',
    'UpdateQueueRecordsVisibility',
  ],
  'it has no channels': [
    'CreateChannel',
    'DeleteChannel',
    'DescribeChannel',
    'ListChannels',
    'UpdateChannel',
  ],
  'the ACLs of the topic say who may use a stream': [
    'DeleteResourcePolicy',
    'GetResourcePolicy',
    'PutResourcePolicy',
  ],
  'it does not encrypt stored records': ['StartStreamEncryption', 'StopStreamEncryption'],
  'it has no billing, and shards have no limit on throughput': [
    'UpdateAccountSettings',
    'UpdateStreamWarmThroughput',
  ],
}

const refusedOperations: Operations = Object.fromEntries(
  Object.entries(REFUSED).flatMap(([reason, names]) =>
    names.map((name): [string, Operation] => [
      name,
      () => Promise.reject(unknownOperation(`Ottla does not serve ${name}: ${reason}.`)),
    ]),
  ),
)

/** All operations except SubscribeToShard, which has state and comes from `startFanOut`. */
export const OPERATIONS: Operations = {
  ...refusedOperations,
  ...consumerOperations,
  ...streamOperations,
  ...settingOperations,
  ...tagOperations,
  ...listShardsOperations,
  ...reshardingOperations,
  ...putOperations,
  ...getOperations,
}
