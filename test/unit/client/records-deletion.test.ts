import { expect, it, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import { deleteRecords } from '../../../src/client/records-deletion.ts'
import { oneBroker } from '../mirror/side.ts'

it('records are deleted although the leader changes during the request', async () => {
  const side = await oneBroker()
  await side.create('orders')
  await side.write('orders', ['a', 'b'])
  const moved = { partitionIndex: 0, lowWatermark: -1, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }
  const response = { throttleTimeMs: 0, topics: [{ name: 'orders', partitions: [moved] }] }
  vi.spyOn(side.client, 'sendToBroker').mockResolvedValueOnce(response)
  const results = await deleteRecords(side.client, [{ topic: 'orders', partition: 0, offset: -1 }])
  expect(results).toMatchObject([{ lowWatermark: 2, refusal: undefined }])
})
