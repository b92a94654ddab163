/**
 * node bench/dev.ts [--rounds 3] Measures how long a kafkajs consumer with its defaults waits on
 * `ottla serve`, with and without --dev: for its first record after its predecessor was killed,
 * and in `disconnect()`. A round takes about a minute.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { Kafka, logLevel } from 'kafkajs'
import { built, OttlaProcess } from '../test/unit/cli/process.ts'
import { median, pause, printLine, temporaryFolder } from './measuring.ts'

const { values } = parseArgs({ options: { rounds: { type: 'string', default: '3' } } })

const PREDECESSOR = `
  const kafka = new (require('kafkajs').Kafka)({ brokers: [process.argv[1]], logLevel: 0 })
  const consumer = kafka.consumer({ groupId: 'billing' })
  consumer.subscribe({ topic: 'orders', fromBeginning: true })
    .then(() => consumer.run({ autoCommit: false, eachMessage: async () => console.log('read') }))`

async function waitsAt(address: string) {
  const produce = [built, 'produce', 'orders', '--value', 'tea', '--brokers', address]
  await once(spawn(process.execPath, produce), 'close')
  const predecessor = spawn(process.execPath, ['-e', PREDECESSOR, address])
  await once(predecessor.stdout, 'data')
  predecessor.kill('SIGKILL')
  await once(predecessor, 'close')
  const startMs = performance.now()
  const kafka = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'billing' })
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await new Promise((read) => consumer.run({ eachMessage: async (message) => read(message) }))
  const firstRecordMs = performance.now() - startMs
  // The worst moment for a disconnect is just after a fetch has begun.
  await new Promise((begun) => consumer.on(consumer.events.FETCH_START, begun))
  await pause(5)
  const stopMs = performance.now()
  await consumer.disconnect()
  return { firstRecordMs, disconnectMs: performance.now() - stopMs }
}

async function waitsWith(flags: readonly string[]) {
  const folder = temporaryFolder('dev')
  const broker = new OttlaProcess(['serve', '--port', '0', ...flags], folder)
  try {
    return await waitsAt((await broker.ready()).addresses[0]!)
  } finally {
    broker.process.kill()
    await broker.end()
    rmSync(folder, { recursive: true })
  }
}

const rounds: Record<'usual' | 'dev', Awaited<ReturnType<typeof waitsAt>>>[] = []
for (let round = 0; round < Number(values.rounds); round++) {
  rounds.push({ usual: await waitsWith([]), dev: await waitsWith(['--dev']) })
}
for (const name of ['firstRecordMs', 'disconnectMs'] as const) {
  const of = (mode: 'usual' | 'dev') => median(rounds.map((round) => round[mode][name]))
  printLine({ name, usual: of('usual'), dev: of('dev'), ratio: of('dev') / of('usual') })
}
