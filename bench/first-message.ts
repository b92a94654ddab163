/**
 * tsx bench/first-message.ts [--rounds 15] [--node PATH] Measures the time from the spawn of `ottla
 * serve --memory` until its port is open (also for a server that does nothing else), until the
 * broker is ready, and until kafkajs consumes the first message in a new group; and the memory
 * after an idle second. `--node` selects the Node for the broker.
 */
import { parseArgs } from 'node:util'
import { Kafka, logLevel } from 'kafkajs'
import { median } from './measuring.ts'
import { measureOpening, measureStart, startOttla } from './processes.ts'

const { values: options } = parseArgs({
  options: {
    rounds: { type: 'string', default: '15' },
    node: { type: 'string', default: process.execPath },
  },
})
const rounds = Number(options.rounds)

async function firstMessageMs(): Promise<number> {
  const began = performance.now()
  const server = await startOttla({ memory: true, node: options.node })
  const brokers = [`${server.host}:${server.port}`]
  const kafka = new Kafka({ brokers, logLevel: logLevel.ERROR })
  const producer = kafka.producer()
  const consumer = kafka.consumer({ groupId: 'first' })
  try {
    await producer.connect()
    await producer.send({ topic: 'first', messages: [{ value: 'message' }] })
    await consumer.connect()
    await consumer.subscribe({ topic: 'first', fromBeginning: true })
    await new Promise<void>((resolve, reject) => {
      consumer.run({ eachMessage: async () => resolve() }).catch(reject)
    })
    return performance.now() - began
  } finally {
    await Promise.all([producer.disconnect(), consumer.disconnect()])
    await server.stop()
  }
}

await firstMessageMs() // fills the compile caches, which a new installation does not have
const messages: number[] = []
const listening: number[] = []
const baseline: number[] = []
const ready: number[] = []
const resident: number[] = []
for (let round = 0; round < rounds; round++) {
  messages.push(await firstMessageMs())
  const start = await measureStart('ottla', options.node)
  ready.push(start.ms)
  listening.push(await measureOpening('ottla', options.node))
  baseline.push(await measureOpening('min-listen', options.node))
  resident.push(start.residentMegabytes)
}
const outcome = {
  name: 'first-message',
  rounds,
  firstMessageMs: Math.round(median(messages)),
  readyMs: Math.round(median(ready)),
  listeningMs: Math.round(median(listening)),
  emptyListenerMs: Math.round(median(baseline)),
  idleMegabytes: Math.round(median(resident)),
}
process.stdout.write(`${JSON.stringify(outcome)}\n`)
