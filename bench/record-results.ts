import {
  COMPARISONS,
  type KafkaResults,
  type Latency,
  type LoadFigures,
  type LoadResult,
} from './kafka-results.ts'
import {
  commitsOf,
  compare,
  figuresOf,
  footprintsOf,
  type Line,
  linesOf,
  pacedRowsOf,
  sharesOfLimit,
  type Turn,
} from './kafka-table.ts'
import { MIN_ROUNDS, spreadOf } from './spread.ts'

const CONTENDERS = ['sync', 'os', 'small', 'kafka', 'flushed']

function requireRounds(what: string, rounds: number): number {
  if (rounds >= MIN_ROUNDS) return rounds
  throw new Error(
    `${what} has ${rounds} of ${MIN_ROUNDS} valid rounds; run it again with this file`,
  )
}

const hasRun = (turns: readonly Turn[], name: string) =>
  turns.some(({ contender }) => contender === name)

/** Takes the columns of each round. */
function loadFiguresOf(what: string, lines: readonly number[][]): LoadFigures {
  const rounds = requireRounds(what, lines.length)
  const [rate, p99Ms, cpuSecondsPerGB] = lines[0]!.map((_, column) =>
    spreadOf(lines.map((line) => line[column]!)),
  )
  return { rate: rate!, p99Ms: p99Ms!, cpuSecondsPerGB, rounds }
}

function loadResultOf(line: Line): LoadResult {
  const { title, turns, columns } = line
  const ratios = Object.entries(COMPARISONS)
    .filter(([, pair]) => pair.every((name) => hasRun(turns, name)))
    .map(([name, pair]) => {
      const { ratios, isClientBound } = compare(turns, pair, columns)
      return [name, { ...loadFiguresOf(`"${title}" with ${name}`, ratios), isClientBound }]
    })
  const own = figuresOf(turns, 'sync').map(columns)
  const shares = sharesOfLimit(line, 'sync')
  if (shares.length > 0) requireRounds(`the limit of "${title}"`, shares.length)
  return {
    title,
    sync: hasRun(turns, 'sync') ? loadFiguresOf(`"${title}" on sync`, own) : undefined,
    ofLimit: shares.length > 0 ? spreadOf(shares) : undefined,
    ratios: Object.fromEntries(ratios),
  }
}

function latenciesOf(title: string, turns: readonly Turn[]): Latency[] {
  return CONTENDERS.filter((name) => hasRun(turns, name)).map((contender) => {
    const all = figuresOf(turns, contender)
    const controls = all.flatMap(({ controlP99Ms }) => controlP99Ms ?? [])
    return {
      contender,
      rounds: requireRounds(`"${title}" on ${contender}`, all.length),
      p50Ms: spreadOf(all.map(({ p50Ms }) => p50Ms)),
      p99Ms: spreadOf(all.map(({ p99Ms }) => p99Ms)),
      controlP99Ms: controls.length > 0 ? spreadOf(controls) : undefined,
    }
  })
}

/**
 * Returns the median and the range of each figure, and throws if one has too few rounds. Trials and
 * contenders with further settings do not count.
 */
export function resultsOf(all: readonly Turn[], kafkaVersion: string): KafkaResults {
  const turns = all.filter(({ isTrial, contender }) => !isTrial && CONTENDERS.includes(contender))
  const loads = linesOf(turns)
    .map(loadResultOf)
    .filter(({ ratios }) => Object.keys(ratios).length > 0)
  if (loads.length === 0) throw new Error('no full round at full speed compares Ottla with Kafka')
  const paced = pacedRowsOf(turns).map(({ title, turns }) => ({
    title,
    latencies: latenciesOf(title, turns),
  }))
  const footprints = footprintsOf(turns)
  for (const { contender, rounds } of footprints) requireRounds(`the start of ${contender}`, rounds)
  return { commit: commitsOf(turns), kafkaVersion, footprints, loads, paced }
}
