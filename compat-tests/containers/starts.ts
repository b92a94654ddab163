// Measures the time from start() to the first consumed record, for containers started one after the
// other: `node compat-tests/containers/starts.ts 50`, with an image built by
// `compat-tests/run --prepare containers`.
import { Kafka, logLevel } from 'kafkajs'
import { OttlaContainer } from 'ottla/testcontainers'
import { image } from './images.ts'

const count = Number(process.argv[2] ?? '10')
const started: number[] = []
const consumed: number[] = []
let failures = 0
for (let round = 0; round < count; round++) {
  const start = performance.now()
  try {
    const container = await new OttlaContainer(image, { topics: ['orders'] }).start()
    started.push(performance.now() - start)
    await exchange([...container.brokers])
    consumed.push(performance.now() - start)
    await container.stop()
  } catch (error) {
    failures++
    process.stderr.write(`${error}\n`)
  }
}
const median = (values: readonly number[]) =>
  Math.round(values.toSorted((a, b) => a - b)[values.length >> 1] ?? Number.NaN)
const times = `started after ${median(started)} ms, first record after ${median(consumed)} ms (medians)`
process.stdout.write(`${count} starts, ${failures} failures; ${times}\n`)

/** The consumer joins while the producer connects, as in a test written for speed. */
async function exchange(brokers: string[]): Promise<void> {
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'billing' })
  const producer = kafka.producer()
  await Promise.all([consumer.connect(), producer.connect()])
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await producer.send({ topic: 'orders', messages: [{ value: 'hello' }] })
  await new Promise<void>((resolve) => {
    consumer.run({ eachMessage: async () => resolve() })
  })
  await Promise.all([consumer.disconnect(), producer.disconnect()])
}
