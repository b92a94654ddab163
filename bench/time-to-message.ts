import { Kafka, logLevel } from 'kafkajs'
import { startOttla } from './processes.ts'

/** Returns the time from the spawn of a broker until kafkajs consumes a message in a new group. */
export async function firstMessageMs(node: string, main?: string): Promise<number> {
  const began = performance.now()
  const server = await startOttla({ memory: true, node, main })
  const brokers = [`${server.host}:${server.port}`]
  const kafka = new Kafka({ brokers, logLevel: logLevel.ERROR })
  const producer = kafka.producer()
  const consumer = kafka.consumer({ groupId: 'first' })
  try {
    await producer.connect()
    await producer.send({ topic: 'first', messages: [{ value: 'message' }] })
    await consumer.connect()
    await consumer.subscribe({ topic: 'first', fromBeginning: true })
    await new Promise<void>((consumed, reject) => {
      consumer.run({ eachMessage: async () => consumed() }).catch(reject)
    })
    return performance.now() - began
  } finally {
    await Promise.all([producer.disconnect(), consumer.disconnect()])
    await server.stop()
  }
}
