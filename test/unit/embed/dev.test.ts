import { Kafka, logLevel } from 'kafkajs'
import { expect, it, onTestFinished } from 'vitest'
import { devValues } from '../../../src/cli/banner.ts'
import { loadConfig } from '../../../src/cli/load-config.ts'
import { parseServe } from '../../../src/cli/parse-serve.ts'
import { startBroker } from '../../../src/embed/index.ts'

const HOUR_MS = 3_600_000

const valuesOf = (words: string[], variables = {}) =>
  devValues(loadConfig(parseServe(words), variables, () => '').config)

it('stands for a few keys, over which any other setting wins', () => {
  expect(valuesOf([])).toEqual([])
  expect(valuesOf(['--dev'], { KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '70' })).toEqual([
    'group.initial.rebalance.delay.ms=70',
    'group.streams.initial.rebalance.delay.ms=0',
    'ottla.group.leave.on.disconnect=true',
    'ottla.fetch.max.wait.ms=100',
  ])
  expect(valuesOf([], { OTTLA_DEV: 'true' })).toEqual(valuesOf(['--dev']))
})

it('lets kafkajs disconnect, although it asks its fetches to wait for an hour', async () => {
  const broker = await startBroker({ dev: true, topics: ['orders'] })
  onTestFinished(() => broker.close())
  const { brokers } = broker
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING, requestTimeout: 2 * HOUR_MS })
  const consumer = kafka.consumer({ groupId: 'billing', maxWaitTimeInMs: HOUR_MS })
  const fetching = new Promise((resolve) => consumer.on(consumer.events.FETCH_START, resolve))
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({ eachMessage: async () => {} })
  await fetching
  await consumer.disconnect()
  expect(await broker.waitForGroup('billing', 'Empty')).toMatchObject({ members: [] })
})
