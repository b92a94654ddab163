/**
 * npm run bench [-- name …]      all scenarios, or those whose names start with one of these
 *   --rounds N                   number of rounds, each with baseline and broker (3)
 *   --broker HOST:PORT           a broker that is already running
 *   --alarm                      exits with 1 if a median crosses its alarm limit twice
 * Prints one JSON line per round, and finally a table of medians. All scenarios take about a
 * quarter of an hour.
 */
import '../test/instance-list.ts'
import { parseArgs } from 'node:util'
import { codecRatio } from './codec.ts'
import { librdkafkaRows } from './librdkafka.ts'
import type { Measured } from './load.ts'
import { median, printLine, residentMegabytes } from './measuring.ts'
import { elsewhere, generate, measureStart, startBaseline, startOttla } from './processes.ts'
import { figureOf, type Scenario, scenarios } from './scenarios.ts'

const { values: options, positionals: wanted } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '3' },
    broker: { type: 'string' },
    alarm: { type: 'boolean', default: false },
  },
})
const rounds = Number(options.rounds)

interface Outcome {
  readonly name: string
  readonly params: string
  readonly ratio: number
  readonly value: number
  readonly baseline: number
  readonly target: number | undefined
  readonly alarm: number | undefined
  readonly atMost: boolean
  /** Processor time per request, of the broker / the baseline; empty if not measured. */
  readonly costs: string
}

interface Round {
  readonly value: number
  readonly baseline: number
  readonly ratio: number
  /** Processor time of the server per request. */
  readonly costUs?: number | undefined
  readonly baselineCostUs?: number | undefined
}

async function candidateRound(
  scenario: Scenario,
  preload?: string,
): Promise<Measured & { rssMB: number }> {
  const server = options.broker
    ? elsewhere(options.broker)
    : await startOttla({
        settings: scenario.settings ?? {},
        ...(preload === undefined ? {} : { preload }),
      })
  try {
    const { host, port, pid } = server
    const target = { host, port, pid, topic: topicName(), partitions: scenario.partitions }
    if (scenario.partitions > 0) await generate({ ...target, kind: 'create-topic' })
    if (scenario.fillMegabytes !== undefined) {
      const shape = { records: 100, recordBytes: 1024, acks: 1, megabytes: scenario.fillMegabytes }
      await generate({ ...target, ...shape, kind: 'fill' })
    }
    const measured = await generate({ ...target, warm: scenario.writes ?? false, ...scenario.load })
    return { ...measured, rssMB: residentMegabytes(pid) }
  } finally {
    await server.stop()
  }
}

/** A broker that was already running keeps its topics, so that each round needs a new one. */
function topicName(): string {
  return options.broker ? `bench-${Date.now()}` : 'bench'
}

/** The little code of the baselines is compiled by then. */
const BASELINE_WARM_UP_SECONDS = 1

interface BaselineRound {
  readonly figure: number
  readonly measured: Measured | undefined
}

async function baselineRound(scenario: Scenario): Promise<BaselineRound> {
  const { baseline } = scenario
  if (baseline === 'none') return { figure: 1, measured: undefined }
  if ('scenario' in baseline) {
    const other = scenarios.find((one) => one.name === baseline.scenario)!
    const measured = await candidateRound(other, baseline.preload)
    return { figure: figureOf(measured, other.figure), measured }
  }
  const server = await startBaseline(baseline.server, ...(baseline.options ?? []))
  try {
    const load = scenario.baselineLoad ?? scenario.load
    const { host, port, pid } = server
    const target = { host, port, pid, topic: '', partitions: 1, warm: scenario.writes ?? false }
    const measured = await generate({ ...target, ...load }, BASELINE_WARM_UP_SECONDS)
    return { figure: figureOf(measured, scenario.baselineFigure ?? scenario.figure), measured }
  } finally {
    await server.stop()
  }
}

async function runScenario(scenario: Scenario): Promise<Outcome> {
  const results: Round[] = []
  for (let round = 0; round < rounds; round++) {
    // Baseline and broker go first in turn.
    const early = round % 2 === 0 ? await baselineRound(scenario) : undefined
    const measured = await candidateRound(scenario)
    const { figure: baseline, measured: least } = early ?? (await baselineRound(scenario))
    const value = figureOf(measured, scenario.figure)
    const ratio = scenario.ratio?.(value, baseline) ?? value / baseline
    const costUs = measured.serverUsPerRequest
    const baselineCostUs = least?.serverUsPerRequest
    results.push({ value, baseline, ratio, costUs, baselineCostUs })
    printLine({
      name: scenario.name,
      params: scenario.params,
      round,
      value,
      baseline,
      ratio,
      brokerCpu: measured.serverCores,
      genCpu: measured.generatorCores,
      rssMB: measured.rssMB,
      spinGapMs: measured.spinGapMs,
      brokerUsPerRequest: costUs,
      baselineUsPerRequest: baselineCostUs,
      p99Us: measured.p99Us,
      idleKilobytes: measured.idleKilobytes,
    })
  }
  return summary(scenario, results)
}

