// The speed of the machine during a soak. If latency rises while these figures do, the cause may be
// a neighbour on the same host. If it rises without them, it is in the cluster or on the disk.
import { readFileSync } from 'node:fs'

export interface MachineSample {
  /** The least time that a fixed piece of work took, in several tries. */
  readonly workUs: number
  /** The share of processor time that the host withheld since the last sample. */
  readonly stolenPercent: number
}

const TRIES = 5
const TEXT = JSON.stringify(Array.from({ length: 2_000 }, (_, id) => ({ id, price: id / 7 })))

/** Returns Linux's ticks by kind. The last kind is steal time. */
const readTicks = () => readFileSync('/proc/stat', 'utf8').split(/\s+/, 9).slice(1).map(Number)
let lastTicks = readTicks()

export function sampleMachine(): MachineSample {
  const before = lastTicks
  lastTicks = readTicks()
  const ticks = lastTicks.map((count, kind) => count - before[kind]!)
  const timesMs = Array.from({ length: TRIES }, () => {
    const startMs = performance.now()
    JSON.parse(TEXT)
    return performance.now() - startMs
  })
  return {
    workUs: Math.round(1000 * Math.min(...timesMs)),
    stolenPercent: (100 * ticks.at(-1)!) / ticks.reduce((sum, count) => sum + count),
  }
}

export function describeMachine(samples: readonly MachineSample[]): string {
  const mean = (figure: keyof MachineSample) =>
    Math.round(samples.reduce((sum, sample) => sum + sample[figure], 0) / samples.length)
  return `fixed work ${mean('workUs')} µs, ${mean('stolenPercent')} % stolen`
}
