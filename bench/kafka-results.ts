// The recorded comparison with Kafka. `npm run bench:kafka -- --record` writes it, and
// `npm run docs` makes the chart and the tables of docs/benchmarks.md from it.

export const RESULTS_FILE = new URL('kafka-results.json', import.meta.url)
/** The rows of an aged cluster take long, so they are recorded apart. */
export const AGED_RESULTS_FILE = new URL('aged-results.json', import.meta.url)

/** The contender of Ottla and that of Kafka in each comparison. */
export const COMPARISONS = {
  'both defaults': ['sync', 'kafka'],
  'both wait for the disk': ['sync', 'flushed'],
  'neither waits': ['os', 'kafka'],
} as const

export type Comparison = keyof typeof COMPARISONS

export interface Medians {
  readonly rate: number
  readonly p99Ms: number
  /** A load that runs beside another has none, since they share the broker. */
  readonly cpuSecondsPerGB?: number | undefined
  readonly rounds: number
}

/** Ottla's figures as multiples of Kafka's in the same round. */
export interface Ratios extends Medians {
  readonly isClientBound: boolean
}

/** A load at full speed. What has no valid round is left out. */
export interface LoadResult {
  readonly title: string
  /** The figures of Ottla with its defaults. */
  readonly sync?: Medians | undefined
  readonly ratios: Readonly<Partial<Record<Comparison, Ratios>>>
}

/** A contender under a load whose rate the client sets. */
export interface Latency {
  readonly contender: string
  readonly p50Ms: number
  readonly p99Ms: number
  readonly cores: number
  readonly rounds: number
}

/** A new node: the time from its spawn until it answers, and its resident memory a second later. */
export interface Start {
  readonly startMs: number
  readonly idleMegabytes: number
}

export interface Footprint extends Start {
  readonly contender: string
  /** The most resident memory of a node at the end of any turn. */
  readonly loadedMegabytes?: number | undefined
}

export interface AgedResults {
  readonly commit: string
  /** The fewest rounds behind any figure. */
  readonly rounds: number
  /** The median seconds of both defaults. */
  readonly lines: readonly {
    readonly title: string
    readonly sync: number
    readonly kafka: number
  }[]
}

export interface KafkaResults {
  /** The commit that was measured, or several with commas between them. */
  readonly commit: string
  readonly kafkaVersion: string
  readonly footprints: readonly Footprint[]
  readonly loads: readonly LoadResult[]
  readonly paced: readonly { readonly title: string; readonly latencies: readonly Latency[] }[]
}
