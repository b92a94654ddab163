import { expect, it } from 'vitest'
import type { Figures, Turn } from '../../../bench/kafka-table.ts'
import { resultsOf } from '../../../bench/record-results.ts'
import { benchmarkFiles } from '../../../scripts/benchmarks-page.ts'

const VALID: Figures = {
  ...{ records: 1, bytes: 1, seconds: 1, cpuSeconds: 1, p50Ms: 1, p99Ms: 2, p999Ms: 3 },
  ...{ rate: 1_000, cpuSecondsPerGB: 4, brokerCores: 1, clientCores: 0.5 },
  ...{ jitShare: 0, rolled: 1, deleted: 1, megabytes: 1 },
}

function turn(round: number, contender: string, figures: Partial<Figures>, row = '16k-12'): Turn {
  const run = { run: 'first', commit: 'abc1234', isTrial: false }
  return { ...run, round, row, contender, figures: { ...VALID, ...figures } }
}

const thrice = (contender: string, figures: Partial<Figures>, row?: string) =>
  [0, 1, 2].map((round) => turn(round, contender, figures, row))

const TURNS = [
  ...[3_000, 1_500, 2_000].map((rate, round) =>
    turn(round, 'sync', { rate, p99Ms: 3, limit: 10_000 }),
  ),
  ...thrice('kafka', {}),
  ...thrice('flushed', { rate: 500 }),
  turn(3, 'flushed', { jitShare: 0.5 }),
  turn(0, 'os --cpu-prof', {}),
  { ...turn(0, 'os', {}), isTrial: true, commit: 'another' },
]

const filesWith = (...turns: Turn[]) => benchmarkFiles(resultsOf([...TURNS, ...turns], '9.9'))

it('shows the median and the range of valid rounds, without trials and variants', () => {
  const { 'benchmarks.md': page, 'benchmarks.svg': chart, '../README.md': readme } = filesWith()
  expect(page).toContain('abc1234 with Kafka 9.9.\nEach is the median of 3 rounds,')
  expect(page).toContain(
    '| 16 KB, 12 partitions | 2 (1.5–3) | 0.20 (0.15–0.30) | 2.00 (1.50–3.00) | 4.00 (3.00–6.00) |\n',
  )
  expect(page).toContain('| 16 KB, 12 partitions | 3 (3–3) | 1.50 (1.50–1.50) |')
  expect(chart?.match(/>\d\.\d\d</g)).toEqual(['>2.00<', '>4.00<', '>1.50<', '>1.50<'])
  expect(readme).toMatch(/4\.00 times Kafka's .* both wait for fsync\.\n.*2\.00 times.* default/)
})

const start = (round: number, contender: string, startMs: number): Turn => ({
  ...turn(round, contender, {}, 'start'),
  figures: undefined,
  start: { startMs, idleMegabytes: 70 },
})

it.each([
  ['"16 KB, 12 partitions" with neither waits has 2', thrice('os', {}).slice(1)],
  ['"16 KB, 12 partitions" with both defaults has 2', [turn(2, 'kafka', { jitShare: 0.5 })]],
  ['"large batches" on sync has 1', [turn(0, 'sync', {}, 'none')]],
  ['"three nodes, 5,000 a second" on kafka has 1', [turn(0, 'kafka', {}, 'paced')]],
  ['the start of sync has 1', [start(0, 'sync', 1)]],
  [
    'the limit of "large batches" has 1',
    [...thrice('sync', {}, 'none'), turn(3, 'sync', { limit: 1 }, 'none')],
  ],
])('records nothing if %s of 3 valid rounds', (message, turns) => {
  expect(() => filesWith(...turns)).toThrow(`${message} of 3 valid rounds`)
})

it('has a column for 256 MiB, also in the rows with TLS', () => {
  const turns = ['sync', 'kafka', 'small'].flatMap((contender, at) =>
    thrice(contender, { rate: [800, 1_000, 600][at] }, '16k-tls'),
  )
  const page = filesWith(...turns)['benchmarks.md']
  expect(page).toContain('| neither waits | Ottla in 256 MiB |')
  expect(page).toMatch(/\| 16 KB, TLS \|.* 0\.80 \(.*\| 0\.60 \(0\.60–0\.60\) \|\n/)
})

it('sizes a cluster by the slowest round', () => {
  const own = [10, 50, 20].map((cpuSecondsPerGB, round) =>
    turn(round, 'sync', { cpuSecondsPerGB }, 'three-nodes'),
  )
  const page = filesWith(...own, ...thrice('kafka', {}, 'three-nodes'))['operating/deploying.md']
  expect(page).toContain('| **nodes**, with batches of 16 KB | 3 | 10 | 100 |')
})

it('compares no latency with that of a broker which cannot keep up', () => {
  const { 'benchmarks.md': page, 'benchmarks.svg': chart } = filesWith(
    ...thrice('sync', {}, 'paced'),
    ...thrice('kafka', { p99Ms: 8 }, 'paced'),
    ...thrice('flushed', { p50Ms: 3_800, p99Ms: 5_460 }, 'paced'),
  )
  expect(page).toContain('| 1 (1–1) / 2 (2–2) | 1 (1–1) / 8 (8–8) | saturated |')
  expect(chart?.match(/>0\.\d\d</g)).toEqual(['>0.25<'])
})

it('shows the latency of live traffic, and the rate of the load beside it', () => {
  const live = (contender: string, p99Ms: number, rate: number, diskBytes = 1) => {
    const beside = { rate, diskBytes, p99Ms: 1, bytes: 1, cpuSeconds: 1 }
    return thrice(contender, { p99Ms, beside, limit: 1, controlP99Ms: p99Ms - 5 }, 'live-cold')
  }
  const turns = [...live('sync', 30, 4_000), ...live('kafka', 10, 5_000)]
  const { 'benchmarks.md': page, 'benchmarks.svg': chart } = filesWith(...turns)
  expect(page).toContain('| replay from the device | 4 (4–4) |  | 0.80 (0.80–0.80) |  |\n')
  expect(page).toContain('from the device | 1 (1–1) / 30 (30–30) | 1 (1–1) / 10 (10–10) |')
  expect(page).toContain('| p99 of the device meanwhile | 25 (25–25) | 5 (5–5) |')
  expect(chart).toMatch(/#d4760a.*\n.*>3.00</)
  expect(() => filesWith(...turns, ...live('os', 20, 900, 0))).toThrow('has 0 of 3 valid rounds')
})

it('shows the start, and the most memory of each round', () => {
  const turnsOf = (contender: string, factor: number) =>
    [1, 2, 9].flatMap((size, round) => [
      turn(round, contender, { megabytes: 20 * size * factor }, 'none'),
      start(round, contender, 100 * size * factor),
    ])
  const files = filesWith(...turnsOf('sync', 1), ...turnsOf('kafka', 5))
  expect(files['benchmarks.md']).toContain('`sync` | 200 (100–900) | 70 (70–70) | 40 (20–180) |')
  expect(files['benchmarks.svg']).toMatch(/#0969da.*\n.*>0.20</)
})
