import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { Client } from './client.ts'
import { ORDERS, threeNodes } from './machines.ts'

const cluster = () => threeNodes({ voters: 3, replicas: [0, 1, 2] })

it('a leader that is cut off refuses a consumer whose partition is idle in its session', async () => {
  const run = await cluster()
  const { address } = run.node(0)
  const consumer = new Client({ ...run.clientOptions('consumer'), addressOf: () => address })
  const fetch = async () => [
    ...(await run.finish(consumer.fetchInSession([{ ...ORDERS, offset: 0 }], 0))).values(),
  ]
  await fetch()
  expect(await fetch()).toEqual([])
  const partition = run.node(0).replicaOf(ORDERS)!
  // The periodic check would wake the session too, but up to a second late.
  partition.lookAfterFollowers = () => undefined
  run.isolate(0)
  await run.until(() => !partition.leaderState.mayStillLead)
  expect(await fetch()).toMatchObject([{ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }])
})

it('a stale fetch of a follower does not outlast what its session has said', async () => {
  const run = await cluster()
  await run.write('a')
  await run.finish(run.client.deleteRecords(ORDERS, 1))
  await run.pass(3_000)
  const partition = run.node(0).replicaOf(ORDERS)!
  const follower = partition.leaderState.remote!.find(1)!
  partition.fetchedBy(follower, { logStartOffset: 0, fetchOffset: 1, durableOffset: 1 })
  await run.pass(1_000)
  expect(follower.logStartOffset).toBe(1)
})
