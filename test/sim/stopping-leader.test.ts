import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { ACKS_LEADER, ACKS_NONE } from '../../src/broker/replica/partition.ts'
import { AppendRequest } from '../../src/broker/replica/produce/append-request.ts'
import { buildBatch } from '../../src/records/build.ts'
import { ORDERS, threeNodes } from './machines.ts'

it('a tiered leader that stops takes a batch only if its producer would not learn of a refusal', async () => {
  const configs = { 'remote.storage.enable': 'true' }
  const run = await threeNodes({ voters: 1, replicas: [0, 1, 2], configs, isTiered: true })
  const { replicas, clock } = run.node(0).context!
  await run.finish(replicas.drainTiered(clock))
  const send = (acks: number) => {
    const batch = buildBatch({ records: [{ key: null, value: Buffer.from('a') }], timestampMs: 0 })
    return new AppendRequest(acks, 0, clock).append(run.node(0).replicaOf(ORDERS)!, batch).errorCode
  }
  expect([send(ACKS_LEADER), send(ACKS_NONE)]).toEqual([
    ErrorCode.NOT_LEADER_OR_FOLLOWER,
    ErrorCode.NONE,
  ])
})
