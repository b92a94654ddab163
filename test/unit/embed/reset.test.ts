import { Kafka, logLevel } from 'kafkajs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { type EmbeddedBroker, startBroker, startCluster } from '../../../src/embed/index.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { startReceiver } from '../../receiver.ts'

const DAY_MS = 86_400_000

async function started(options: Parameters<typeof startBroker>[0]): Promise<EmbeddedBroker> {
  const broker = await startBroker(options)
  onTestFinished(() => broker.close())
  return broker
}

function clientOf({ brokers }: EmbeddedBroker): Kafka {
  return new Kafka({ brokers, logLevel: logLevel.NOTHING, retry: { retries: 0 } })
}

async function send(broker: EmbeddedBroker): Promise<void> {
  const producer = await connected(clientOf(broker).producer())
  await producer.send({ topic: 'orders', messages: [{ value: 'fresh' }] })
}

describe('reset', () => {
  it('leaves the clock and the faults alone, unless it is asked', async () => {
    const broker = await started({ topics: ['orders'] })
    broker.faults.add({ api: 'Produce', action: { error: 'POLICY_VIOLATION' } })
    broker.clock.freeze()
    await broker.clock.advance('8d')
    await broker.reset()
    expect(broker.clock.now() - Date.now()).toBeGreaterThan(7 * DAY_MS)
    await expect(send(broker)).rejects.toThrow(/policy/)

    await broker.reset({ clock: true, faults: true, recorder: true })
    expect([broker.faults.log, broker.recorder.requests]).toEqual([[], []])
    const resetMs = broker.clock.now()
    expect(Math.abs(resetMs - Date.now())).toBeLessThan(60_000)
    await expect.poll(() => broker.clock.now()).toBeGreaterThan(resetMs)
    await send(broker)
    await broker.clock.advance('1h')
    expect(await broker.records('orders')).toHaveLength(1)
  })
})

describe.each([startBroker, startCluster])('when reset of %o resolves', (start) => {
  it('the streams and topics of the gateways are back, whatever faults there are', async () => {
    const broker = await start({
      host: HOST,
      kinesis: { streams: [{ name: 'clicks', shards: 2 }] },
      pubsub: { subscriptions: [{ name: 'billing', topic: 'orders' }] },
    })
    onTestFinished(() => broker.close())
    const fault = broker.faults.add({ api: 'CreateTopics', action: { hang: true } })
    for (let round = 0; round < 2; round++) {
      await broker.reset()
      expect(await broker.records('clicks', { partition: 1 })).toEqual([])
      expect(await broker.records('orders')).toEqual([])
      // Only a topic of Pub/Sub takes so much.
      await broker.produce('orders', ['x'.repeat(2_000_000)])
      const subscription = `${broker.pubsubUrl}/v1/projects/default/subscriptions/billing`
      expect((await fetch(subscription)).status).toBe(200)
    }
    expect(fault.fired).toBe(0)
  })

  it('the topics, groups and webhooks of the start are back, if it is asked', async () => {
    const receiver = await startReceiver()
    onTestFinished(() => receiver.close())
    const hook = receiver.hook()
    const webhooks = JSON.stringify([{ name: 'billing', topic: 'orders', url: hook.url }])
    const broker = await start({
      host: HOST,
      http: true,
      kinesis: { streams: ['orders'] },
      topics: [{ name: 'orders', partitions: 2 }],
      groups: [{ groupId: 'audit', offsets: [{ topic: 'orders', partition: 1, offset: 1 }] }],
      properties: { 'ottla.webhooks.subscriptions': webhooks },
    })
    onTestFinished(() => broker.close())
    await broker.reset()
    expect(await broker.subscriptions.list()).toEqual([])
    await broker.waitForGroup('audit', 'Dead')

    await broker.reset({ declared: true })
    await broker.produce('orders', [{ value: 'after', partition: 1 }])
    await broker.caughtUp('audit', { timeoutMs: 0 })
    await expect.poll(() => hook.requests).toHaveLength(1)
  })
})

describe('records of clients that arrive expired', () => {
  const WHY = /clock is 8d(10m)? ahead of the clients', and retention.ms is 7d.*clock\.reset\(\)/

  it('are explained once in the log, and in the error of a wait', async () => {
    const warn = vi.fn()
    const logger = { ...quietLogger, warn, isLevelEnabled: () => true, child: () => logger }
    const broker = await started({ topics: ['orders'], logger })
    await send(broker)
    await broker.clock.advance('8d')
    await send(broker)
    await send(broker)
    const told = warn.mock.calls.filter(([, text]) => WHY.test(text))
    expect(told).toEqual([[{ topic: 'orders' }, expect.stringContaining('already expired')]])
    await broker.clock.advance('10m')
    await expect(broker.waitForRecords('orders', { timeoutMs: 0 })).rejects.toThrow(WHY)
  })

  it('are a warning of the process if there is no log; those of produce stay', async () => {
    const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    onTestFinished(() => warned.mockRestore())
    const broker = await started({ topics: ['orders'] })
    await broker.clock.advance('8d')
    await broker.produce('seeded', ['a'])
    await send(broker)
    expect(warned).toHaveBeenCalledWith(expect.stringMatching(WHY), 'OttlaWarning')
    await broker.clock.advance('10m')
    expect(await broker.records('seeded')).toHaveLength(1)
  })
})

describe('a topic that asks a single broker for three replicas', () => {
  const configEntries = [{ name: 'min.insync.replicas', value: '2' }]
  const topics = [{ topic: 'orders', numPartitions: 2, replicationFactor: 3, configEntries }]

  it('is refused by default', async () => {
    const admin = await connected(clientOf(await started({})).admin())
    await expect(admin.createTopics({ topics })).rejects.toMatchObject({
      errors: [{ type: 'INVALID_REPLICATION_FACTOR' }],
    })
  })

  it('takes records with acks=all, also in transactions, with anyReplicationFactor', async () => {
    const properties = {
      'transaction.state.log.replication.factor': 3,
      'transaction.state.log.min.isr': 2,
      'offsets.topic.replication.factor': 3,
    }
    const broker = await started({ anyReplicationFactor: true, properties })
    const kafka = new Kafka({ brokers: broker.brokers, logLevel: logLevel.NOTHING })
    const admin = await connected(kafka.admin())
    expect(await admin.createTopics({ topics })).toBe(true)
    const producer = await connected(kafka.producer({ transactionalId: 'a', idempotent: true }))
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'orders', acks: -1, messages: [{ value: 'a' }] })
    await transaction.commit()
    await broker.waitForRecords('orders', { isolationLevel: 'read_committed' })
  })
})
