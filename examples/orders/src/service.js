import { setTimeout as sleep } from 'node:timers/promises'
import { Partitioners } from 'kafkajs'

/** The pauses between attempts. After the last one, a record becomes a dead letter. */
const PAUSES_MS = [50, 200]

/** An error that no further attempt will mend. */
export class PermanentError extends Error {}

/**
 * Calls `handle` with each event of the topics, and publishes what it returns to `output`.
 * Resolves to a function that stops the service.
 *
 * The offset of a record is committed after its result is stored. So nothing is lost, but after a
 * failure an event may come again, and `handle` has to recognize it.
 */
export async function startService(kafka, { name, topics, output, handle }) {
  // The broker recognizes a batch that an idempotent producer sends again.
  const producer = kafka.producer({
    idempotent: true,
    maxInFlightRequests: 1,
    createPartitioner: Partitioners.DefaultPartitioner,
  })
  const consumer = kafka.consumer({
    groupId: name,
    maxWaitTimeInMs: 100,
    // When its coordinator dies, kafkajs joins anew, and waits for its old session to end.
    sessionTimeout: 6000,
    heartbeatInterval: 500,
  })

  async function resultOf({ topic, partition, message }) {
    const { key, value, offset } = message
    try {
      const event = await withRetries(() => handle(parse(value), topic))
      return event && { topic: output, messages: [{ key, value: JSON.stringify(event) }] }
    } catch (error) {
      // Kept as it came, so that it can be sent again. The records behind it go on.
      const headers = { error: error.message, source: `${topic}-${partition}@${offset}` }
      return { topic: `${name}.dead-letters`, messages: [{ key, value, headers }] }
    }
  }

  await Promise.all([producer.connect(), consumer.connect()])
  await consumer.subscribe({ topics, fromBeginning: true })
  await consumer.run({
    async eachMessage(record) {
      const result = await resultOf(record)
      // If this fails, the record is not to blame: kafkajs delivers it again.
      if (result) await producer.send(result)
    },
  })
  return async () => {
    await consumer.disconnect()
    await producer.disconnect()
  }
}

async function withRetries(attempt) {
  for (const pauseMs of PAUSES_MS) {
    try {
      return await attempt()
    } catch (error) {
      if (error instanceof PermanentError) throw error
      await sleep(pauseMs)
    }
  }
  return attempt()
}

function parse(value) {
  let event
  try {
    event = JSON.parse(value)
  } catch {
    throw new PermanentError('the value is not JSON')
  }
  if (typeof event?.id !== 'string') throw new PermanentError('the event has no id')
  return event
}
