import { execFile, execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { generate, startOttla } from './processes.ts'

/** Source of librdkafka's performance program in Debian's package librdkafka-dev. */
const source = '/usr/share/doc/librdkafka-dev/examples/rdkafka_performance.c'

/** Replaces the internal headers of librdkafka that the program includes. */
const insideLibrdkafka = `
#pragma once
#define _GNU_SOURCE
#include <assert.h>
#include <inttypes.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>
typedef int64_t rd_ts_t;
#define RD_MAX(a, b) ((a) > (b) ? (a) : (b))
#define RD_MIN(a, b) ((a) < (b) ? (a) : (b))
#define rd_snprintf snprintf
static rd_ts_t rd_clock(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return (rd_ts_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}
`

/**
 * Compiles the program on first use. Returns undefined if its source or a C compiler is missing.
 */
function performanceProgram(): string | undefined {
  const folder = join(process.env['OTTLA_BENCH_DIR'] ?? tmpdir(), 'ottla-rdkafka')
  const program = join(folder, 'rdkafka_performance')
  if (existsSync(program)) return program
  if (!existsSync(source)) return undefined
  const headers = join(folder, 'src')
  mkdirSync(headers, { recursive: true })
  writeFileSync(join(headers, 'rdkafka.h'), '#include <librdkafka/rdkafka.h>\n')
  writeFileSync(join(headers, 'rd.h'), insideLibrdkafka)
  writeFileSync(join(headers, 'rdtime.h'), '')
  try {
    const files = ['-I', headers, '-o', program, source]
    const libraries = ['-lrdkafka', '-lpthread', '-lz', '-lm']
    execFileSync('gcc', ['-std=gnu23', '-O2', '-w', ...files, ...libraries], { stdio: 'pipe' })
  } catch (error) {
    process.stderr.write(`no C client: ${error instanceof Error ? error.message : error}\n`)
    return undefined
  }
  return program
}

interface CProduce {
  readonly topic: string
  readonly recordBytes: number
  readonly count: number
  readonly acks: number
  readonly settings: Readonly<Record<string, string>>
}

const optionsOf = (settings: Readonly<Record<string, string>>) =>
  Object.entries(settings).flatMap(([key, value]) => ['-X', `${key}=${value}`])

/**
 * Returns the messages per second that the program reports. With an empty `address` it uses
 * librdkafka's mock cluster.
 */
async function produceInC(address: string, load: CProduce): Promise<number> {
  const { topic, recordBytes, count, acks } = load
  const printed = await runProgram([
    ...['-P', '-t', topic, '-s', `${recordBytes}`, '-c', `${count}`, '-a', `${acks}`, '-q'],
    ...(address === '' ? ['-X', 'test.mock.num.brokers=1'] : ['-b', address]),
    ...optionsOf(load.settings),
  ])
  return lastNumber(/([\d]+) msgs\/s/g, printed)
}

function runProgram(options: readonly string[]): Promise<string> {
  const program = performanceProgram()
  if (program === undefined) throw new Error('librdkafka-dev and gcc are needed')
  return new Promise((resolve, reject) => {
    execFile(program, options, { maxBuffer: 1e8 }, (error, stdout, stderr) => {
      if (error) reject(new Error(`${error.message}: ${stderr.slice(-500)}`))
      else resolve(stdout + stderr)
    })
  })
}

function lastNumber(pattern: RegExp, printed: string): number {
  const match = [...printed.matchAll(pattern)].at(-1)
  if (!match) throw new Error(`no figure in: ${printed.slice(-500)}`)
  return Number(match[1])
}

interface Round {
  readonly value: number
  readonly baseline: number
  readonly ratio: number
}

interface Row {
  readonly name: string
  readonly params: string
  readonly target: number
  readonly alarm: number
  /** Resolves to undefined if the program is not available. */
  run(
    rounds: number,
    print: (fields: Record<string, string | number>) => void,
  ): Promise<Round[] | undefined>
}

function row(
  facts: Pick<Row, 'name' | 'params' | 'target' | 'alarm'>,
  load: Omit<CProduce, 'topic' | 'acks'>,
): Row {
  const { name, params } = facts
  const run: Row['run'] = async (rounds, print) => {
    if (performanceProgram() === undefined) return undefined
    const results: Round[] = []
    for (let round = 0; round < rounds; round++) {
      const baseline = await produceInC('', { ...load, topic: 'mock', acks: 1 })
      const server = await startOttla({ settings: { 'ottla.flush.policy': 'os' } })
      try {
        const { host, port, pid } = server
        const topic = { host, port, pid, topic: 'bench', partitions: 1 }
        await generate({ ...topic, kind: 'create-topic' })
        const value = await produceInC(`${host}:${port}`, { ...load, topic: 'bench', acks: 1 })
        const result = { value, baseline, ratio: value / baseline }
        results.push(result)
        print({ name, params, round, ...result })
      } finally {
        await server.stop()
      }
    }
    return results
  }
  return { ...facts, run }
}

export const librdkafkaRows: readonly Row[] = [
  row(
    { name: 'rdkafka-100b', params: '100 B, 1 partition, linger 5 ms', target: 0.8, alarm: 0.6 },
    { recordBytes: 100, count: 2_000_000, settings: { 'linger.ms': '5' } },
  ),
  row(
    { name: 'rdkafka-1k', params: '1 KiB, 1 partition, linger 5 ms', target: 0.42, alarm: 0.3 },
    { recordBytes: 1024, count: 400_000, settings: { 'linger.ms': '5' } },
  ),
  row(
    { name: 'rdkafka-1rec', params: '1 record per batch, linger 0', target: 1, alarm: 0.75 },
    { recordBytes: 100, count: 100_000, settings: { 'linger.ms': '0', 'batch.num.messages': '1' } },
  ),
]
