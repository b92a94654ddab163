import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { Client } from './client.ts'
import { GroupClient, LEAVES } from './group-client.ts'
import { OFFSETS, ORDERS, threeNodes } from './machines.ts'

/** Starts a cluster in which a member has joined its group, and then stops its coordinator. */
async function stopBesideMember(first?: 'leaves' | 'disconnects') {
  const settings = { 'offsets.topic.num.partitions': '1' }
  const run = await threeNodes({ voters: 3, replicas: [0, 1, 2], settings })
  await run.finish(run.client.send('FindCoordinator', 3, { key: 'billing', keyType: 0 }))
  const leads = (id: number) => run.node(id).replicaOf(OFFSETS)?.isLeader === true
  await run.until(() => [0, 1, 2].some(leads))
  await run.pass(500)
  const id = [0, 1, 2].findIndex(leads)
  const { address } = run.node(id)
  const client = new GroupClient({ ...run.clientOptions('member'), addressOf: () => address })
  const member = { group: 'billing', memberId: 'ann', topic: ORDERS.topic, topicId: '' }
  const beat = (epoch: number) => run.finish(client.consumerHeartbeat({ ...member, epoch }, []))
  const { epoch } = await beat(0)
  expect(epoch).toBeGreaterThan(0)
  if (first === 'leaves') await beat(LEAVES)
  if (first === 'disconnects') client.close()
  const stopped = run.node(id).stop()
  const isListed = () => run.node((id + 1) % 3).image?.brokers.get(id)?.fenced === false
  return { run, id, stopped, isListed, beat: () => beat(epoch) }
}

it('a coordinator that stops is listed until its quiet member has heard of that', async () => {
  const { run, isListed, beat } = await stopBesideMember()
  await run.pass(5_400)
  expect(isListed()).toBe(true)
  expect((await beat()).errorCode).toBe(ErrorCode.NOT_COORDINATOR)
  await run.pass(200)
  expect(isListed()).toBe(false)
})

it('a member that hangs delays the stop of its coordinator only briefly', async () => {
  const { run, stopped, isListed } = await stopBesideMember()
  await run.pass(6_300)
  expect(isListed()).toBe(false)
  await run.finish(stopped)
})

it.each(['leaves', 'disconnects'] as const)('a member that %s delays no stop', async (first) => {
  const { run, isListed } = await stopBesideMember(first)
  await run.pass(500)
  expect(isListed()).toBe(false)
})

it.each([0, 1])('most clients see a coordinator that waits for 2 s, %d nodes on', async (step) => {
  const { run, id } = await stopBesideMember()
  const { address } = run.node((id + step) % 3)
  const client = new Client({ ...run.clientOptions('other'), addressOf: () => address })
  await run.finish(client.send('ApiVersions', 2, {}))
  const listedIn = async (version: number) => {
    const request = { topics: null, allowAutoTopicCreation: false }
    const { brokers, controllerId } = await run.finish(client.send('Metadata', version, request))
    expect(brokers.map(({ nodeId }) => nodeId)).toContain(controllerId)
    return brokers.length
  }
  await run.pass(1_500)
  expect(await listedIn(10)).toBe(3)
  await run.pass(600)
  // Version 6 is that of kafkajs.
  expect([await listedIn(10), await listedIn(6)]).toEqual([2, 3])
})
