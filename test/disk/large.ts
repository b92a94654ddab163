import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { pino } from 'pino'
import type { Log, LogOwner } from '../../src/broker/log/log.ts'
import { LogManager } from '../../src/broker/log/log-manager.ts'
import { encodeProducers } from '../../src/broker/log/producers/producer-snapshot.ts'
import { ProducerState } from '../../src/broker/log/producers/producer-state.ts'
import { fileName } from '../../src/broker/log/segments/file-names.ts'
import { BrokerConfig } from '../../src/config/broker-config.ts'
import { NodeClock } from '../../src/env/node/clock.ts'
import { NodeDisk } from '../../src/env/node/disk/disk.ts'
import { NodeRandom } from '../../src/env/node/random.ts'
import { putInt64, stampOffset } from '../../src/records/batch.ts'
import { buildBatch } from '../../src/records/build.ts'

const TOPIC_ID = 'AAAAAAAAQACAAAAAAAAAAQ'
const SEGMENTS = 50_000
const PARTITIONS = 1_000
const MIB = 1024 * 1024
const COLD_LOG_BYTES = Number(process.env['OTTLA_COLD_MIB'] ?? 10_240) * MIB
const READ_BYTES = 50 * MIB
const ROUNDS = 8

const config = new BrokerConfig()
const owner: LogOwner = {
  config: () => config.topicConfig(new Map()),
  flushPolicy: () => 'os',
  onProgress: () => undefined,
}

async function open(folder: string): Promise<LogManager> {
  return LogManager.open({
    env: {
      clock: new NodeClock(),
      random: new NodeRandom(),
      disk: new NodeDisk(),
      logger: pino({ level: 'error' }),
    },
    config,
    directories: [folder],
    nodeId: 1,
  })
}

async function timed<T>(work: () => Promise<T>): Promise<{ result: T; text: string }> {
  const late = monitorEventLoopDelay({ resolution: 1 })
  const cpu = process.cpuUsage()
  const startMs = performance.now()
  late.enable()
  const result = await work()
  late.disable()
  const ms = performance.now() - startMs
  const used = process.cpuUsage(cpu)
  const cpuMs = Math.round((used.user + used.system) / 1_000)
  const lateMs = Math.round(late.max / 1e6)
  const text = `${Math.round(ms)} ms (processor ${cpuMs} ms, event loop late by ${lateMs} ms at most)`
  return { result, text }
}

/** Writes the files of a log with little traffic over a long time, as after a crash. */
function writeSegments(directory: string): void {
  const folder = join(directory, 't-0')
  mkdirSync(folder, { recursive: true })
  const batch = buildBatch({ records: [{ key: null, value: Buffer.from('x') }], timestampMs: 1 })
  const times = Buffer.alloc(12)
  for (let offset = 0; offset < SEGMENTS; offset++) {
    stampOffset(batch, offset, 0)
    putInt64(times, 0, 1)
    writeFileSync(join(folder, fileName(offset, '.log')), batch)
    writeFileSync(join(folder, fileName(offset, '.index')), '')
    writeFileSync(join(folder, fileName(offset, '.timeindex')), times)
  }
  const known = SEGMENTS - 10
  const snapshot = encodeProducers(new ProducerState())
  writeFileSync(join(folder, fileName(known, '.snapshot')), snapshot)
  writeFileSync(join(folder, 'leader-epoch-checkpoint'), '0\n1\n0 0\n')
  writeFileSync(join(directory, 'recovery-point-offset-checkpoint'), `0\n1\nt 0 ${known}\n`)
}

/** Measures opening a log with many segments, and starting with many partitions. */
export async function openLarge(): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-large-'))
  const lines: string[] = []
  try {
    writeSegments(join(folder, 'segments'))
    const first = await timed(() => open(join(folder, 'segments')))
    lines.push(`${SEGMENTS} segments after a crash: open after ${first.text}`)
    const log = await first.result.create('t', 0, TOPIC_ID, owner)
    if (log.logEndOffset !== SEGMENTS) throw new Error(`it ends at ${log.logEndOffset}`)
    const lookup = await timed(() => log.compaction.learnTimes())
    lines.push(`the times of all of them: ${lookup.text}`)
    await first.result.close()
    const again = await timed(() => open(join(folder, 'segments')))
    lines.push(`${SEGMENTS} segments after a clean stop: open after ${again.text}`)
    await again.result.close()

    const many = await open(join(folder, 'partitions'))
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const written = await many.create('t', partition, TOPIC_ID, owner)
      const records = [{ key: null, value: Buffer.alloc(100) }]
      written.append(buildBatch({ records, timestampMs: 1 }), 'client', 0)
    }
    await many.close()
    const start = await timed(() => open(join(folder, 'partitions')))
    lines.push(`${PARTITIONS} partitions after a clean stop: open after ${start.text}`)
    await start.result.close()
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
  return lines
}

/** Compares uncached reads from the middle of a large log with uncached reads near its end. */
export async function readCold(): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-cold-'))
  try {
    const logs = await open(folder)
    const log = await logs.create('t', 0, TOPIC_ID, owner)
    const records = Array.from({ length: 100 }, () => ({
      key: null,
      value: Buffer.alloc(10_000, 1),
    }))
    const batch = buildBatch({ records, timestampMs: 1 })
    for (let written = 0; written < COLD_LOG_BYTES; written += batch.length) {
      log.append(Buffer.from(batch), 'client', 0)
      if (written % (32 * batch.length) === 0) await log.flush()
    }
    await log.flush()
    await logs.close()
    forgetPages(join(folder, 't-0'))
    const again = await open(folder)
    const cold = await again.create('t', 0, TOPIC_ID, owner)
    const rates = { middle: [0], tail: [0] }
    const share = cold.logEndOffset / (3 * ROUNDS)
    for (let round = 0; round < ROUNDS; round++) {
      rates.middle.push(await rateFrom(cold, Math.floor(share * (ROUNDS + round))))
      rates.tail.push(await rateFrom(cold, Math.floor(share * (2 * ROUNDS + round))))
    }
    const [middle, tail] = [median(rates.middle.slice(1)), median(rates.tail.slice(1))]
    await again.close()
    const size = `${Math.round(COLD_LOG_BYTES / MIB)} MiB`
    return [`${size}: middle ${middle} MiB/s, tail ${tail} MiB/s, ${(middle / tail).toFixed(2)}`]
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Removes the files from the page cache, using GNU dd. */
function forgetPages(folder: string): void {
  for (const name of readdirSync(folder)) {
    execFileSync('dd', [`if=${join(folder, name)}`, 'iflag=nocache', 'count=0', 'status=none'])
  }
}

async function rateFrom(log: Log, from: number): Promise<number> {
  const startMs = performance.now()
  let bytes = 0
  for (let offset = from; bytes < READ_BYTES;) {
    const slice = await log.read(offset, MIB, log.logEndOffset, true)
    if (slice.sizeBytes === 0) break
    bytes += slice.sizeBytes
    offset = slice.nextOffset
  }
  return Math.round(bytes / MIB / ((performance.now() - startMs) / 1_000))
}

function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0
}
