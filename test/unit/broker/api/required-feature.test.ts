import { expect, test } from 'vitest'
import { ErrorCode } from '#protocol'
import { consumerGroupDescribe } from '../../../../src/broker/api/handlers/consumer-group-describe.ts'
import { consumerGroupHeartbeat } from '../../../../src/broker/api/handlers/consumer-group-heartbeat.ts'
import { shareGroupDescribe } from '../../../../src/broker/api/handlers/share-group-describe.ts'
import { startNode } from '../controller/fixtures.ts'
import { client } from './admin-fixtures.ts'

const SAFE_DOWNGRADE = 2

const heartbeat = client('ConsumerGroupHeartbeat', consumerGroupHeartbeat)
const describeConsumers = client('ConsumerGroupDescribe', consumerGroupDescribe)
const describeShares = client('ShareGroupDescribe', shareGroupDescribe)

test('a cluster with a disabled kind of group returns UNSUPPORTED_VERSION, and clients fall back', async () => {
  const node = await startNode()
  const levels = ['group.version', 'share.version'].map((feature) => ({ feature, level: 0 }))
  await node.controller.updateFeatures(
    levels.map((update) => ({ ...update, upgradeType: SAFE_DOWNGRADE })),
    false,
  )
  const unsupported = { errorCode: ErrorCode.UNSUPPORTED_VERSION }
  const member = { groupId: 'g', memberId: 'm', memberEpoch: 0, topicPartitions: [] }
  expect(await heartbeat(node, 1, member)).toMatchObject(unsupported)
  const wanted = { groupIds: ['g'], includeAuthorizedOperations: false }
  expect((await describeConsumers(node, 1, wanted)).groups).toMatchObject([unsupported])
  expect((await describeShares(node, 1, wanted)).groups).toMatchObject([unsupported])
})
