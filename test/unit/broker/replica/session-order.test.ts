import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { fetch } from '../../../../src/broker/api/handlers/fetch.ts'
import { client } from '../api/handler-client.ts'
import { ReplicaCluster } from './replica-cluster.ts'
import { batchOf, World } from './world.ts'

const send = client('Fetch', fetch)
const COUNT = 6
const BATCH_BYTES = batchOf(['x']).length

/** KIP-227, without idle partitions: one list, in which those that return records go to the end. */
class Model {
  order = [...Array(COUNT).keys()]
  readonly unread: number[] = Array(COUNT).fill(0)

  /** Each partition gives one batch, until the response is full. */
  fetch(room: number): number[] {
    const served = this.order.filter((index) => this.unread[index]! > 0).slice(0, room)
    for (const index of served) this.unread[index]!--
    this.order = [...this.order.filter((index) => !served.includes(index)), ...served]
    return served
  }
}

const index = fc.nat(COUNT - 1)
const steps = fc.record({
  writes: fc.array(index, { maxLength: 4 }),
  /** The writes arrive together while the fetch waits, if it finds nothing before. */
  isWaiting: fc.boolean(),
  room: fc.integer({ min: 1, max: 2 }),
  /** A partition that the request forgets, or adds again. */
  toggled: fc.option(fc.integer({ min: 1, max: COUNT - 1 }), { freq: 2 }),
})

it('a session serves its partitions in the order of KIP-227, idle or not', async () => {
  const property = fc.property(fc.array(steps, { minLength: 20 }), async (all) => {
    const world = await World.with({ t: COUNT })
    const model = new Model()
    // A first write takes longer than others, so that they would not arrive together.
    await Promise.all(model.order.map((to) => world.append('t', to, batchOf(['x']))))
    const offsets: number[] = Array(COUNT).fill(1)
    const positions = (indexes: readonly number[]) =>
      indexes.map((partition) => ({
        topic: 't',
        partitions: [
          { partition, fetchOffset: offsets[partition]!, partitionMaxBytes: BATCH_BYTES },
        ],
      }))
    const first = { maxWaitMs: 0, minBytes: 1, maxBytes: 1, topics: positions(model.order) }
    const { sessionId } = await send(world.call(12), { ...first, sessionEpoch: 0 })
    let served: number[] = []
    for (const [step, { writes, isWaiting, room, toggled }] of all.entries()) {
      const forgotten = model.order.filter((each) => each === toggled)
      const added = toggled === null || forgotten.length > 0 ? [] : [toggled]
      model.order = [...model.order.filter((each) => each !== toggled), ...added]
      const write = () => Promise.all(writes.map((to) => world.append('t', to, batchOf(['x']))))
      const waits = isWaiting && model.order.every((each) => model.unread[each] === 0)
      if (!waits) await write()
      const response = send(world.call(12), {
        ...{ sessionId, sessionEpoch: step + 1, maxWaitMs: waits ? 1 : 0, minBytes: 1 },
        maxBytes: room * BATCH_BYTES,
        topics: positions([...served, ...added]),
        forgottenTopicsData: [{ topic: 't', partitions: forgotten }],
      })
      if (waits) await write().then(() => world.clock.advance(1))
      for (const to of writes) model.unread[to]!++
      served = (await response).responses
        .flatMap(({ partitions }) => partitions.filter(({ records }) => records?.[0]?.length))
        .map(({ partitionIndex }) => partitionIndex)
      expect(served).toEqual(model.fetch(room))
      for (const each of served) offsets[each]!++
    }
  })
  await fc.assert(property, { numRuns: 20 })
})

it('a follower gets the record of a quiet partition before a round of backlogs', async () => {
  const cluster = await ReplicaCluster.start(1, 2, { 'replica.fetch.response.max.bytes': '1' })
  const busy = [...Array(40).keys()]
  cluster.controller.create('quiet', [[1, 2]])
  cluster.controller.create('busy', Array(busy.length).fill([1, 2]))
  const isReady = () =>
    cluster.isInSync('quiet') && busy.every((at) => cluster.isInSync('busy', at))
  await cluster.until(isReady, 'all are in sync')
  await cluster.pass(2_000)
  const copied = () =>
    busy.reduce((sum, at) => sum + cluster.node(2).find('busy', at)!.log.logEndOffset, 0)
  for (const at of [...busy, ...busy, ...busy]) void cluster.node(1).produce('busy', ['x'], at)
  await cluster.until(() => copied() >= busy.length, 'each backlog has had a turn')
  const before = copied()
  const acknowledged = cluster.node(1).produce('quiet', ['x'])
  await cluster.until(() => cluster.node(2).find('quiet')!.log.logEndOffset === 1, 'the copy')
  expect(copied() - before).toBeLessThanOrEqual(3)
  expect((await cluster.finish(acknowledged, 'acks=all')).errorCode).toBe(ErrorCode.NONE)
})
