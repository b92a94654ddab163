import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { placeReplicas } from '../../../../src/broker/controller/replica-placement.ts'
import { ConfigResourceType } from '../../../../src/broker/metadata/metadata-image.ts'
import { codeOf } from '../../code-of.ts'
import { type Node, now, registration, setConfigs, startNode, topic } from './fixtures.ts'

const NOT_CONTROLLER = expect.objectContaining({ code: ErrorCode.NOT_CONTROLLER })
const create = (node: Node, name: string) => node.controller.topics.createTopics([topic(name)], now)
const names = (node: Node) => [...node.store.current.topicsByName.keys()]

describe('the active controller', () => {
  it('is the leader of the quorum; other nodes return NOT_CONTROLLER', async () => {
    const node = await startNode()
    node.metadataLog.loseLead(2)
    expect(node.controller.isActive).toBe(false)
    expect(node.store.current.controllerId).toBe(2)
    await expect(create(node, 'a')).rejects.toEqual(NOT_CONTROLLER)
    expect(names(node)).toEqual([])
  })

  it('discards its speculative image when it loses its leadership, and acknowledges none of it', async () => {
    const node = await startNode()
    node.metadataLog.held = true
    const pending = [create(node, 'a'), create(node, 'a'), create(node, 'b')]
    const responses = Promise.allSettled(pending)
    node.metadataLog.loseLead(2)
    for (const response of await responses) {
      expect(response).toEqual({ status: 'rejected', reason: NOT_CONTROLLER })
    }
    node.metadataLog.held = false
    node.metadataLog.winLead()
    await expect.poll(() => node.controller.isActive).toBe(true)
    // If the first attempt had survived in memory, the topic would exist already.
    expect((await create(node, 'a')).get('a')?.error).toBeUndefined()
    expect(names(node)).toEqual(['a'])
  })

  it('writes all operations on an open batch at once', async () => {
    const node = await startNode()
    const closeBatch = await node.controller.openBatch()
    const creating = [create(node, 'a'), create(node, 'b')]
    const next = node.controller.openBatch()
    expect(node.metadataLog.waitingCount).toBe(0)
    node.metadataLog.held = true
    closeBatch()
    expect(node.metadataLog.waitingCount).toBe(1)
    node.metadataLog.commit(1)
    await Promise.all(creating)
    expect(names(node)).toEqual(['a', 'b'])
    ;(await next)()
  })

  it('answers operations on an open batch in different turns of the event loop', async () => {
    const node = await startNode()
    const closeBatch = await node.controller.openBatch()
    let turn = 0
    const nextTurn = () => {
      turn++
      immediate = setImmediate(nextTurn)
    }
    let immediate = setImmediate(nextTurn)
    const answering = ['a', 'b', 'c'].map(async (name) => {
      await create(node, name)
      return turn
    })
    closeBatch()
    expect(new Set(await Promise.all(answering)).size).toBe(3)
    clearImmediate(immediate)
  })

  it('acknowledges what is committed even if it loses its leadership before the turn of the answer', async () => {
    const node = await startNode()
    const closeBatch = await node.controller.openBatch()
    const [first, ...others] = ['a', 'b', 'c'].map((name) => create(node, name))
    closeBatch()
    await first
    node.metadataLog.loseLead(2)
    const outcomes = (await Promise.all(others)).flatMap((each) => [...each.values()])
    expect(outcomes.map(({ error }) => error)).toEqual([undefined, undefined])
  })

  it('knows a broker that registers on an open batch, even if the quorum writes before the batch is closed', async () => {
    const node = await startNode()
    const { controller, metadataLog, store } = node
    metadataLog.held = true
    const closeBatch = await controller.openBatch()
    const registering = controller.brokers.register(registration(2))
    // The quorum changes its voters, for example.
    metadataLog.endOffset++
    closeBatch()
    const creating = create(node, 'a')
    metadataLog.commit(1)
    const identity = { brokerId: 2, brokerEpoch: await registering }
    const metadataOffset = store.current.offset
    const wants = { wantFence: false, wantShutDown: false }
    const beating = controller.brokers.heartbeat({ ...identity, metadataOffset, ...wants })
    metadataLog.commit(2)
    expect(await beating).toMatchObject({ isFenced: false })
    await creating
  })

  it('forgets an open batch that the disk refuses, but nothing before and after it', async () => {
    const node = await startNode()
    node.metadataLog.held = true
    const before = create(node, 'a')
    const closeBatch = await node.controller.openBatch()
    const refused = create(node, 'b')
    node.metadataLog.failed = true
    closeBatch()
    node.metadataLog.failed = false
    const after = create(node, 'b')
    expect(await codeOf(refused)).toBe(ErrorCode.KAFKA_STORAGE_ERROR)
    const again = Promise.all([create(node, 'a'), create(node, 'b')])
    node.metadataLog.commit(2)
    expect([(await before).get('a')?.error, (await after).get('b')?.error]).toEqual([
      undefined,
      undefined,
    ])
    const errors = (await again).flatMap((outcomes) => [...outcomes.values()])
    expect(errors.map(({ error }) => error?.code)).toEqual([
      ErrorCode.TOPIC_ALREADY_EXISTS,
      ErrorCode.TOPIC_ALREADY_EXISTS,
    ])
  })

  it('discards an open batch when it loses its leadership, even if it wins it back', async () => {
    const node = await startNode()
    const closeBatch = await node.controller.openBatch()
    const creating = create(node, 'a')
    node.metadataLog.loseLead(2)
    node.metadataLog.winLead()
    closeBatch()
    await expect(creating).rejects.toEqual(NOT_CONTROLLER)
    await expect.poll(() => node.controller.isActive).toBe(true)
    expect(names(node)).toEqual([])
  })

  it('becomes active when a record of its epoch is committed, and then knows everything committed before', async () => {
    const node = await startNode()
    node.metadataLog.loseLead(2)
    node.metadataLog.held = true
    node.metadataLog.winLead()
    await expect.poll(() => node.metadataLog.waitingCount).toBe(1)
    expect(node.controller.isActive).toBe(false)
    await expect(create(node, 'a')).rejects.toEqual(NOT_CONTROLLER)
    node.metadataLog.commit(1)
    await expect.poll(() => node.controller.isActive).toBe(true)
    node.metadataLog.held = false
    expect((await create(node, 'a')).get('a')?.error).toBeUndefined()
  })

  it('does not become active if it loses its leadership before that', async () => {
    const node = await startNode()
    node.metadataLog.loseLead(2)
    node.metadataLog.held = true
    node.metadataLog.winLead()
    await expect.poll(() => node.metadataLog.waitingCount).toBe(1)
    node.metadataLog.loseLead(3)
    node.metadataLog.held = false
    node.metadataLog.receive({ type: 'TopicRecord', name: 'theirs', topicId: REMOTE_ID })
    await expect(create(node, 'a')).rejects.toEqual(NOT_CONTROLLER)
    expect(names(node)).toEqual(['theirs'])
  })
})

