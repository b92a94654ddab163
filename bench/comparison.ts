import { median, printLine, processorMs } from './measuring.ts'
import type { Rival } from './rivals.ts'

/** A load that runs on both brokers, and its results. */
export interface Comparison {
  readonly name: string
  readonly unit: string
  /** Target for the ratio Ottla / Kafka: a minimum for rates, a maximum for times. */
  readonly aim: number
  readonly isTime: boolean
  /**
   * Total size of the records, for the processor time per gigabyte; 0 if that is not meaningful.
   */
  readonly bytes: number
  run(broker: Rival): Promise<number>
  readonly values: Record<Rival['name'], number[]>
  readonly secondsPerGigabyte: Record<Rival['name'], number[]>
}

export function comparison(
  facts: Pick<Comparison, 'name' | 'aim' | 'bytes' | 'run'>,
  { unit = '/s', isTime = false } = {},
): Comparison {
  const none = () => ({ ottla: [], kafka: [] })
  return { ...facts, unit, isTime, values: none(), secondsPerGigabyte: none() }
}

/**
 * Runs every load on both brokers in turn, in alternating order. Both run all the time, and the
 * other one is idle. Starts no round that would probably end later than `minutes` after the start
 * of the process.
 */
export async function takeTurns(
  compared: readonly Comparison[],
  [kafka, ottla]: readonly [Rival, Rival],
  { rounds, minutes }: { readonly rounds: number; readonly minutes: number },
): Promise<void> {
  let longestMs = 0
  for (let round = 0; round < rounds; round++) {
    const beganMs = performance.now()
    if (beganMs + longestMs > minutes * 60_000) break
    for (const [index, one] of compared.entries()) {
      const order = (round + index) % 2 === 0 ? [kafka, ottla] : [ottla, kafka]
      for (const broker of order) await measure(one, broker)
    }
    longestMs = Math.max(longestMs, performance.now() - beganMs)
  }
}

async function measure(compared: Comparison, broker: Rival): Promise<void> {
  const { name, bytes, values, secondsPerGigabyte } = compared
  const before = processorTimeMs(broker)
  const value = await compared.run(broker)
  const cpuSecondsPerGB = ((processorTimeMs(broker) - before) * 1e6) / bytes
  values[broker.name].push(value)
  if (bytes > 0) secondsPerGigabyte[broker.name].push(cpuSecondsPerGB)
  printLine({ name, broker: broker.name, value, ...(bytes > 0 ? { cpuSecondsPerGB } : {}) })
}

const processorTimeMs = ({ pids }: Rival) => pids.reduce((sum, pid) => sum + processorMs(pid), 0)

/** Returns the median of the rounds' ratios Ottla / Kafka. */
function ratioOf({ values }: Comparison): number {
  return median(values.ottla.map((value, round) => value / values.kafka[round]!))
}

export function printTable(compared: readonly Comparison[]): void {
  process.stdout.write(`
| load | Ottla | Apache Kafka | ratio | broker CPU s/GB: Ottla | Kafka |
| --- | ---: | ---: | ---: | ---: | ---: |
`)
  for (const one of compared) {
    const { name, unit, isTime, values, secondsPerGigabyte: costs } = one
    const figure = (of: readonly number[]) =>
      `${Math.round(median(of)).toLocaleString('en')}${unit}`
    const cost = (of: readonly number[]) => (of.length === 0 ? '' : median(of).toFixed(2))
    const ratio = `${ratioOf(one).toFixed(2)}${isTime ? ' (lower is better)' : ''}`
    const cells = [name, figure(values.ottla), figure(values.kafka), ratio]
    const row = [...cells, cost(costs.ottla), cost(costs.kafka)]
    process.stdout.write(`| ${row.join(' | ')} |\n`)
  }
}

/**
 * Prints which loads miss their targets and in which Kafka is faster. Returns true if there are any
 * of the latter.
 */
export function printBehind(compared: readonly Comparison[]): boolean {
  const below = (limit: (one: Comparison) => number) =>
    compared.filter((one) => (one.isTime ? ratioOf(one) > limit(one) : ratioOf(one) < limit(one)))
  const names = (those: readonly Comparison[]) =>
    those.length === 0 ? 'none' : those.map(({ name }) => name).join('; ')
  const lost = below(() => 1)
  process.stdout.write(`\nMisses its aim: ${names(below(({ aim }) => aim))}\n`)
  process.stdout.write(`Kafka is ahead: ${names(lost)}\n`)
  const done = compared[0]?.values.ottla.length ?? 0
  process.stdout.write(`Rounds: ${done}, minutes: ${(performance.now() / 60_000).toFixed(1)}\n`)
  return lost.length > 0
}
