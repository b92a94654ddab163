/**
 * npx tsx bench/compressed.ts [ROUNDS] Measures what the validation of compressed batches costs.
 * kcat sends Debian's list of packages in each codec to Ottla, to Ottla without validation, and to
 * Apache Kafka, in turn. No broker syncs.
 */
import { execFileSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { run } from '../compat-tests/runner/command.ts'
import { kcat } from '../compat-tests/runner/toolchains.ts'
import { startOttla } from '../compat-tests/servers/ottla.ts'
import { startRealKafka } from '../compat-tests/servers/real-kafka.ts'
import { median, processorMs, temporaryFolder } from './measuring.ts'

const rounds = Number(process.argv[2] ?? 5)
const folder = temporaryFolder('compressed')
const input = join(folder, 'packages')
const listing = execFileSync('apt-cache', ['dumpavail'], { encoding: 'latin1', maxBuffer: 1e9 })
const lines = listing.split(/\n\n+/).map((text) => `${text.replaceAll('\n', ' ')}\n`)
const text = lines.join('').repeat(4)
writeFileSync(input, text, 'latin1')

const unsynced = { 'ottla.flush.policy': 'os' }
const brokers = [
  await startOttla(unsynced),
  await startOttla({ ...unsynced, 'ottla.compression.validation.enable': 'false' }),
  await startRealKafka(),
]

async function measure({ address, pid }: (typeof brokers)[number], codec: string) {
  const [startMs, startCpuMs] = [performance.now(), processorMs(pid)]
  await run(kcat(), ['-b', address, '-P', '-t', codec, '-z', codec, '-l', input])
  return {
    rate: text.length / (performance.now() - startMs),
    cpuSecondsPerGB: ((processorMs(pid) - startCpuMs) * 1e6) / text.length,
  }
}

console.log(
  '| codec | rate / without validation | rate / Kafka | broker CPU s/GB | without | Kafka |',
)
console.log('| --- | ---: | ---: | ---: | ---: | ---: |')
for (const codec of ['gzip', 'snappy', 'lz4', 'zstd']) {
  const rows: number[][] = []
  // Round 0 warms up.
  for (let round = 0; round <= rounds; round++) {
    const results = new Map<object, Awaited<ReturnType<typeof measure>>>()
    for (const broker of round % 2 === 0 ? brokers : brokers.toReversed()) {
      results.set(broker, await measure(broker, codec))
    }
    const [own, ...others] = brokers.map((broker) => results.get(broker)!)
    const costs = [own!, ...others].map(({ cpuSecondsPerGB }) => cpuSecondsPerGB)
    if (round > 0) rows.push([...others.map(({ rate }) => own!.rate / rate), ...costs])
  }
  const medians = rows[0]!.map((_, column) => median(rows.map((row) => row[column]!)).toFixed(2))
  console.log(`| ${[codec, ...medians].join(' | ')} |`)
}
for (const broker of brokers) await broker.dispose()
rmSync(folder, { recursive: true })
