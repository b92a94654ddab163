import { expect, it } from 'vitest'
import type { BrokerContext } from '../../../../src/broker/api/request-context.ts'
import { groupFamilies } from '../../../../src/broker/metrics/group-families.ts'
import { Backlogs } from '../../../../src/broker/replica/backlog/backlogs.ts'
import { BROKER_ID, groupWorld } from '../group/group-world.ts'
import { World } from '../replica/world.ts'

it('a scrape has the groups while a commit waits for a follower', async () => {
  const world = await groupWorld()
  const [{ memberId, generation }] = await world.stable({})
  world.store.holding = true
  const commit = world.watch(world.commit({ 't-0': 1 }, { memberId, generation }))
  const { groups, metadata, clock, config } = world
  const { replicas } = await World.with({})
  const peer = () => expect.unreachable()
  const backlogs = new Backlogs({ clock, metadata, replicas, brokerId: BROKER_ID, peer })
  const broker: Partial<BrokerContext> = { groups, metadata, clock, config, backlogs }
  const scrape = world.watch(groupFamilies(broker as BrokerContext))
  await clock.settle()
  expect(commit.settled).toBe(false)
  const valuesOf = (family: string) =>
    [...(scrape.value?.find(({ name }) => name === family)?.samples ?? [])].map(
      ({ value }) => value,
    )
  expect(valuesOf('kafka_consumergroup_members')).toEqual([1])
  expect(valuesOf('kafka_consumergroup_current_offset')).toEqual([1])
})
