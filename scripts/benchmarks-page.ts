// Makes the chart of docs/benchmarks.md, the parts of that page between marks, and the table for
// sizing a cluster, from the recorded comparison with Kafka.
import { readFileSync, writeFileSync } from 'node:fs'
import {
  AGED_RESULTS_FILE,
  type AgedResults,
  type KafkaResults,
  type LoadResult,
  type Medians,
  RESULTS_FILE,
} from '../bench/kafka-results.ts'
import {
  benchmarksChart,
  CHART_TITLE,
  comparisons,
  isSaturated,
  rateText,
} from './benchmarks-chart.ts'

const PAGE = 'benchmarks.md'
const SIZING = 'operating/deploying.md'
const CHART = 'benchmarks.svg'
const CONTENDERS: Readonly<Record<string, string>> = {
  sync: 'Ottla, `sync`',
  os: 'Ottla, `os`',
  kafka: 'Kafka',
  flushed: 'Kafka, `flush.messages=1`',
}

const inDocs = (name: string) => new URL(`../docs/${name}`, import.meta.url)

function table(head: readonly string[], lines: readonly string[][]): string {
  const rule = head.map((_, column) => (column === 0 ? '---' : '---:'))
  return [head, rule, ...lines].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}

function loadTable(loads: readonly LoadResult[], figure: keyof Medians, unit: string): string {
  const lines = loads.map((load) => [
    load.title,
    load.sync?.[figure]?.toLocaleString('en') ?? '',
    ...comparisons.map((name) =>
      figure === 'rate' ? rateText(load, name) : (load.ratios[name]?.[figure]?.toFixed(2) ?? ''),
    ),
  ])
  const filled = lines.filter(([, ...cells]) => cells.some((cell) => cell !== ''))
  return table(['load', `\`sync\`: ${unit}`, ...comparisons], filled)
}

function pacedTable(paced: KafkaResults['paced']): string {
  const names = Object.keys(CONTENDERS).filter((name) =>
    paced.some(({ latencies }) => latencies.some(({ contender }) => contender === name)),
  )
  const lines = paced.map(({ title, latencies }) => [
    title,
    ...names.map((name) => {
      const found = latencies.find(({ contender }) => contender === name)
      if (found === undefined) return ''
      return isSaturated(found) ? 'saturated' : `${found.p50Ms} / ${found.p99Ms}`
    }),
  ])
  return table(['p50 / p99 ms', ...names.map((name) => CONTENDERS[name]!)], lines)
}

function footprintTable(footprints: KafkaResults['footprints']): string {
  const lines = footprints.map(({ contender, startMs, idleMegabytes, loadedMegabytes }) => [
    CONTENDERS[contender] ?? contender,
    ...[startMs, idleMegabytes, loadedMegabytes].map((value) => value?.toLocaleString('en') ?? ''),
  ])
  return table(['a node', 'start, ms', 'idle, MB', 'most after a load, MB'], lines)
}

function agedTable({ commit, rounds, lines }: AgedResults): string {
  const origin = `seconds at ${commit}, ${rounds} ${rounds === 1 ? 'round' : 'rounds'}`
  const cells = lines.map(({ title, sync, kafka }) => [title, `${sync}`, `${kafka}`])
  return table([origin, 'Ottla', 'Kafka'], cells)
}

/** docs/operating/deploying.md explains each row. */
function sizingTable(loads: readonly LoadResult[]): string {
  const [RATES, REPLICAS] = [[10, 100, 1_000], 3]
  const text = (value: number) => value.toLocaleString('en', { maximumSignificantDigits: 2 })
  const row = (title: string, cell: (megabytes: number) => string) => [title, ...RATES.map(cell)]
  const cpuRows = (batches: string, title: string, copies: number) => {
    const seconds = loads.find((load) => load.title === title)?.sync?.cpuSecondsPerGB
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
    `Each is the median of ${count} ${most === 1 ? 'round' : 'rounds'}.`,
  ].join('\n')
}

/** Replaces what stands between `<!--generated:NAME-->` and `<!--end-->`. */
function withPart(page: string, [name, text]: [string, string]): string {
  const mark = `<!--generated:${name}-->`
  const start = page.indexOf(mark)
  const end = page.indexOf('<!--end-->', start)
  if (start === -1 || end === -1) throw new Error(`a page lacks the marks of "${name}"`)
  return `${page.slice(0, start)}${mark}\n\n${text}\n\n${page.slice(end)}`
}

/** Returns the text of the pages and of the chart, by their names in docs/. */
export function benchmarkFiles(
  results: KafkaResults = JSON.parse(readFileSync(RESULTS_FILE, 'utf8')),
  aged: AgedResults = JSON.parse(readFileSync(AGED_RESULTS_FILE, 'utf8')),
): Record<string, string> {
  const { loads, paced } = results
  const parts = {
    chart: `![${CHART_TITLE}, as bars. The tables have the same numbers.](${CHART})`,
    origin: origin(results),
    rate: loadTable(loads, 'rate', 'records/s'),
    p99: loadTable(loads, 'p99Ms', 'p99 ms'),
    paced: pacedTable(paced),
    footprint: footprintTable(results.footprints),
    aged: agedTable(aged),
    processor: loadTable(loads, 'cpuSecondsPerGB', 's/GB'),
  }
  const page = Object.entries(parts).reduce(withPart, readFileSync(inDocs(PAGE), 'utf8'))
  const sizing = withPart(readFileSync(inDocs(SIZING), 'utf8'), ['sizing', sizingTable(loads)])
  return { [PAGE]: page, [SIZING]: sizing, [CHART]: benchmarksChart(results) }
}

export function writeBenchmarks(): void {
  for (const [name, text] of Object.entries(benchmarkFiles())) writeFileSync(inDocs(name), text)
}
