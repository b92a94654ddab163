// The producer that producers.ts describes, with the client for Node that its argument names.
import { setTimeout } from 'node:timers/promises'
import { importPlatformatic, serve } from './jobs.mjs'

/** Awaits each `send`, as the introductions of both clients do. */
async function sendNumbers({ say, stopped }, send) {
  let isRunning = true
  void stopped.then(() => (isRunning = false))
  for (let first = 0; isRunning; first += 6) {
    const numbers = Array.from({ length: 6 }, (_, index) => first + index)
    const startMs = performance.now()
    const [word, text] = await send(
      numbers.map((number) => ({ key: String(number % 12), value: String(number) })),
    ).then(
      () => ['written', ''],
      (error) => ['failed', error],
    )
    for (const number of numbers) say(word, number, Math.round(performance.now() - startMs), text)
    await setTimeout(250)
  }
}

async function kafkajs(job) {
  const { Kafka, logLevel } = (await import('kafkajs')).default
  const producer = new Kafka({ brokers: job.brokers, logLevel: logLevel.NOTHING }).producer()
  await producer.connect()
  await sendNumbers(job, (messages) => producer.send({ topic: job.topic, messages }))
  await producer.disconnect()
}

async function platformatic(job) {
  const { Producer, stringSerializers: serializers } = await importPlatformatic()
  const producer = new Producer({ clientId: 'numbers', bootstrapBrokers: job.brokers, serializers })
  await sendNumbers(job, (records) =>
    producer.send({ messages: records.map((record) => ({ topic: job.topic, ...record })) }),
  )
  await producer.close()
}

await serve({ kafkajs, '@platformatic/kafka': platformatic }[process.argv[2]], 'stopped')
