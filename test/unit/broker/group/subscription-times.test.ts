import { expect, it } from 'vitest'
import { MAX_TOPICS_OF_EMPTY_GROUP } from '../../../../src/broker/group/limits.ts'
import { ConsumerClient, settle } from './consumer-client.ts'
import { GROUP, type GroupWorld, groupWorld, subscription } from './group-world.ts'

/** Lets a member join, and resolves to a function by which it leaves. */
type Join = (world: GroupWorld, ...topics: string[]) => Promise<() => Promise<unknown>>

const classic: Join = async (world, ...topics) => {
  const [{ memberId }] = await world.stable({ protocols: subscription(...topics) })
  return () => world.leave(memberId)
}

const consumer: Join = async (world, ...topics) => {
  const client = new ConsumerClient(world, 'member', topics)
  await settle(client)
  return () => client.leave()
}

async function withTopics(...topics: string[]) {
  const world = await groupWorld()
  for (const topic of topics) world.createTopic(topic)
  const ages = async () => {
    const since = [...(await world.groups.subscribedSince(GROUP))]
    return Object.fromEntries(since.map(([topic, timeMs]) => [topic, world.clock.now() - timeMs]))
  }
  return { world, ages }
}

const protocols = Object.entries({ classic, consumer })

it.each(protocols)('a %s group reads a topic since its first rebalance', async (_, join) => {
  const { world, ages } = await withTopics('a', 'b', 'c')
  await (await join(world, 'a', 'b', 'missing'))()
  await world.clock.advance(5_000)
  expect(await ages()).toEqual({ a: 5_000, b: 5_000 })
  await join(world, 'a', 'c')
  await world.clock.advance(1_000)
  expect(await ages()).toEqual({ a: 6_000, c: 1_000 })
  await world.failOver()
  expect(await ages()).toEqual({ a: 6_000, c: 1_000 })
  await world.restart()
  expect(await ages()).toEqual({ a: 6_000, c: 1_000 })
})

it.each(protocols)('a %s group starts afresh after a reset or deletion', async (_, join) => {
  const { world, ages } = await withTopics('a', 'b', 'c')
  await (await join(world, 'a', 'b', 'c'))()
  await world.commit({ 'a-0': -1, 'b-0': 1, 'c-0': 1 })
  await world.groups.deleteOffsets(GROUP, [{ topic: 'b', partition: 0 }])
  expect(await ages()).toEqual({ c: 0 })
  await world.groups.delete(GROUP)
  expect(await ages()).toEqual({})
})

it('an empty group remembers a limited number of topics', async () => {
  const topics = Array.from({ length: MAX_TOPICS_OF_EMPTY_GROUP + 1 }, (_, at) => `t${at}`)
  const { world, ages } = await withTopics(...topics)
  const leave = await classic(world, ...topics)
  expect(Object.keys(await ages())).toEqual(topics)
  await leave()
  expect(await ages()).toEqual({})
})
