import { describe, expect, it, onTestFinished } from 'vitest'
import { ErrorCode } from '#protocol'
import type { Membership } from '../../../src/config/cluster-nodes.ts'
import { reservedPorts } from '../../../src/env/free-ports.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { Machine } from '../../cluster/machine.ts'
import { HOST } from '../../host.ts'
import { eventually, Side, untilSame } from '../../unit/mirror/side.ts'

const TIMEOUT_MS = 180_000

async function clusterOf(clusterId: string, count: number, settings = {}) {
  const ports = await reservedPorts(new NodeNetwork({ logger: quietLogger }), HOST, 2 * count)
  const nodes = Array.from({ length: count }, (_, id) => {
    return { id, host: HOST, port: ports[id] ?? 0, controllerPort: ports[count + id] ?? 0 }
  })
  const plan: Membership = { clusterId, nodes }
  const all = { 'ottla.mirror.sync.interval.ms': '100', ...settings }
  const machines = nodes.map(({ id }) => new Machine(plan, id, all))
  onTestFinished(async () => {
    await Promise.all(machines.map((machine) => machine.stop()))
    expect(machines.flatMap(({ failures }) => failures)).toEqual([])
  })
  await Promise.all(machines.map((machine) => machine.start()))
  const side = await Side.at(machines.map(({ address }) => address).join())
  const partition = () =>
    machines
      .flatMap(({ broker }) => broker?.context.metadata.current ?? [])
      .sort((one, other) => other.offset - one.offset)[0]
      ?.topicsByName.get('orders')?.partitions[0]
  const inSync = () => eventually(() => partition()?.inSyncReplicas.length).toBe(count)
  return {
    side,
    machines,
    inSync,
    async killLeader(): Promise<Machine> {
      await inSync()
      const leader = machines[partition()?.leaderId ?? -1]!
      await leader.cutPower()
      await eventually(() => [-1, leader.id].includes(partition()?.leaderId ?? -1)).toBe(false)
      return leader
    },
  }
}

describe('a mirror between clusters of three', () => {
  it(
    'loses and repeats nothing while leaders die on both sides, and then takes over',
    async () => {
      const [source, copy] = await Promise.all([
        clusterOf('source-of-the-mirror-a', 3),
        clusterOf('copy-of-the-mirror-aaa', 3),
      ])
      await source.side.create('orders')
      await copy.side.must(`mirror create m -s ${source.side.address}`)
      let count = 0
      let isWriting = true
      const producer = { producerId: 5, producerEpoch: 0 }
      const writeTo = (side: Side) =>
        side.write('orders', [String(count)], { ...producer, baseSequence: count })
      const writing = (async () => {
        for (; isWriting; count++) await writeTo(source.side)
      })()
      const copiesMore = async () => {
        const target = count + 5
        await eventually(async () => (await copy.side.range('orders'))[1]).toBeGreaterThan(target)
      }
      await copiesMore()
      const dead = await Promise.all([source.killLeader(), copy.killLeader()])
      await copiesMore()
      await Promise.all(dead.map((machine) => machine.start()))

      await eventually(() => copy.side.ottla('mirror stop m --timeout 1')).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('producers still write at the source'),
      })
      isWriting = false
      await writing
      await source.side.commit('app', 'orders', count)
      await untilSame(source.side, copy.side, 'orders')
      await copy.side.must('mirror stop m')
      expect(await copy.side.committed('app', 'orders')).toBe(count)

      // The next leader has only replicated the entry that forgets the producers.
      await copy.killLeader()
      await copy.side.write('orders', ['other'], { ...producer, baseSequence: 0 })
      const expected = Array.from({ length: count }, (_, index) => `${index}:${index}`)
      const { values } = await copy.side.read('orders', { committed: true })
      expect(values).toEqual([...expected, `${count + 1}:other`])
    },
    TIMEOUT_MS,
  )
})

describe('a source that loses records', () => {
  it.each([
    ['stays shorter', [], 'truncated at the source to offset 1'],
    ['grows past the copy', ['x', 'y', 'z'], 'truncated at the source to offset 1'],
  ])(
    'and %s makes the copy fail',
    async (_, later, message) => {
      const [source, copy] = await Promise.all([
        clusterOf('source-of-the-mirror-a', 1, { 'ottla.flush.policy': 'os' }),
        clusterOf('copy-of-the-mirror-aaa', 1),
      ])
      const [there, here] = [source.machines[0]!, copy.machines[0]!]
      await source.side.create('orders')
      await source.side.write('orders', ['kept'])
      await there.stop()
      await there.start()
      await copy.side.must(`mirror create m -s ${source.side.address}`)
      const log = there.broker!.context.replicas.leaderOf('orders', 0).log
      await source.side.write('orders', ['lost'])
      await untilSame(source.side, copy.side, 'orders')
      await here.cutPower()
      await log.truncateTo(1)
      await there.cutPower()
      await there.start()
      for (const value of later) await source.side.write('orders', [value])
      await here.start()
      await eventually(() => copy.side.mirror()).toMatchObject({
        topics: [{ state: 'failed' }],
        problems: [{ message: expect.stringContaining(message) }],
      })
      expect((await copy.side.read('orders')).values).toEqual(['0:kept', '1:lost'])
      await expect(copy.side.write('orders', ['x'])).rejects.toMatchObject({
        code: ErrorCode.POLICY_VIOLATION,
      })
      await copy.side.must('mirror stop m orders --force')
      await copy.side.write('orders', ['x'])
    },
    TIMEOUT_MS,
  )
})
