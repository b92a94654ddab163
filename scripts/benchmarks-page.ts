// Makes the chart of docs/benchmarks.md, the parts of that page between marks, the table for sizing
// a cluster and the README's headline, from the recorded comparison with Kafka.
import { readFileSync, writeFileSync } from 'node:fs'
import {
  type Comparison,
  type KafkaResults,
  type LoadResult,
  RESULTS_FILE,
} from '../bench/kafka-results.ts'
import { type Spread, spreadText, withCommas, withDecimals } from '../bench/spread.ts'
import {
  benchmarksChart,
  boundMark,
  CHART_TITLE,
  comparisonsIn,
  isSaturated,
} from './benchmarks-chart.ts'
import { table, withPart } from './generated-parts.ts'

const PAGE = 'benchmarks.md'
const SIZING = 'operating/deploying.md'
const README = '../README.md'
const CHART = 'benchmarks.svg'
const CONTENDERS: Readonly<Record<string, string>> = {
  sync: 'Ottla, `sync`',
  os: 'Ottla, `os`',
  small: 'Ottla in 256 MiB',
  kafka: 'Kafka',
  flushed: 'Kafka, `flush.messages=1`',
}

const inDocs = (name: string) => new URL(`../docs/${name}`, import.meta.url)

const cell = (spread: Spread | undefined, format = withCommas) =>
  spread === undefined ? '' : spreadText(spread, format)

function rateTable(loads: readonly LoadResult[]): string {
  const comparisons = comparisonsIn(loads)
  const lines = loads.map((load) => [
    load.title,
    cell(load.sync?.rate, (rate) => withCommas(rate / 1_000)),
    cell(load.ofLimit, withDecimals),
    ...comparisons.map(
      (name) => cell(load.ratios[name]?.rate, withDecimals) + boundMark(load, name),
    ),
  ])
  return table(['load', '`sync`: 1,000 records/s', "of the disk's limit", ...comparisons], lines)
}

function costTable(
  loads: readonly LoadResult[],
  figure: 'p99Ms' | 'cpuSecondsPerGB',
  unit: string,
): string {
  const comparisons = comparisonsIn(loads)
  const lines = loads.map((load) => [
    load.title,
    cell(load.sync?.[figure]),
    ...comparisons.map((name) => cell(load.ratios[name]?.[figure], withDecimals)),
  ])
  const filled = lines.filter(([, ...cells]) => cells.some((cell) => cell !== ''))
  return table(['load', `\`sync\`: ${unit}`, ...comparisons], filled)
}

function pacedTable(paced: KafkaResults['paced']): string {
  const names = Object.keys(CONTENDERS).filter((name) =>
    paced.some(({ latencies }) => latencies.some(({ contender }) => contender === name)),
  )
  const lines = paced.flatMap(({ title, latencies }) => {
    const all = names.map((name) => latencies.find(({ contender }) => contender === name))
    const cells = all.map((found) => {
      if (found === undefined) return ''
      return isSaturated(found) ? 'saturated' : `${cell(found.p50Ms)} / ${cell(found.p99Ms)}`
    })
    const controls = all.map((found) => cell(found?.controlP99Ms))
    const ofDevice = controls.some(Boolean) ? [['p99 of the device meanwhile', ...controls]] : []
    return [[title, ...cells], ...ofDevice]
  })
  return table(['p50 / p99 ms', ...names.map((name) => CONTENDERS[name]!)], lines)
}

function footprintTable(footprints: KafkaResults['footprints']): string {
  const lines = footprints.map(({ contender, startMs, idleMegabytes, loadedMegabytes }) => [
    CONTENDERS[contender] ?? contender,
    ...[startMs, idleMegabytes, loadedMegabytes].map((spread) => cell(spread)),
  ])
  return table(['a node', 'start, ms', 'idle, MB', 'most after a load, MB'], lines)
}

