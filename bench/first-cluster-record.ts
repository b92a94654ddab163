/**
 * node bench/first-cluster-record.ts [--rounds 15] Measures the time from `startCluster` until
 * kafkajs has produced a record and consumed it in a new group: as the first thing in a process,
 * and once more in that process, as for each further test. `startBroker` is the baseline.
 */
import { execFileSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { median, printLine } from './measuring.ts'

const { values: options } = parseArgs({ options: { rounds: { type: 'string', default: '15' } } })

/** Plain JavaScript with the built package, so that no loader is measured. */
const PROGRAM = `
  import { Kafka, logLevel } from 'kafkajs'
  import * as ottla from 'ottla'
  async function measure() {
    const began = performance.now()
    const running = await ottla[process.argv[1]]({ topics: ['first'] })
    const startedMs = performance.now() - began
    const kafka = new Kafka({ brokers: running.brokers, logLevel: logLevel.NOTHING })
    const producer = kafka.producer()
    const consumer = kafka.consumer({ groupId: 'first', maxWaitTimeInMs: 100 })
    await producer.connect()
    await producer.send({ topic: 'first', messages: [{ value: 'record' }] })
    await consumer.connect()
    await consumer.subscribe({ topic: 'first', fromBeginning: true })
    await new Promise((resolve) => consumer.run({ eachMessage: async () => resolve() }))
    const consumedMs = performance.now() - began
    await Promise.all([producer.disconnect(), consumer.disconnect()])
    await running.close()
    return { startedMs, consumedMs }
  }
  console.log(JSON.stringify({ cold: await measure(), warm: await measure() }))`

type Times = Record<'cold' | 'warm', { readonly startedMs: number; readonly consumedMs: number }>

function timesOf(start: string): Times {
  const cwd = fileURLToPath(new URL('..', import.meta.url))
  const parameters = ['--input-type=module', '--eval', PROGRAM, start]
  return JSON.parse(execFileSync(process.execPath, parameters, { cwd, encoding: 'utf8' }))
}

timesOf('startCluster') // fills the compile cache, which a new installation does not have
const rounds = Array.from({ length: Number(options.rounds) }, () => ({
  cluster: timesOf('startCluster'),
  broker: timesOf('startBroker'),
}))
for (const code of ['cold', 'warm'] as const) {
  const consumed = rounds.map(({ cluster }) => cluster[code].consumedMs)
  const brokerMs = median(rounds.map(({ broker }) => broker[code].consumedMs))
  printLine({
    name: `first-cluster-record, ${code}`,
    startedMs: Math.round(median(rounds.map(({ cluster }) => cluster[code].startedMs))),
    consumedMs: Math.round(median(consumed)),
    slowestMs: Math.round(Math.max(...consumed)),
    brokerMs: Math.round(brokerMs),
    ratio: median(consumed) / brokerMs,
  })
}
