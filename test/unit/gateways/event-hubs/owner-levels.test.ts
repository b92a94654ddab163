import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { EmbeddedCluster } from '../../../../src/embed/contract/contract.ts'
import { startBroker, startCluster } from '../../../../src/embed/index.ts'
import { uint } from '../../../../src/gateways/event-hubs/amqp/values.ts'
import { HOST } from '../../../host.ts'
import { loggedIn } from './clients.ts'
import { attachFields, event, frame, partitionOf } from './wire-client.ts'

const STOLEN = 'amqp:link:stolen'

describe('in a cluster', () => {
  let cluster: EmbeddedCluster
  beforeAll(async () => {
    cluster = await startCluster({ host: HOST, eventHubs: true, topics: ['hub'] })
    await cluster.produce('hub', ['first'])
  })
  afterAll(() => cluster.close())

  const attach = async (node: number, group: string, ownerLevel?: number) =>
    (await loggedIn(cluster.nodes[node])).attach(true, partitionOf('hub', group), { ownerLevel })

  it.each([1, 0])('an owner on node 0 keeps out the receivers on node %i', async (other) => {
    const group = `group-${other}`
    const [plain, elsewhere] = [await attach(other, group), await attach(other, 'another')]
    const owner = await attach(0, group, 5)
    await expect(plain.ended()).rejects.toThrow(STOLEN)
    await expect(attach(other, group)).rejects.toThrow(STOLEN)
    await expect(attach(other, group, 4)).rejects.toThrow(STOLEN)
    expect([await owner.flow(1).text(), await elsewhere.flow(1).text()]).toEqual(['first', 'first'])
    const equal = await attach(other, group, 5)
    await expect(owner.ended()).rejects.toThrow(STOLEN)
    await equal.detach()
    await expect.poll(async () => (await attach(0, group)).flow(1).text()).toBe('first')
  })

  it('of owners that attach at once, one stays', async () => {
    const lost: string[] = []
    const links = [0, 1, 2, 0, 1, 2].map((node) => attach(node, 'race', 0))
    for (const link of links) link.then((it) => it.ended()).catch((e) => lost.push(e.message))
    await expect.poll(() => lost).toEqual(Array(5).fill(expect.stringContaining(STOLEN)))
    const reads = await Promise.allSettled(links.map(async (link) => (await link).flow(1).text()))
    expect(reads.filter(({ status }) => status === 'fulfilled')).toHaveLength(1)
  })

  it('an attach that its client has given up takes nothing from the owner', async () => {
    const [owner, client] = [await attach(0, 'given-up', 5), await loggedIn(cluster.nodes[0])]
    const fields = attachFields(true, partitionOf('hub', 'given-up'), { ownerLevel: 5 })
    const frames = [
      frame(9, 'begin', [null, uint(0), uint(10), uint(10)]),
      frame(9, 'attach', fields),
      frame(9, 'detach', [uint(0), true]),
    ]
    client.socket.write(Buffer.concat(frames))
    // This attach takes the same steps, and so it ends after the one that was given up.
    await client.attach(true, partitionOf('hub', 'behind'), { ownerLevel: 5 })
    expect(await owner.flow(1).text()).toBe('first')
  })

  it('the owners of a node that was killed keep out nobody, also when it is back', async () => {
    const node = await cluster.leaderOf('hub')
    const other = (node.id + 1) % 3
    const waiting = await attach(other, 'waiting')
    expect(await waiting.flow(2).text()).toBe('first')
    for (const group of ['away', 'back']) await attach(node.id, group, 9)
    await node.kill()
    await expect.poll(() => attach(other, 'away')).toBeDefined()
    await (await (await loggedIn(cluster.nodes[other])).attach(false, 'hub')).send(event('next'))
    expect(await waiting.text()).toBe('next')
    await node.start()
    await expect.poll(() => attach(other, 'back', 1)).toBeDefined()
  })
})

it('no owner outlives a restore or a reset', async () => {
  const broker = await startBroker({ host: HOST, eventHubs: true, topics: ['hub'] })
  onTestFinished(() => broker.close())
  const attach = async (ownerLevel: number) =>
    (await loggedIn(broker)).attach(true, partitionOf('hub'), { ownerLevel })
  await attach(3)
  await broker.restore(broker.snapshot())
  const second = await attach(2)
  await broker.reset({ declared: true })
  await expect(second.ended()).rejects.toThrow('amqp:link:detach-forced')
  const third = await attach(1)
  await broker.produce('hub', ['new'])
  expect(await third.flow(1).text()).toBe('new')
})
