import { expect, it } from 'vitest'
import { ZERO_UUID } from '#protocol'
import {
  decodeConsumerRecord,
  encodeConsumerRecord,
} from '../../../../src/broker/group/consumer/consumer-records.ts'

it("a member that must revoke partitions is not taken for stable, which has Kafka's code for that", () => {
  const partitions = new Map([[ZERO_UUID, [0]]])
  const epochs = { memberEpoch: 1, previousMemberEpoch: 0 }
  const value = {
    state: 'stable',
    assigned: new Map(),
    pendingRevocation: partitions,
    ...epochs,
  } as const
  const stored = encodeConsumerRecord({ type: 'current', groupId: 'g', memberId: 'm', value })
  expect(decodeConsumerRecord(stored)?.value).toMatchObject({ state: 'unrevoked' })
})
