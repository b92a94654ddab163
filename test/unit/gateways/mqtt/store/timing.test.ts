import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import type { EmbeddedBroker } from '../../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../../src/embed/index.ts'
import type { Timer } from '../../../../../src/env/env.ts'
import { NodeClock } from '../../../../../src/env/node/clock.ts'
import { quietLogger } from '../../../../../src/env/quiet-logger.ts'
import { Cursor } from '../../../../../src/gateways/mqtt/routing/cursor.ts'
import { Feed, LINGER_MS } from '../../../../../src/gateways/mqtt/routing/feed.ts'
import { Partitions } from '../../../../../src/gateways/mqtt/routing/partitions.ts'
import { Writer, YIELD_MS } from '../../../../../src/gateways/mqtt/routing/writer.ts'
import { Lease, PROBE_MS } from '../../../../../src/gateways/mqtt/store/lease.ts'
import { Nodes } from '../../../../../src/gateways/mqtt/store/nodes.ts'
import { SessionTable } from '../../../../../src/gateways/mqtt/store/session-table.ts'
import { StateLog } from '../../../../../src/gateways/mqtt/store/state-log.ts'
import { encode, Kind } from '../../../../../src/gateways/mqtt/store/topic.ts'
import { clusterClient } from '../../../../cluster-client.ts'

let broker: EmbeddedBroker
beforeAll(async () => {
  broker = await startBroker({ topics: ['yields', 'lingers'] })
})
afterAll(() => broker.close())

/** Timers of one length run only when a test says so. */
async function routing(topic: string, heldMs: number) {
  const held = new Set<() => void>()
  class HoldingClock extends NodeClock {
    override after(delayMs: number, run: () => void): Timer {
      if (delayMs !== heldMs) return super.after(delayMs, run)
      held.add(run)
      return { cancel: () => void held.delete(run) }
    }
  }
  const clock = new HoldingClock()
  const client = await clusterClient(broker.bootstrapServers, { clock, timeoutMs: 30_000 })
  onTestFinished(() => client.close())
  const partitions = new Partitions(client, [topic])
  await partitions.refresh()
  const elapse = () => {
    for (const run of held) if (held.delete(run)) run()
  }
  return { client, clock, partitions, elapse, held }
}

it('lets a message wait for a subscription that came before it, but not for long', async () => {
  const { client, partitions, elapse } = await routing('yields', YIELD_MS)
  const writer = new Writer(client, partitions, ['yields'], () => undefined)
  const record = { key: null, value: null, headers: [], timestampMs: Date.now() }
  const isWanted = () => true
  const write = () => new Promise((done) => writer.write('yields', { done, isWanted, ...record }))
  await write()
  const slowEnds = partitions.ends().then(partitions.ends).then(partitions.ends)
  const [ends] = await Promise.all([writer.yieldTo(slowEnds), write()])
  expect(ends[0]?.offsets).toEqual([1])
  void writer.yieldTo(new Promise(() => undefined))
  const written = write()
  elapse()
  expect(await written).toMatchObject({ offset: 2 })
})

it('serves a cursor that is made after the feed has stopped for want of one', async () => {
  const { client, partitions, elapse } = await routing('lingers', LINGER_MS)
  const feed = new Feed(client, partitions, quietLogger, () => undefined)
  onTestFinished(() => feed.close())
  const from = await feed.open()
  elapse()
  await broker.produce('lingers', ['meanwhile'])
  const got: string[] = []
  const cursor = new Cursor(feed, {
    take: ({ payload }) => got.push(`${payload}`) > 0,
    moved() {},
    lost() {},
  })
  const terms = { qos: 1, noLocal: false, retainAsPublished: false, retainHandling: 0 } as const
  cursor.set('#', { subscription: { filter: '#', ...terms }, from })
  await expect.poll(() => got, { interval: 1, timeout: 10_000 }).toEqual(['meanwhile'])
})

it('notices that a node of a cluster cannot store, although it can read', async () => {
  const { client, clock, elapse, held } = await routing('yields', PROBE_MS)
  const log = new StateLog(client, { clock, logger: quietLogger }, () => undefined)
  const nodes = new Nodes(1, client, log)
  const lease = new Lease(clock, log, new SessionTable(log), nodes)
  onTestFinished(() => {
    for (const part of [lease, nodes, log]) part.close()
  })
  await log.open()
  await log.append(Kind.node, '2', { value: Buffer.from(encode({ run: '2-other' })) })
  await log.catchUp()
  let cutOff = 0
  lease.watch(
    () => true,
    () => cutOff++,
  )
  const probe = async (failures: number) => {
    const action = { error: 'TOPIC_AUTHORIZATION_FAILED' } as const
    broker.faults.add({ api: 'Produce', action, times: failures })
    elapse()
    await expect.poll(() => held.size, { interval: 1, timeout: 10_000 }).toBe(1)
    return cutOff
  }
  expect([await probe(1), await probe(2)]).toEqual([0, 1])
})
