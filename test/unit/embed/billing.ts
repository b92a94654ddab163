import { isDeepStrictEqual } from 'node:util'
import { Kafka, logLevel } from 'kafkajs'
import { onTestFinished, vi } from 'vitest'
import { startBroker } from '../../../src/embed/index.ts'
import { matchers } from '../../../src/embed/runners/matchers.ts'
import { connected } from '../../connected.ts'

export const PATIENT = { timeoutMs: 30_000 }

export async function started(options = {}, start = startBroker) {
  const broker = await start({ topics: ['orders'], ...options })
  onTestFinished(() => broker.close())
  return broker
}

/** Returns a function that returns the warnings of Ottla in this test so far. */
export function warnings() {
  const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => warned.mockRestore())
  return () => warned.mock.calls.filter(([, name]) => name === 'OttlaWarning').join()
}

/** Takes a step again and again until `waiting` has settled, and resolves as that does. */
export async function repeatedDuring<Result>(
  waiting: Promise<Result>,
  step: () => Promise<unknown>,
) {
  let isOver = false
  void Promise.allSettled([waiting]).then(() => {
    isOver = true
  })
  while (!isOver) await step()
  return waiting
}

/** Runs `not.toReceiveRecord` in a test that has no time to spare. Resolves to its failure, if any. */
export function failureOfNot(broker, topic: string, expected = {}, options = {}) {
  const context = { isNot: true, equals: isDeepStrictEqual, task: { timeout: 1 } }
  return matchers.toReceiveRecord
    .call(context, broker, topic, expected, { quietMs: 0, ...options })
    .then(({ pass, message }) => (pass ? message() : undefined), String)
}

export function clientOf({ brokers }, options = {}) {
  return new Kafka({ brokers, logLevel: logLevel.NOTHING, connectionTimeout: 30_000, ...options })
}

/** Runs a consumer of `orders`, which starts at the end of the topic as by default. */
export async function billing(broker, { autoCommit = true, ...options } = {}) {
  const handled: string[] = []
  const consumer = await connected(clientOf(broker).consumer({ groupId: 'billing', ...options }))
  await consumer.subscribe({ topic: 'orders' })
  await consumer.run({
    autoCommit,
    eachMessage: async ({ message }) => void handled.push(String(message.value)),
  })
  return { consumer, handled }
}
