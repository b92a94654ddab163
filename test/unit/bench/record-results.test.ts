import { expect, it } from 'vitest'
import type { Figures, Turn } from '../../../bench/kafka-table.ts'
import { agedResultsOf, resultsOf } from '../../../bench/record-results.ts'
import { benchmarkFiles } from '../../../scripts/benchmarks-page.ts'

const VALID: Figures = {
  ...{ records: 1, bytes: 1, seconds: 1, cpuSeconds: 1, p50Ms: 1, p99Ms: 2, p999Ms: 3 },
  ...{ rate: 1_000, cpuSecondsPerGB: 4, brokerCores: 1, clientCores: 0.5 },
  ...{ jitShare: 0, rolled: 1, deleted: 1 },
}

function turn(round: number, contender: string, figures: Partial<Figures>, row = '16k-12'): Turn {
  const run = { run: 'first', commit: 'abc1234', isTrial: false }
  return { ...run, round, row, contender, figures: { ...VALID, ...figures } }
}

const TURNS = [
  ...[3_000, 1_500, 2_000].flatMap((rate, round) => [
    turn(round, 'sync', { rate, p99Ms: 3 }),
    turn(round, 'kafka', {}),
  ]),
  turn(3, 'flushed', { jitShare: 0.5 }),
  turn(0, 'os --cpu-prof', {}),
  { ...turn(0, 'os', {}), isTrial: true, commit: 'another' },
  turn(0, 'kafka', { p99Ms: 8.126 }, 'paced'),
]

it('records the medians of valid rounds, without trials and variants', () => {
  const ratios = { rate: 2, p99Ms: 1.5, cpuSecondsPerGB: 1, rounds: 3, isClientBound: false }
  expect(resultsOf(TURNS, '4.4.0')).toEqual({
    commit: 'abc1234',
    kafkaVersion: '4.4.0',
    footprints: [],
    loads: [
      {
        title: '16 KB, 12 partitions',
        sync: { rate: 2_000, p99Ms: 3, cpuSecondsPerGB: 4, rounds: 3 },
        ratios: { 'both defaults': ratios },
      },
    ],
    paced: [
      {
        title: 'three nodes, 5,000 a second',
        latencies: [{ contender: 'kafka', p50Ms: 1, p99Ms: 8.13, cores: 1, rounds: 1 }],
      },
    ],
  })
})

it('records nothing if Kafka was never warm', () => {
  const turns = [turn(0, 'sync', {}), turn(0, 'kafka', { jitShare: 0.5 })]
  expect(() => resultsOf(turns, '4.4.0')).toThrow('no full round')
})

it('the page and the chart show what was recorded, and leave the rest empty', () => {
  const { 'benchmarks.md': page, 'benchmarks.svg': chart } = benchmarkFiles(resultsOf(TURNS, '9.9'))
  expect(page).toContain('abc1234 with Kafka 9.9.\nEach is the median of 1 to 3 rounds.')
  expect(page).toContain('| 16 KB, 12 partitions | 2,000 | 2.00 |  |  |')
  expect(page).toContain('| 16 KB, 12 partitions | 3 | 1.50 |  |  |')
  expect(page).toContain('| three nodes, 5,000 a second | 1 / 8.13 |')
  expect(chart?.match(/>\d\.\d\d</g)).toEqual(['>2.00<', '>1.50<'])
})

it('compares no latency with that of a broker which cannot keep up', () => {
  const slow = { p50Ms: 3_800, p99Ms: 5_460 }
  const turns = [...TURNS, turn(0, 'sync', {}, 'paced'), turn(0, 'flushed', slow, 'paced')]
  const { 'benchmarks.md': page, 'benchmarks.svg': chart } = benchmarkFiles(resultsOf(turns, '9.9'))
  expect(page).toContain('| 1 / 2 | 1 / 8.13 | saturated |')
  expect(chart?.match(/>\d\.\d\d</g)).toEqual(['>2.00<', '>1.50<', '>0.25<'])
})

it('shows the latency of live traffic, and the rate of the load beside it', () => {
  const live = (contender: string, p99Ms: number, rate: number, diskBytes = 1): Turn => {
    const { rolled, deleted, ...figures } = VALID
    const beside = { rate, diskBytes, p99Ms: 1, bytes: 1, cpuSeconds: 1 }
    return { ...turn(0, contender, {}, 'live-cold'), figures: { ...figures, p99Ms, beside } }
  }
  const turns = [live('sync', 30, 400), live('kafka', 10, 500), live('os', 20, 900, 0)]
  const { 'benchmarks.md': page, 'benchmarks.svg': chart } = benchmarkFiles(resultsOf(turns, '9.9'))
  expect(page).toContain('| replay from the device | 400 | 0.80 |  |  |')
  expect(page).toContain('from the device | 1 / 30 | 1 / 10 |')
  expect(chart).toMatch(/#d4760a.*\n.*>3.00</)
})

it('shows the median start, and the most memory after a load', () => {
  const turnsOf = (contender: string, factor: number) =>
    [1, 2, 9].flatMap((size) => [
      turn(size, contender, { megabytes: 20 * size * factor }),
      {
        ...turn(size, contender, {}, 'start'),
        figures: undefined,
        start: { startMs: 100 * size * factor, idleMegabytes: 70 },
      },
    ])
  const files = benchmarkFiles(resultsOf([...turnsOf('sync', 1), ...turnsOf('kafka', 5)], '9.9'))
  expect(files['benchmarks.md']).toContain('| 200 | 70 | 180 |\n| Kafka | 1,000 | 70 | 900 |')
  expect(files['benchmarks.svg']).toMatch(/#0969da.*\n.*>0.20</)
})

it('shows the median pauses of an aged cluster, and records none that Kafka lacks', () => {
  const pauses = (contender: string, all: number[]) =>
    all.map((restart, round) => ({ ...turn(round, contender, {}), durations: { restart } }))
  const own = pauses('sync', [1, 2, 9, 2])
  const aged = agedResultsOf([...own, ...pauses('kafka', [30, 10, 20])])
  const page = benchmarkFiles(undefined, aged)['benchmarks.md']
  expect(page).toMatch(/abc1234, 3 rounds \| Ottla \| Kafka \|\n.*\n\| restart \| 2 \| 20 \|/)
  expect(() => agedResultsOf(own)).toThrow('kafka has no full turn for "restart"')
})