describe('brokers and the controller', () => {
  const beat = { wantFence: false, wantShutDown: false }

  async function registered(node: Node, brokerId: number): Promise<number> {
    const brokerEpoch = await node.controller.brokers.register(registration(brokerId))
    const metadataOffset = node.store.current.offset
    const response = await node.controller.brokers.heartbeat({
      ...beat,
      brokerId,
      brokerEpoch,
      metadataOffset,
    })
    expect(response).toMatchObject({ isFenced: false, shouldShutDown: false })
    return brokerEpoch
  }

  const firstOf = (node: Node) => node.store.current.topicsByName.get('a')?.partitions[0]

  /** Creates a partition whose second replica leaves the ISR, and is still eligible. */
  async function leaveOneEligible(node: Node): Promise<void> {
    const brokerEpoch = await registered(node, 2)
    const placed = {
      assignments: [{ partitionIndex: 0, brokerIds: [1, 2] }],
      partitionCount: -1,
      replicationFactor: -1,
    }
    await node.controller.topics.createTopics([topic('a', placed)], now)
    const metadataOffset = node.store.current.offset
    const goodbye = { brokerId: 2, brokerEpoch, metadataOffset, wantFence: true }
    await node.controller.brokers.heartbeat({ ...goodbye, wantShutDown: false })
    expect(firstOf(node)).toMatchObject({ inSyncReplicas: [1], elr: [2] })
  }

  it('a broker enters service once it has applied its registration', async () => {
    const node = await startNode()
    const brokerEpoch = await node.controller.brokers.register(registration(2))
    expect(brokerEpoch).toBe(node.store.current.offset - 1)
    const behind = { ...beat, brokerId: 2, brokerEpoch, metadataOffset: brokerEpoch }
    expect(await node.controller.brokers.heartbeat(behind)).toMatchObject({
      isFenced: true,
    })
    await registered(node, 2)
    expect(node.store.current.brokers.get(2)?.fenced).toBe(false)
  })

  it("a broker is fenced when its session expires, except the controller's own", async () => {
    const node = await startNode({ configs: { 'broker.session.timeout.ms': '9000' } })
    const brokerEpoch = await registered(node, 2)
    await registered(node, 3)
    for (let elapsedMs = 0; elapsedMs < 12_000; elapsedMs += 900) {
      node.clock.advance(900)
      const metadataOffset = node.store.current.offset
      await node.controller.brokers.heartbeat({ ...beat, brokerId: 2, brokerEpoch, metadataOffset })
      await settled(node)
    }
    await expect.poll(() => node.store.current.brokers.get(3)?.fenced).toBe(true)
    expect(node.store.current.brokers.get(2)?.fenced).toBe(false)
    expect(node.store.current.brokers.get(1)?.fenced).toBe(false)
  })

  it('a controller that was suspended fences no broker for that time', async () => {
    const node = await startNode({ configs: { 'broker.session.timeout.ms': '9000' } })
    await registered(node, 2)
    node.clock.advance(60_000)
    await settled(node)
    expect(node.store.current.brokers.get(2)?.fenced).toBe(false)
  })

  it('a second process with the same id is refused, but a restart with the same disks is accepted at once', async () => {
    const node = await startNode()
    const first = await registered(node, 2)
    const again = { incarnationId: REMOTE_ID }
    expect(
      await codeOf(
        node.controller.brokers.register(registration(2, { ...again, directoryIds: [REMOTE_ID] })),
      ),
    ).toBe(ErrorCode.DUPLICATE_BROKER_REGISTRATION)
    const second = await node.controller.brokers.register(registration(2, again))
    expect(second).toBeGreaterThan(first)
    expect(node.store.current.brokers.get(2)?.fenced).toBe(true)
    const stale = { ...beat, brokerId: 2, brokerEpoch: first, metadataOffset: 99 }
    expect(await codeOf(node.controller.brokers.heartbeat(stale))).toBe(
      ErrorCode.STALE_BROKER_EPOCH,
    )
  })

  it('a controlled shutdown completes when all other brokers know the new leaders', async () => {
    const node = await startNode()
    const two = await registered(node, 2)
    const three = await registered(node, 3)
    const heartbeat = (brokerId: number, brokerEpoch: number, wantShutDown = false) =>
      node.controller.brokers.heartbeat({
        ...beat,
        brokerId,
        brokerEpoch,
        wantShutDown,
        metadataOffset: node.store.current.offset,
      })
    const placed = {
      assignments: [{ partitionIndex: 0, brokerIds: [2, 3] }],
      partitionCount: -1,
      replicationFactor: -1,
    }
    await node.controller.topics.createTopics([topic('a', placed)], now)
    const leader = () => node.store.current.topicsByName.get('a')?.partitions[0]?.leaderId
    expect(leader()).toBe(2)
    expect(await heartbeat(2, two, true)).toMatchObject({ shouldShutDown: false })
    expect(leader()).toBe(3)
    expect(await heartbeat(2, two, true)).toMatchObject({ shouldShutDown: false })
    await heartbeat(3, three)
    // The controller's own broker sends a heartbeat, too.
    const own = node.store.current.brokers.get(1)
    await heartbeat(1, own?.brokerEpoch ?? -1)
    expect(await heartbeat(2, two, true)).toMatchObject({ shouldShutDown: true, isFenced: true })
    expect(node.store.current.brokers.get(2)?.fenced).toBe(true)
  })

  it.each([
    ['a topic', ConfigResourceType.TOPIC, 'a'],
    ['all brokers', ConfigResourceType.BROKER, ''],
  ])(
    'lowering min.insync.replicas of %s ends the eligibility of replicas outside the ISR, even if it is raised again',
    async (_whose, type, name) => {
      const node = await startNode({ configs: { 'min.insync.replicas': '2' } })
      await leaveOneEligible(node)
      for (const value of ['1', '2']) {
        await setConfigs(node, type, name, { 'min.insync.replicas': value })
      }
      expect(firstOf(node)).toMatchObject({ inSyncReplicas: [1], elr: [] })
    },
  )

  it('ends the eligibility that the configuration of an earlier controller required', async () => {
    const durable = { batches: [] }
    const before = await startNode({ durable, configs: { 'min.insync.replicas': '2' } })
    await leaveOneEligible(before)
    const after = await startNode({ durable, configs: { 'min.insync.replicas': '1' } })
    await expect.poll(() => firstOf(after)).toMatchObject({ inSyncReplicas: [1], elr: [] })
  })

  it('decides with the dynamic configs of the cluster, even before its own start is complete', async () => {
    const durable = { batches: [] }
    const before = await startNode({ durable })
    await setConfigs(before, ConfigResourceType.BROKER, '', { 'min.insync.replicas': '2' })
    await leaveOneEligible(before)
    const after = await startNode({ durable })
    expect(firstOf(after)).toMatchObject({ inSyncReplicas: [1], elr: [2] })
  })

  it('the only broker cannot be unregistered', async () => {
    const node = await startNode()
    expect(await codeOf(node.controller.brokers.unregister(1))).toBe(ErrorCode.INVALID_REQUEST)
    expect(node.store.current.brokers.has(1)).toBe(true)
  })

  it('an unregistered broker is unknown', async () => {
    const node = await startNode()
    const brokerEpoch = await registered(node, 2)
    await node.controller.brokers.unregister(2)
    expect(node.store.current.brokers.has(2)).toBe(false)
    const heartbeat = { ...beat, brokerId: 2, brokerEpoch, metadataOffset: 99 }
    expect(await codeOf(node.controller.brokers.heartbeat(heartbeat))).toBe(
      ErrorCode.BROKER_ID_NOT_REGISTERED,
    )
    expect(await codeOf(node.controller.brokers.unregister(2))).toBe(
      ErrorCode.BROKER_ID_NOT_REGISTERED,
    )
  })
})

