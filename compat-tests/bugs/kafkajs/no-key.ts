/**
 * The events of a telephone call have no key, so they are spread over the partitions, and their
 * reader expects them in order. After https://github.com/tulios/kafkajs/issues/1368
 */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { names, type Test } from './testing.ts'

const STEPS = ['created', 'dialing', 'ringing', 'released']

async function startExchange(test: Test) {
  const producer = await test.producer()
  return async (call: string) => {
    for (const step of STEPS) {
      const message = { key: test.mended ? call : null, value: `${call} ${step}` }
      await producer.send({ topic: 'calls', messages: [message] })
      await sleep(80)
    }
  }
}

async function startHistory(test: Test) {
  const events = new Set<string>()
  const consumer = await test.consumer('calls', { groupId: 'history' })
  await consumer.run({ eachMessage: async ({ message }) => void events.add(`${message.value}`) })
  return events
}

export default async function showsTheStepsOfEachCall(test: Test): Promise<void> {
  const events = await startHistory(test)
  const makeCall = await startExchange(test)
  const calls = names('call', 3)
  for (const call of calls) await makeCall(call)
  await test.until('all events have arrived', () => events.size === 12)
  for (const call of calls) {
    const steps = [...events].filter((event) => event.startsWith(call))
    const expected = STEPS.map((step) => `${call} ${step}`)
    assert.deepEqual(steps, expected, `out of order: ${steps}`)
  }
}
