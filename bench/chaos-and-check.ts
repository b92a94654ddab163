/**
 * node bench/chaos-and-check.ts [--rounds 5] [--beside MAIN.js] Measures how long `ottla run`
 * takes with --check and with --chaos, as ratios to a run without them. --beside adds that run with
 * another build. A round takes about half a minute.
 */
import assert from 'node:assert/strict'
import { parseArgs } from 'node:util'
import { built, OttlaProcess } from '../test/unit/cli/process.ts'
import { median, printLine } from './measuring.ts'

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '5' }, beside: { type: 'string' } },
})

/** Runs tests one after another. Each creates a topic, sends to it, and reads it in a group. */
const SUITE = `
  const [tests, sends, records, pauseMs] = process.argv.slice(1).map(Number)
  const brokers = process.env.KAFKA_BROKERS.split(',')
  const kafka = new (require('kafkajs').Kafka)({ brokers, logLevel: 0 })
  async function test(topic) {
    const [admin, producer] = [kafka.admin(), kafka.producer({ idempotent: true })]
    const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 })
    await admin.createTopics({ topics: [{ topic, numPartitions: 3 }] })
    await producer.connect()
    await consumer.subscribe({ topic, fromBeginning: true })
    const keys = new Set()
    const read = new Promise((resolve) => consumer.run({
      eachMessage: async ({ message }) => keys.add(String(message.key)).size === sends * records && resolve(),
    }))
    for (let send = 0; send < sends; send++) {
      const messages = Array.from({ length: records }, (_, at) => ({ key: send + ' ' + at, value: 'x'.repeat(100) }))
      await producer.send({ topic, messages })
      if (pauseMs > 0) await new Promise((resolve) => setTimeout(resolve, pauseMs))
    }
    await read
    await Promise.all([admin, producer, consumer].map((client) => client.disconnect()))
  }
  void (async () => { for (let at = 0; at < tests; at++) await test('orders-' + at) })()`

/** The tests of a suite, the sends of each, their records, and the pause after each send. */
const SUITES = {
  'one test of two seconds': [1, 20, 1, 100],
  'ten tests without pauses': [10, 20, 1, 0],
  '100,000 records': [1, 1_000, 100, 0],
}
const MODES = [
  { mode: 'plain', main: built, flags: [] },
  { mode: 'check', main: built, flags: ['--check'] },
  { mode: 'chaos', main: built, flags: ['--chaos'] },
  ...(values.beside === undefined ? [] : [{ mode: 'beside', main: values.beside, flags: [] }]),
]

async function secondsOf(main: string, flags: readonly string[], sizes: readonly number[]) {
  const argv = ['run', ...flags, '--', process.execPath, '-e', SUITE, ...sizes.map(String)]
  const startMs = performance.now()
  const { code, stderr } = await new OttlaProcess(argv, process.cwd(), {}, main).end()
  assert.equal(code, 0, stderr)
  return (performance.now() - startMs) / 1_000
}

for (const [name, sizes] of Object.entries(SUITES)) {
  const times = MODES.map((): number[] => [])
  for (let round = 1; round <= Number(values.rounds); round++) {
    for (const [at, { mode, main, flags }] of MODES.entries()) {
      const seed = mode === 'chaos' ? [`--seed=${round}`] : []
      times[at]!.push(await secondsOf(main, [...flags, ...seed], sizes))
    }
  }
  const [plainSeconds = 0, ...others] = times.map(median)
  const ratios = others.map((seconds, at) => [MODES[at + 1]!.mode, seconds / plainSeconds])
  printLine({ name, plainSeconds, ...Object.fromEntries(ratios) })
}
