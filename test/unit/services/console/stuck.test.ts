import { Kafka, logLevel } from 'kafkajs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { commitOffsets, committedOffsets } from '../../../../src/client/committed-offsets.ts'
import { GroupMember } from '../../../../src/client/group-member.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { ANYBODY } from '../../../../src/http/listener-security.ts'
import { readOffsets } from '../../../../src/services/console/sample.ts'
import { StuckPartitions, type Wait } from '../../../../src/services/console/stuck-partitions.ts'
import { trafficOf } from '../../../../src/services/console/traffic.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { connected } from '../../../connected.ts'
import { visitorOf } from './visitor.ts'

/** A topic `t` with two partitions, and a group `g` whose member commits only when it is told. */
async function scene() {
  const broker = await startBroker({
    console: true,
    topics: [{ name: 't', partitions: 2, configs: { 'retention.ms': '-1' } }],
    properties: { 'ottla.console.write': true },
  })
  onTestFinished(() => broker.close())
  const client = await clusterClient(broker.bootstrapServers)
  onTestFinished(() => client.close())
  const brokers = [...broker.brokers]
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, connectionTimeout: 30_000 })
  const producer = await connected(kafka.producer())
  const bank = await connected(kafka.producer({ transactionalId: 'bank', maxInFlightRequests: 1 }))
  const stuck = new StuckPartitions()
  let timeMs = Date.now()
  let waits: Wait[] = []
  const traffic = (user = ANYBODY) => trafficOf({ samples: [], waits }, user)
  return {
    client,
    traffic,
    web: visitorOf(`${broker.consoleUrl}`),
    write: (partition: number, length: number, at = Date.now()) =>
      producer.send({
        topic: 't',
        messages: Array.from({ length }, () => ({ partition, value: 'v', timestamp: `${at}` })),
      }),
    async transact(end?: 'commit' | 'abort') {
      const transaction = await bank.transaction()
      await transaction.send({ topic: 't', messages: [{ partition: 0, value: 'v' }] })
      if (end !== undefined) await transaction[end]()
      return transaction
    },
    async join() {
      const consumer = await connected(kafka.consumer({ groupId: 'g', maxWaitTimeInMs: 20 }))
      await consumer.subscribe({ topic: 't' })
      await consumer.run({ autoCommit: false, eachBatch: () => Promise.resolve() })
      const commit = (partition: number, offset: number) =>
        consumer.commitOffsets([{ topic: 't', partition, offset: `${offset}` }])
      return { commit, leave: () => consumer.disconnect() }
    },
    /** Takes a sample for each ten seconds, and returns the texts of all their alerts. */
    async pass(seconds: number) {
      const texts = new Set<string>()
      for (let passed = 0; passed < seconds; passed += 10) {
        timeMs += 10_000
        waits = await stuck.waitsAt(client, { ...(await readOffsets(client, '_schemas')), timeMs })
        for (const { text } of traffic().alerts) texts.add(text)
      }
      return [...texts].join('\n')
    },
  }
}

const LONG_AGO = 1_000