describe('replica placement', () => {
  it('puts the replicas of a partition on different racks, and distributes leaderships evenly', async () => {
    const node = await onRacks({ 2: 'a', 3: 'a', 4: 'b', 5: 'b' })
    await node.controller.topics.createTopics(
      [topic('a', { partitionCount: 20, replicationFactor: 3 })],
      now,
    )
    const rackOf = (brokerId: number) => node.store.current.brokers.get(brokerId)?.rack
    const partitions = node.store.current.topicsByName.get('a')?.partitions ?? []
    const led = new Map<number, number>()
    for (const { replicas, leaderId } of partitions) {
      expect(new Set(replicas.map(rackOf)).size).toBe(3)
      led.set(leaderId, (led.get(leaderId) ?? 0) + 1)
    }
    expect([...led.values()]).toEqual([4, 4, 4, 4, 4])
  })

  it('gives all brokers about as many replicas, although one rack has more brokers than the others', async () => {
    const node = await onRacks({ 2: 'a', 3: 'b', 4: 'a' })
    const replicas = placeReplicas(node.store.current, 100, 2, 0).flat()
    const counts = [1, 2, 3, 4].map((id) => replicas.filter((brokerId) => brokerId === id).length)
    expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(5)
  })
})

/** Starts broker 1 without a rack, and registers others with theirs. */
async function onRacks(racks: Readonly<Record<number, string>>): Promise<Node> {
  const node = await startNode()
  const { controller, store } = node
  for (const [id, rack] of Object.entries(racks)) {
    const brokerId = Number(id)
    const brokerEpoch = await controller.brokers.register(registration(brokerId, { rack }))
    const metadataOffset = store.current.offset
    const inService = { wantFence: false, wantShutDown: false }
    await controller.brokers.heartbeat({ ...inService, brokerId, brokerEpoch, metadataOffset })
  }
  return node
}

async function settled(node: Node): Promise<void> {
  for (let turn = 0; turn < 20; turn++) await Promise.resolve()
  expect(node.metadataLog.waitingCount).toBe(0)
}

const REMOTE_ID = Buffer.alloc(16, 99).toString('base64url')
