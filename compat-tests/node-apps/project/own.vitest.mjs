import { createRequire } from 'node:module'
import { test as base, clusterTest } from 'ottla/vitest'
import { vi } from 'vitest'
import { startApp } from './apps.cjs'
import { besideMsw, billed, ON_OWN_BROKER, topics, withKilledLeader } from './patterns.cjs'

const test = base.extend({ brokerOptions: { topics } })

async function sceneOf(broker, expect, onTestFinished) {
  const app = await startApp(broker.brokers)
  onTestFinished(app.stop)
  await broker.waitForGroup(app.group, 'Stable')
  return { broker, app, expect }
}

for (const [name, pattern] of Object.entries(ON_OWN_BROKER)) {
  test.concurrent(name, async ({ broker, expect, onTestFinished }) =>
    pattern(await sceneOf(broker, expect, onTestFinished)),
  )
}

clusterTest.extend({ clusterOptions: { topics } })(
  'a killed leader',
  async ({ cluster, expect, onTestFinished }) =>
    withKilledLeader(await sceneOf(cluster, expect, onTestFinished)),
)

test('a faked date', async ({ broker, expect, onTestFinished }) => {
  vi.setSystemTime('2020-01-01')
  onTestFinished(() => vi.useRealTimers())
  await billed(await sceneOf(broker, expect, onTestFinished), 'tea')
})

base.extend({ brokerOptions: { http: true } })('msw', ({ broker, expect }) =>
  besideMsw(async () => expect(await broker.subscriptions.list()).toEqual([])),
)

if (process.env.APP === 'confluent') {
  const { Kafka } = createRequire(import.meta.url)('@confluentinc/kafka-javascript').KafkaJS
  test.concurrent('a new topic and a reset with the consumer protocol', async ({
    broker,
    expect,
    onTestFinished,
  }) => {
    const kafka = new Kafka({ 'bootstrap.servers': broker.bootstrapServers })
    const consumer = kafka.consumer({ 'group.id': 'audit', 'group.protocol': 'consumer' })
    const handled = []
    await consumer.connect()
    onTestFinished(() => consumer.disconnect())
    await consumer.subscribe({ topics: ['orders', 'refunds'] })
    await consumer.run({ eachMessage: async ({ message }) => handled.push(`${message.value}`) })
    await broker.waitForGroup('audit', 'Stable')
    await broker.produce('refunds', ['tea'])
    await expect(broker).toHaveCaughtUp('audit')
    await broker.reset({ declared: true })
    await broker.produce('orders', ['rum'])
    await expect(broker).toHaveCaughtUp('audit')
    expect(handled).toEqual(['tea', 'rum'])
  })

  base.concurrent(
    'a wait names a topic that the consumer lacks',
    async ({ broker, expect, onTestFinished }) => {
      onTestFinished((await startApp(broker.brokers)).stop)
      await expect(broker.waitForGroup('billing', 'Stable')).rejects.toThrow(
        'asked for orders while',
      )
    },
  )
}
