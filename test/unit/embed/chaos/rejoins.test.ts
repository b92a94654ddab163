import { describe, expect, it, vi } from 'vitest'
import { ErrorCode } from '#protocol'
import { connected } from '../../../connected.ts'
import { Consumer } from '../check/scene.ts'
import { clientOf, started, WAIT } from './scene.ts'

async function fetched(fetcher: Consumer, topic: string, fetchOffset: number, maxWaitMs = 0) {
  const topics = [{ topic, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1e6 }] }]
  const { responses } = await fetcher.send('Fetch', 11, { maxWaitMs, minBytes: 1, topics })
  const [{ errorCode, records }] = responses[0].partitions
  return errorCode || (Buffer.concat(records ?? []).length > 0 ? 'records' : 'nothing')
}

describe('a fetch that kafkajs has made before its rejoin', { timeout: 60_000 }, () => {
  const own = ['orders', 'other']

  /** Returns a member that has to rejoin for `orders`, and its connection for `other`. */
  async function rejoining(brokers: number) {
    const kafka = await started(['redelivery'], 1, brokers)
    const finder = await Consumer.of({ port: Number(kafka.brokers[0].split(':').at(-1)) })
    const node = await vi.waitFor(async () => {
      const found = await finder.send('FindCoordinator', 1, { key: 'billing', keyType: 0 })
      expect(found.errorCode).toBe(ErrorCode.NONE)
      return found
    }, WAIT)
    const replicaAssignment = [{ partition: 0, replicas: [node.nodeId] }]
    const admin = await connected(clientOf(kafka).admin())
    await admin.createTopics({ topics: own.map((topic) => ({ topic, replicaAssignment })) })
    await kafka.produce('orders', ['a'])
    const [member, first, other] = await Promise.all([1, 2, 3].map(() => Consumer.of(node)))
    const join = () => member.join({ topics: own, gives: { own, others: [] } })
    await vi.waitFor(join, WAIT)
    expect(await fetched(other, 'other', 0)).toBe('nothing')
    expect(await fetched(first, 'orders', 0)).toBe('records')
    expect(await fetched(first, 'orders', 1)).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    await kafka.produce('other', ['b'])
    return { join, member, other }
  }

  it('gets no records if it has waited for them meanwhile', async () => {
    const { join, member, other } = await rejoining(1)
    // A wait above half of the session is not shortened.
    const waiting = fetched(other, 'other', 0, 20_000)
    await member.commit([1])
    await join()
    expect([await waiting, await fetched(other, 'other', 0)]).toEqual(['nothing', 'records'])
  })

  it('gets no records if it reaches its node after the rejoin', async () => {
    const { join, other } = await rejoining(2)
    await join()
    expect(await fetched(other, 'other', 0)).toBe('nothing')
    expect(await fetched(other, 'other', 0)).toBe('records')
  })
})

describe('kafka-python, which has been told to give up a partition', { timeout: 60_000 }, () => {
  async function withoutPartition(protocol: string) {
    const kafka = await started(['redelivery'], 1)
    await kafka.createTopics(['orders'])
    await kafka.produce('orders', ['a'])
    const [member, fetcher] = [await Consumer.of(kafka), await Consumer.of(kafka)]
    const software = { clientSoftwareName: 'kafka-python', clientSoftwareVersion: '3' }
    for (const each of [member, fetcher]) await each.send('ApiVersions', 3, software)
    const join = async (owned?: string[]) =>
      (await member.join({ protocol, owned, gives: { own: ['orders'], others: [] } })).assigned
    await join()
    await fetched(fetcher, 'orders', 0)
    const answer = member.heartbeat()
    await vi.waitFor(async () => expect(await fetched(fetcher, 'orders', 0)).toBe('records'), WAIT)
    await fetched(fetcher, 'orders', 1)
    expect(await answer).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
    expect(await join()).toEqual([])
    return { member, join }
  }

  it('is told so again if it joins before a heartbeat', async () => {
    const { member, join } = await withoutPartition('range')
    expect(await join()).toEqual([])
    expect(await member.heartbeat()).toBe(ErrorCode.REBALANCE_IN_PROGRESS)
    expect(await join()).toEqual(['orders'])
  })

  it('gets it back as a cooperative member once it no longer claims it', async () => {
    const { join } = await withoutPartition('cooperative-sticky')
    expect([await join(['orders']), await join([])]).toEqual([[], ['orders']])
  })
})
