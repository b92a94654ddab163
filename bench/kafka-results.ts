// The recorded comparison with Kafka. `npm run bench:kafka -- --record` writes it, and
// `npm run docs` makes the chart and the tables of docs/benchmarks.md from it.
import type { Spread } from './spread.ts'

export const RESULTS_FILE = new URL('kafka-results.json', import.meta.url)

/** The contender of Ottla and that of Kafka in each comparison. */
export const COMPARISONS = {
  'both defaults': ['sync', 'kafka'],
  'both wait for the disk': ['sync', 'flushed'],
  'neither waits': ['os', 'kafka'],
  'Ottla in 256 MiB': ['small', 'kafka'],
} as const

export type Comparison = keyof typeof COMPARISONS

export interface LoadFigures {
  readonly rate: Spread
  readonly p99Ms: Spread
  /** A load that runs beside another has none, since they share the broker. */
  readonly cpuSecondsPerGB?: Spread | undefined
  readonly rounds: number
}

/** Ottla's figures as multiples of Kafka's in the same round. */
export interface Ratios extends LoadFigures {
  readonly isClientBound: boolean
}

/** A load at full speed. */
export interface LoadResult {
  readonly title: string
  /** The figures of Ottla with its defaults. */
  readonly sync?: LoadFigures | undefined
  /** Its rate as a share of that of `baselines/disk-limit.c`. Only loads that write have one. */
  readonly ofLimit?: Spread | undefined
  readonly ratios: Readonly<Partial<Record<Comparison, Ratios>>>
}

/** A contender under a load whose rate the client sets. */
export interface Latency {
  readonly contender: string
  readonly p50Ms: Spread
  readonly p99Ms: Spread
  /** That of `device-control.ts` in the same turns. */
  readonly controlP99Ms?: Spread | undefined
  readonly rounds: number
}

/** A new node: the time from its spawn until it answers, and its resident memory a second later. */
export interface Start {
  readonly startMs: number
  readonly idleMegabytes: number
}

export interface Footprint {
  readonly contender: string
  readonly startMs: Spread
  readonly idleMegabytes: Spread
  /** For each round, the most resident memory of a node at the end of any turn. */
  readonly loadedMegabytes?: Spread | undefined
  readonly rounds: number
}

export interface KafkaResults {
  /** The commit that was measured, or several with commas between them. */
  readonly commit: string
  readonly kafkaVersion: string
  readonly footprints: readonly Footprint[]
  readonly loads: readonly LoadResult[]
  readonly paced: readonly { readonly title: string; readonly latencies: readonly Latency[] }[]
}
