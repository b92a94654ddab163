import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { fileURLToPath } from 'node:url'
import type { Log } from '../src/broker/log/log.ts'
import { LogManager } from '../src/broker/log/log-manager.ts'
import { BrokerConfig } from '../src/config/broker-config.ts'
import type { Logger } from '../src/env/env.ts'
import { NodeClock } from '../src/env/node/clock.ts'
import { NodeDisk } from '../src/env/node/disk/disk.ts'
import { threadsOf } from '../src/env/node/process/thread.ts'
import { NodeRandom } from '../src/env/node/random.ts'
import { buildBatch } from '../src/records/build.ts'
import { temporaryFolder } from './measuring.ts'

/**
 * Measures how fast a log is compacted, and recovered after a crash: `npm run build && node
 * bench/log-life.ts`.
 */
const MIB = 1024 * 1024
const SIZE_BYTES = Number(process.env['OTTLA_BENCH_MIB'] ?? 512) * MIB
const RECORD_BYTES = 1024
const RECORDS_PER_BATCH = 100
const KEYS = 50_000

const silent: Logger = {
  level: 'silent',
  trace: () => undefined,
  debug: () => undefined,
  info: () => undefined,
  warn: (fields, message) => process.stderr.write(`${message} ${JSON.stringify(fields)}\n`),
  error: (fields, message) => process.stderr.write(`${message} ${JSON.stringify(fields)}\n`),
  isLevelEnabled: () => false,
  child: () => silent,
}
const env = {
  clock: new NodeClock(),
  random: new NodeRandom(),
  disk: new NodeDisk(),
  logger: silent,
}
const config = BrokerConfig.of({
  'log.segment.bytes': String(64 * MIB),
  'log.cleanup.policy': 'compact',
  'log.cleaner.backoff.ms': '3600000',
  'log.segment.delete.delay.ms': '0',
})
const startCleaner = threadsOf(fileURLToPath(new URL('../dist/cleaner-thread.js', import.meta.url)))
const folder = temporaryFolder('log-life')

async function open(): Promise<{ logs: LogManager; log: Log }> {
  const directories = [join(folder, 'data')]
  const logs = await LogManager.open({ env, config, directories, nodeId: 1, startCleaner })
  const log = await logs.create('bench', 0, 'AAAAAAAAQACAAAAAAAAAAQ', {
    config: () => config.topicConfig(new Map()),
    flushPolicy: () => 'os',
    onProgress: () => undefined,
  })
  return { logs, log }
}

async function fill(log: Log): Promise<void> {
  let written = 0
  for (let record = 0; written < SIZE_BYTES; record += RECORDS_PER_BATCH) {
    const batch = buildBatch({
      records: Array.from({ length: RECORDS_PER_BATCH }, (_, index) => ({
        key: Buffer.from(`key-${((record + index) * 7_919) % KEYS}`),
        value: Buffer.alloc(RECORD_BYTES, record + index),
      })),
      timestampMs: env.clock.now(),
    })
    log.append(batch, 'client', 0)
    written += batch.length
    if (record % 6_400 === 0) await log.flush()
  }
  await log.flush()
}

/**
 * Prints the rate by elapsed time and by processor time, which is comparable on a busy machine, and
 * the delay of the event loop.
 */
async function measure(name: string, bytes: number, work: () => Promise<unknown>): Promise<void> {
  const delay = monitorEventLoopDelay({ resolution: 1 })
  const cpu = process.cpuUsage()
  const startMs = performance.now()
  delay.enable()
  await work()
  delay.disable()
  const { user, system } = process.cpuUsage(cpu)
  const perSecond = (seconds: number) => `${Math.round(bytes / MIB / seconds)} MiB/s`
  const rate = perSecond((performance.now() - startMs) / 1_000)
  const [p99, most] = [delay.percentile(99), delay.max].map((ns) => (ns / 1e6).toFixed(1))
  process.stdout.write(
    `${name}: ${rate}, ${perSecond((user + system) / 1e6)} of processor time; ` +
      `event loop late by ${p99} ms at p99, ${most} ms at most\n`,
  )
}

// The broker's timers do not keep the process alive.
const alive = setInterval(() => undefined, 60_000)
try {
  const first = await open()
  await fill(first.log)
  await measure('compaction', first.log.sizeBytes, () => first.logs.cleanOne())
  await first.logs.close()
  rmSync(join(folder, 'data'), { recursive: true })

  const second = await open()
  await fill(second.log)
  const scanned = second.log.sizeBytes
  await second.logs.close()
  // The state after a crash before the first checkpoint.
  for (const name of ['.kafka_cleanshutdown', 'recovery-point-offset-checkpoint']) {
    rmSync(join(folder, 'data', name))
  }
  await measure('recovery scan', scanned, async () => (await open()).logs.close())
} finally {
  clearInterval(alive)
  rmSync(folder, { recursive: true })
}
