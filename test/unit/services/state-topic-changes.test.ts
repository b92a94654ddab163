import { expect, it, onTestFinished, vi } from 'vitest'
import { describeConfigs, ResourceType } from '../../../src/client/configs.ts'
import { createTopic, deleteTopics } from '../../../src/client/topics.ts'
import { startBroker } from '../../../src/embed/index.ts'
import { SchemaCache } from '../../../src/services/schemas/schema-cache.ts'
import { modeRecord } from '../../../src/services/schemas/schema-records.ts'
import { StateTopic } from '../../../src/services/state/state-topic.ts'
import { clusterClient } from '../../cluster-client.ts'

it('lets another registry finish its change', async () => {
  const broker = await startBroker({ topics: ['t'] })
  const cluster = await clusterClient(broker.bootstrapServers)
  onTestFinished(async () => {
    cluster.close()
    await broker.close()
  })
  const transactionalId = 'ottla-schema-registry-t'
  const coordinator = await cluster.transactionCoordinator(transactionalId)
  const writer = await coordinator.request('InitProducerId', {
    transactionalId,
    transactionTimeoutMs: 10_000,
  })
  const { producerId, producerEpoch } = writer
  await coordinator.requestIn(3, 'AddPartitionsToTxn', {
    v3AndBelowTransactionalId: transactionalId,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: [{ name: 't', partitions: [0] }],
  })
  const { log, stored } = new SchemaCache(cluster, 't')
  const changed = log.change(() => ({
    records: stored.modes.size === 0 ? [modeRecord('a', 'IMPORT')] : [],
    result: undefined,
  }))
  await vi.waitFor(() => {
    const apis = broker.recorder.requests.map(({ api }) => api)
    expect(apis).toContain('DescribeTransactions')
  })
  const end = { transactionalId, producerId, producerEpoch, committed: true }
  expect(await coordinator.requestIn(3, 'EndTxn', end)).toMatchObject({ errorCode: 0 })
  await changed
  expect([...stored.modes]).toEqual([['a', 'IMPORT']])
})

it.each([
  ['deleted', false],
  ['replaced', true],
])('decides again if the topic is %s during a change', async (_, isReplaced) => {
  const broker = await startBroker()
  const client = await clusterClient(broker.bootstrapServers)
  onTestFinished(async () => {
    client.close()
    await broker.close()
  })
  let applied: string[] = []
  const state = {
    apply: ({ key }: { key: string }) => applied.push(key),
    clear: () => {
      applied = []
    },
  }
  const log = new StateTopic({ client, topic: 't', transactionalId: 't', state })
  const next = () => ({ records: [{ key: String(applied.length), value: '' }], result: undefined })
  await log.change(next)
  await log.change(async () => {
    if (applied.length > 0) {
      await deleteTopics(client, ['t'])
      if (isReplaced) await createTopic(client, { name: 't' })
    }
    return next()
  })
  expect(applied).toEqual(['0'])
  const [configs] = await describeConfigs(client, [{ type: ResourceType.topic, name: 't' }])
  expect(configs).toContainEqual(
    expect.objectContaining({ name: 'cleanup.policy', value: 'compact' }),
  )
})