describe('the overview', () => {
  it('names a stuck partition while the other moves, to those who may see it', async () => {
    const { join, write, pass, traffic } = await scene()
    const member = await join()
    await write(1, 5, LONG_AGO)
    await member.commit(1, 3)
    for (let offset = 0; offset < 6; offset++) {
      await write(0, 2)
      await member.commit(0, offset * 2)
      expect(await pass(10)).toBe('')
      expect(traffic().doubts).toMatchObject([{ text: expect.stringMatching(/behind in t-1 /) }])
    }
    expect(await pass(10)).toMatch(/^is stuck in t-1 at offset 3: .* 1 minute$/)
    for (const hidden of ['t', 'g']) {
      expect(traffic({ ...ANYBODY, may: (...asked) => asked[2] !== hidden }).alerts).toEqual([])
    }
    await member.leave()
    expect(await pass(20)).toMatch(/^is stuck in t-1 at offset 3:/)
  })

  it('calls no sink stuck, which may hold records until a file is full', async () => {
    const { client, write, pass, traffic } = await scene()
    await write(0, 5, LONG_AGO)
    for (const instanceId of ['ottla-sink', 'other']) {
      const member = new GroupMember(client, `connect-${instanceId}`, { instanceId })
      onTestFinished(() => member.close())
      await member.join(['t'])
      await commitOffsets(client, member.committer, [{ topic: 't', partition: 0, offset: 1 }])
    }
    await pass(80)
    expect(traffic()).toMatchObject({
      alerts: [{ place: ['groups', 'connect-other'] }],
      doubts: [],
    })
  })

  it('watches before anybody opens it, but uses up no fault of a test unasked', async () => {
    const usual = await startBroker({ console: true })
    onTestFinished(() => usual.close())
    const spared = usual.faults.add({ api: 'ListGroups', action: { delayMs: 1 } })
    const broker = await startBroker({
      console: true,
      properties: { 'ottla.console.watch.enable': true },
    })
    onTestFinished(() => broker.close())
    const rule = broker.faults.add({ api: 'ListGroups', action: { delayMs: 1 } })
    await vi.waitUntil(() => rule.fired > 1, { timeout: 60_000 })
    expect(spared.fired).toBe(0)
    const openedMs = Date.now()
    const { lag } = await visitorOf(`${broker.consoleUrl}`).get('traffic')
    expect(lag[0].timeMs).toBeLessThan(openedMs)
  }, 90_000)

  it('gives a slow consumer time for one partition after the other', async () => {
    const { join, write, pass } = await scene()
    const member = await join()
    for (const partition of [0, 1]) await write(partition, 100, LONG_AGO)
    await member.commit(1, 0)
    for (let offset = 0; offset < 12; offset++) {
      await member.commit(0, offset)
      expect(await pass(50)).toBe('')
    }
    await member.commit(0, 12)
    expect(await pass(10)).toMatch(/^is stuck in t-1 at offset 0: .* 10 minutes$/)
  })

  it('does not count markers, or aborted and open transactions', async () => {
    const { join, transact, pass } = await scene()
    await transact('commit')
    await (await join()).commit(0, 1)
    expect(await pass(90)).toBe('')
    await transact('abort')
    const open = await transact()
    expect(await pass(90)).toBe('')
    await open.commit()
    expect(await pass(50)).toBe('')
    await expect.poll(() => pass(30)).toMatch(/^is stuck in t-0/)
  })

  it('tells a consumer that crashes in a loop from one that was stopped and started', async () => {
    const { join, write, pass, traffic } = await scene()
    const first = await join()
    await write(0, 5)
    await first.commit(0, 2)
    await pass(10)
    await first.leave()
    expect(await pass(120)).toBe('')
    expect(traffic().doubts[0]?.text).toMatch(/^has no members, .* t-0 at offset 2:/)
    const second = await join()
    expect(await pass(20)).toBe('')
    await second.leave()
    expect(await pass(10)).toMatch(/^is stuck in t-0 at offset 2:/)
  })

  it('names a consumer that has never committed', async () => {
    const { join, write, pass } = await scene()
    await join()
    expect(await pass(90)).toBe('')
    await write(1, 1)
    expect(await pass(80)).toMatch(/^is stuck in t-1:/)
  })

  it('asks for no attention to records older than the group, unless it crashes', async () => {
    const { join, write, pass, traffic } = await scene()
    await write(0, 1, LONG_AGO)
    let member = await join()
    expect(await pass(90)).toBe('')
    expect(traffic().doubts).toEqual([])
    expect(traffic().unknownLags).toMatchObject([
      { text: expect.stringMatching(/no offset in t-0/) },
    ])
    for (const expected of [/^$/, /^$/, /^is stuck in t-0:/]) {
      await member.leave()
      member = await join()
      expect(await pass(10)).toMatch(expected)
    }
  })
})

it('skips exactly the next record of a stopped group', async () => {
  const { client, web, join, write, transact } = await scene()
  for (const end of ['commit', 'abort', 'commit', 'commit'] as const) await transact(end)
  await write(1, 2, LONG_AGO)
  await commitOffsets(client, { groupId: 'g' }, [{ topic: 't', partition: 0, offset: 1 }])
  const skip = (partition: number, offset: number, more = {}) =>
    web.post('groups/g/skip', { topic: 't', partition, offset, ...more })
  const offsets = async () => (await committedOffsets(client, 'g')).map(({ offset }) => offset)
  const member = await join()
  expect((await web.get('groups/g')).partitions).toMatchObject([
    { nextOffset: 4 },
    { nextOffset: 0 },
  ])
  expect(await skip(0, 4)).toMatch(/^409 .* stop them first/)
  await member.leave()
  for (const other of [0, 1, 2, 6, 99]) expect(await skip(0, other)).toMatch(/^409 .* not the next/)
  expect(await skip(0, 4, { topicId: 'other' })).toMatch(/^409 .* created again/)
  expect(await offsets()).toEqual([1])
  expect([await skip(0, 4), await offsets()]).toEqual([{}, [5]])
  expect(await skip(0, 4)).toMatch(/^409 /)
  expect([await skip(1, 0), await offsets()]).toEqual([{}, [5, 1]])
})
