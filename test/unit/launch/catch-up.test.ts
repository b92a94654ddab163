import { expect, it } from 'vitest'
import type { PartitionChangeRecord } from '#protocol'
import { CatchUp } from '../../../src/launch/catch-up.ts'
import { BROKER_ID, World } from '../broker/replica/world.ts'

type Change = Omit<PartitionChangeRecord, 'type' | 'topicId' | 'partitionIndex'>

/** A broker that has returned, with a replica of `t-0` that is not in sync. */
async function returned() {
  const world = await World.with({ t: 1 })
  const partition = { topicId: world.idOf('t'), partitionIndex: 0 }
  const change = (fields: Change) =>
    world.commit({ type: 'PartitionChangeRecord', ...partition, ...fields })
  change({ replicas: [BROKER_ID, 2], inSyncReplicas: [2], leaderId: 2 })
  return { change, catchUp: new CatchUp(world.call(0).broker) }
}

const BEHIND = ['replicas that are not in sync yet: 1, such as t-0']

it('a node has caught up once its replicas are in sync, and stays so', async () => {
  const { change, catchUp } = await returned()
  expect(catchUp.whyNot()).toEqual(BEHIND)
  change({ inSyncReplicas: [2, BROKER_ID] })
  expect(catchUp.whyNot()).toEqual([])
  change({ inSyncReplicas: [2] })
  expect(catchUp.whyNot()).toEqual([])
})

it('a partition without a leader counts only once it has one', async () => {
  const { change, catchUp } = await returned()
  change({ leaderId: -1 })
  expect(catchUp.whyNot()).toEqual([])
  change({ leaderId: 2 })
  expect(catchUp.whyNot()).toEqual(BEHIND)
})

it('a replica that a reassignment is adding does not count', async () => {
  const { change, catchUp } = await returned()
  change({ addingReplicas: [BROKER_ID] })
  expect(catchUp.whyNot()).toEqual([])
})