function headline(loads: readonly LoadResult[]): string {
  const { ratios } = loads.find(({ title }) => title === '16 KB, 12 partitions') ?? {}
  const times = (name: Comparison) => ratios?.[name]?.rate.median.toFixed(2)
  const [flushed, defaults] = [times('both wait for the disk'), times('both defaults')]
  if (flushed === undefined || defaults === undefined) {
    throw new Error('the README needs the row 16k-12 with the contenders sync, kafka and flushed')
  }
  return [
    `With batches of 16 KB, Ottla has **${flushed} times Kafka's throughput** if both wait for fsync.`,
    `It has **${defaults} times** that of Kafka's default, which skips fsync.`,
  ].join('\n')
}

/** docs/operating/deploying.md explains each row. The slowest round counts. */
function sizingTable(loads: readonly LoadResult[]): string {
  const [RATES, REPLICAS] = [[10, 100, 1_000], 3]
  const text = (value: number) => value.toLocaleString('en', { maximumSignificantDigits: 2 })
  const row = (title: string, cell: (megabytes: number) => string) => [title, ...RATES.map(cell)]
  const cpuRows = (batches: string, title: string, copies: number) => {
    const seconds = loads.find((load) => load.title === title)?.sync?.cpuSecondsPerGB?.max
    if (seconds === undefined) return []
    const coresFor = (rate: number) => (rate * seconds * copies) / 1_000
    return [
      row(`busy CPU cores, with ${batches}`, (rate) => text(coresFor(rate))),
      row(
        `**nodes**, with ${batches}`,
        (rate) => `${Math.max(REPLICAS, Math.ceil(2 * coresFor(rate)))}`,
      ),
    ]
  }
  return table(
    row('producers write', (rate) => `${text(rate)} MB/s`),
    [
      ...cpuRows('batches of 16 KB', 'three nodes', 1),
      ...cpuRows('large batches', 'large batches', REPLICAS),
      row(
        'disk writes, MB/s',
        (rate) => `${text(rate * REPLICAS)} to ${text(2 * rate * REPLICAS)}`,
      ),
      row('network in each direction, with one consumer group, MB/s', (rate) =>
        text(rate * REPLICAS),
      ),
      row('disk space for a day, TB', (rate) => text((rate * REPLICAS * 86_400) / 1e6)),
    ],
  )
}

function origin({ commit, kafkaVersion, loads, paced }: KafkaResults): string {
  const rounds = [
    ...loads.flatMap(({ ratios }) => Object.values(ratios)),
    ...paced.flatMap(({ latencies }) => latencies),
  ].map((each) => each.rounds)
  const [least, most] = [Math.min(...rounds), Math.max(...rounds)]
  const count = least === most ? `${least}` : `${least} to ${most}`
  return [
    `These figures compare Ottla at commit ${commit} with Kafka ${kafkaVersion}.`,
    `Each is the median of ${count} rounds, with the lowest and the highest in brackets.`,
  ].join('\n')
}

/** Returns the text of the pages and of the chart, by their names in docs/. */
export function benchmarkFiles(
  results: KafkaResults = JSON.parse(readFileSync(RESULTS_FILE, 'utf8')),
): Record<string, string> {
  const { loads, paced } = results
  const parts = {
    chart: `![${CHART_TITLE}, as bars. The tables have the same numbers.](${CHART})`,
    origin: origin(results),
    rate: rateTable(loads),
    p99: costTable(loads, 'p99Ms', 'p99 ms'),
    paced: pacedTable(paced),
    footprint: footprintTable(results.footprints),
    processor: costTable(loads, 'cpuSecondsPerGB', 's/GB'),
  }
  const page = Object.entries(parts).reduce(withPart, readFileSync(inDocs(PAGE), 'utf8'))
  const sizing = withPart(readFileSync(inDocs(SIZING), 'utf8'), ['sizing', sizingTable(loads)])
  const readme = withPart(readFileSync(inDocs(README), 'utf8'), ['headline', headline(loads)])
  return { [PAGE]: page, [SIZING]: sizing, [README]: readme, [CHART]: benchmarksChart(results) }
}

export function writeBenchmarks(): void {
  for (const [name, text] of Object.entries(benchmarkFiles())) writeFileSync(inDocs(name), text)
}
