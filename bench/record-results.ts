import {
  type AgedResults,
  COMPARISONS,
  type KafkaResults,
  type Latency,
  type LoadResult,
  type Medians,
} from './kafka-results.ts'
import {
  agedTitlesOf,
  commitsOf,
  compare,
  durationsOf,
  figuresOf,
  footprintsOf,
  type Line,
  linesOf,
  medians,
  pacedRowsOf,
  type Turn,
} from './kafka-table.ts'
import { median } from './measuring.ts'

const CONTENDERS = ['sync', 'os', 'kafka', 'flushed']

const rounded = (value: number) => Number(value.toPrecision(3))

function named(values: readonly number[], rounds: number): Medians {
  const [rate, p99Ms, cpuSecondsPerGB] = values.map(rounded)
  return { rate: rate!, p99Ms: p99Ms!, cpuSecondsPerGB, rounds }
}

function loadResultOf({ title, turns, columns }: Line): LoadResult {
  const own = figuresOf(turns, 'sync')
  const ratios = Object.entries(COMPARISONS).flatMap(([name, pair]) => {
    const { ratios, rounds, isClientBound } = compare(turns, pair, columns)
    return rounds === 0 ? [] : [[name, { ...named(ratios, rounds), isClientBound }]]
  })
  const sync = own.length === 0 ? undefined : named(medians(own.map(columns)), own.length)
  return { title, sync, ratios: Object.fromEntries(ratios) }
}

function latenciesOf(turns: readonly Turn[]): Latency[] {
  return CONTENDERS.flatMap((contender) => {
    const lines = figuresOf(turns, contender).map((one) => [one.p50Ms, one.p99Ms, one.brokerCores])
    if (lines.length === 0) return []
    const [p50Ms, p99Ms, cores] = medians(lines).map(rounded)
    return [{ contender, p50Ms: p50Ms!, p99Ms: p99Ms!, cores: cores!, rounds: lines.length }]
  })
}

/** Returns the medians of the turns. Trials and contenders with further settings do not count. */
export function resultsOf(all: readonly Turn[], kafkaVersion: string): KafkaResults {
  const turns = all.filter(({ isTrial, contender }) => !isTrial && CONTENDERS.includes(contender))
  const loads = linesOf(turns)
    .map(loadResultOf)
    .filter(({ ratios }) => Object.keys(ratios).length > 0)
  if (loads.length === 0) throw new Error('no full round at full speed compares Ottla with Kafka')
  const paced = pacedRowsOf(turns)
    .map(({ title, turns }) => ({ title, latencies: latenciesOf(turns) }))
    .filter(({ latencies }) => latencies.length > 0)
  return { commit: commitsOf(turns), kafkaVersion, footprints: footprintsOf(turns), loads, paced }
}

/** Returns the medians of the full turns on an aged cluster. Each row needs both defaults. */
export function agedResultsOf(all: readonly Turn[]): AgedResults {
  const turns = all.filter(({ isTrial, contender }) => !isTrial && CONTENDERS.includes(contender))
  let rounds = Number.POSITIVE_INFINITY
  const seconds = (title: string, contender: string) => {
    const own = durationsOf(turns, title, contender)
    if (own.length === 0) throw new Error(`${contender} has no full turn for "${title}"`)
    rounds = Math.min(rounds, own.length)
    return rounded(median(own))
  }
  const lines = agedTitlesOf(all).map((title) => ({
    title,
    sync: seconds(title, 'sync'),
    kafka: seconds(title, 'kafka'),
  }))
  return { commit: commitsOf(turns), rounds, lines }
}