async function startUp(): Promise<Outcome[]> {
  const starts: Round[] = []
  const memory: Round[] = []
  for (let round = 0; round < Math.max(rounds, 9); round++) {
    const least = await measureStart('min-listen')
    const ours = await measureStart('ottla')
    starts.push({ value: ours.ms, baseline: least.ms, ratio: ours.ms / least.ms })
    memory.push({
      value: ours.residentMegabytes,
      baseline: least.residentMegabytes,
      ratio: ours.residentMegabytes / least.residentMegabytes,
    })
    printLine({ name: 'startup', round, ...starts.at(-1)! })
    printLine({ name: 'idle-rss', round, ...memory.at(-1)! })
  }
  // No target: Node itself takes most of both. versus-release.ts watches them.
  const limits = { alarm: 1.6, atMost: true }
  return [
    summary({ name: 'startup', params: 'fork to the first line on stdout, ms', ...limits }, starts),
    summary({ name: 'idle-rss', params: 'after the start and 1 s idle, MB', ...limits }, memory),
  ]
}

function codec(): Outcome {
  const results = Array.from({ length: rounds }, (_, round) => {
    const result = codecRatio()
    printLine({ name: 'codec-fetch50', round, ...result })
    return result
  })
  const params = 'Fetch v12 with 50 partitions decoded, ns against hand-written'
  return summary({ name: 'codec-fetch50', params, target: 1.3, alarm: 2, atMost: true }, results)
}

function summary(
  scenario: Pick<Scenario, 'name' | 'params' | 'alarm' | 'atMost'> & { readonly target?: number },
  results: readonly Round[],
): Outcome {
  return {
    name: scenario.name,
    params: scenario.params,
    ratio: median(results.map((round) => round.ratio)),
    value: median(results.map((round) => round.value)),
    baseline: median(results.map((round) => round.baseline)),
    target: scenario.target,
    alarm: scenario.alarm,
    atMost: scenario.atMost ?? false,
    costs: [medianCost(results, 'costUs'), medianCost(results, 'baselineCostUs')]
      .filter((cost) => cost !== '')
      .join(' / '),
  }
}

function medianCost(results: readonly Round[], side: 'costUs' | 'baselineCostUs'): string {
  const costs = results.flatMap((round) => round[side] ?? [])
  return costs.length === 0 ? '' : `${Number(median(costs).toPrecision(2))}`
}

function holds(outcome: Outcome, limit: number): boolean {
  return outcome.atMost ? outcome.ratio <= limit : outcome.ratio >= limit
}

function printTable(outcomes: readonly Outcome[]): void {
  const rows = outcomes.map((outcome) => [
    outcome.name,
    outcome.value.toPrecision(4),
    outcome.baseline.toPrecision(4),
    outcome.ratio.toFixed(2),
    ...(outcome.target === undefined
      ? ['', '']
      : [
          `${outcome.atMost ? '<=' : '>='} ${outcome.target}`,
          holds(outcome, outcome.target) ? 'yes' : 'no',
        ]),
    outcome.costs,
  ])
  process.stdout.write(
    '\n| scenario | value | baseline | ratio (median) | target | met | CPU µs per request |\n',
  )
  process.stdout.write('| --- | ---: | ---: | ---: | ---: | --- | ---: |\n')
  for (const row of rows) process.stdout.write(`| ${row.join(' | ')} |\n`)
}

const matches = (name: string) =>
  wanted.length === 0 || wanted.some((prefix) => name.startsWith(prefix))
const outcomes: Outcome[] = []
let alarmed = false
for (const scenario of scenarios.filter((one) => matches(one.name))) {
  let outcome = await runScenario(scenario)
  if (options.alarm && outcome.alarm !== undefined && !holds(outcome, outcome.alarm)) {
    outcome = await runScenario(scenario) // a noisy machine: an alarm counts only if a second run confirms it
    alarmed ||= !holds(outcome, outcome.alarm!)
  }
  outcomes.push(outcome)
}
if (!options.broker && (matches('startup') || matches('idle-rss')))
  outcomes.push(...(await startUp()))
if (matches('codec-fetch50')) outcomes.push(codec())
for (const row of librdkafkaRows.filter((one) => matches(one.name))) {
  const results = await row.run(rounds, printLine)
  if (results !== undefined) outcomes.push(summary(row, results))
}
printTable(outcomes)
process.exit(alarmed ? 1 : 0)
