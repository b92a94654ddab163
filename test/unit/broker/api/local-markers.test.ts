import { expect, test } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import { LocalMarkers } from '../../../../src/broker/api/local-markers.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'

test('the markers of a transaction with thousands of partitions are written in several turns', async () => {
  let turn = 0
  const others = setInterval(() => turn++, 0)
  const turns = new Set<number>()
  const refuse = () => {
    turns.add(turn)
    const endMs = performance.now() + 0.02
    while (performance.now() < endMs);
    throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
  }
  const groups = { endTransaction: refuse }
  const markers = new LocalMarkers({ leaderOf: refuse }, groups, new NodeClock())
  const codes = await markers.write({
    producerId: 1,
    producerEpoch: 0,
    committed: true,
    coordinatorEpoch: 0,
    transactionVersion: 2,
    partitions: Array.from({ length: 5_000 }, (_, partition) => ({ topic: 'orders', partition })),
  })
  clearInterval(others)
  expect(codes).toEqual(Array(5_000).fill(ErrorCode.NOT_LEADER_OR_FOLLOWER))
  expect(turns.size).toBeGreaterThan(5)
})
