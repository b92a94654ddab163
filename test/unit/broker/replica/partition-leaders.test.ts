import { expect, it } from 'vitest'
import { apis } from '../../../../src/broker/api/table.ts'
import type { Peer } from '../../../../src/broker/peer/peer.ts'
import { PartitionLeaders } from '../../../../src/broker/replica/partition-leaders.ts'
import { turns } from '../../manual-clock.ts'
import { client } from '../api/handler-client.ts'
import { BROKER_ID, batchOf, World } from './world.ts'

it('the end of a partition is its high watermark, also for another broker', async () => {
  const world = await World.with({})
  await world.createShorthanded('t', { 'min.insync.replicas': '2' })
  const { log } = world.partition('t')
  log.append(batchOf(['not committed']), 'client', 0)
  await turns()
  const leader: Pick<Peer, 'request'> = {
    request: (name, version, request) =>
      client(name, apis[name]!.handle)(world.call(version), request),
  }
  const endFor = (brokerId: number) => {
    const { clock, metadata, replicas } = world
    const leaders = new PartitionLeaders({
      clock,
      brokerId,
      metadata,
      replicas,
      peer: () => leader,
    })
    return leaders.endOffsetOf(world.idOf('t'), 0)
  }
  expect(log.logEndOffset).toBe(1)
  expect(await endFor(BROKER_ID)).toBe(0)
  expect(await endFor(2)).toBe(0)
})
