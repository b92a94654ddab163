// The rules by which a soak passes or fails. The head of run.ts states them.
import { Latencies, median } from '../measuring.ts'

export interface Usage {
  readonly megabytes: number
  /** In megabytes, after the last full collection. */
  readonly heap?: number
  readonly files: number
  readonly threads: number
}

export interface Sample {
  readonly seconds: number
  /** By node, and by process of node 1. Empty while the cluster recovers from a kill. */
  readonly usage: Readonly<Record<string, Usage>>
  /** The milliseconds of each write since the last sample, by workload. */
  readonly writes: Readonly<Record<string, readonly number[]>>
}

export interface Trend {
  readonly what: string
  readonly early: number
  readonly late: number
  readonly limit: number
  readonly isFlat: boolean
}

/** The steps of Kafka's producer are judged alone too, since gateways would hide them. */
export const PRODUCER = 'Kafka bulk writer'
export const LASTING_PROCESSES = ['node 1 main', 'node 1 services-main']

/** A late figure may be the early one times `factor`, plus `more`. */
type Growth = readonly [factor: number, more: number]

const OF_PROCESS = { megabytes: [1.2, 10], files: [1, 15], threads: [1, 2] } as const
const OF_NODE = { megabytes: [1.5, 0], files: [1.5, 0], threads: [1.5, 0] } as const
const OF_P99 = [1.5, 10] as const
const RULES: Record<string, Record<string, Growth>> = Object.fromEntries([
  ...[1, 2, 3].map((id) => [`node ${id}`, OF_NODE]),
  ...LASTING_PROCESSES.map((name) => [name, { heap: [1.1, 2], ...OF_PROCESS }]),
])

export function p99Of(samples: readonly Sample[], workload?: string): number {
  const latencies = new Latencies()
  for (const [name, times] of samples.flatMap(({ writes }) => Object.entries(writes))) {
    if (name === (workload ?? name)) for (const ms of times) latencies.add(ms)
  }
  return latencies.percentiles().p99Us / 1000
}

/** Returns the samples of the early and of the late period. */
export function periodsOf<S extends Sample>(samples: readonly S[]): S[][] {
  const sixth = ({ seconds }: Sample) => Math.ceil((seconds / samples.at(-1)!.seconds) * 6)
  return [3, 6].map((number) => samples.filter((each) => sixth(each) === number))
}

export function trendsOf(samples: readonly Sample[]): Trend[] {
  const periods = periodsOf(samples)
  const trend = (what: string, [factor, more]: Growth, of: (period: Sample[]) => number) => {
    const [early = 0, late = 0] = periods.map(of)
    const limit = early * factor + more
    // A period without figures gives NaN, and fails.
    return { what, early, late, limit, isFlat: late <= limit }
  }
  const rules = { ...RULES }
  for (const name of samples.flatMap(({ usage }) => Object.keys(usage))) {
    if (periods.every((period) => period.some(({ usage }) => usage[name])))
      rules[name] ??= OF_PROCESS
  }
  const ofUsage = Object.entries(rules).flatMap(([name, rule]) =>
    Object.entries(rule).map(([figure, growth]) =>
      trend(`${name}: ${figure}`, growth, (period) => {
        const all = period.flatMap(({ usage }) => usage[name]?.[figure as keyof Usage] ?? [])
        return all.sort((a, b) => a - b)[Math.floor(all.length / 4)] ?? Number.NaN
      }),
    ),
  )
  const ofLatency = [PRODUCER, undefined].map((name) =>
    trend(`${name ?? 'all writers'}: p99 in ms`, OF_P99, (period) => {
      const size = period.length / 5
      const fifths = [0, 1, 2, 3, 4].map((at) => period.slice(at * size, (at + 1) * size))
      return median(fifths.map((fifth) => p99Of(fifth, name)).filter(Number.isFinite))
    }),
  )
  return [...ofUsage, ...ofLatency]
}

/** What the writers of one topic have sent: for each id, whether it was acknowledged. */
export type Sent = Map<string, boolean>

/** What one reader has received of a topic. */
export class Receipts {
  readonly #sent: Sent
  readonly #places = new Map<string, string | undefined>()
  readonly #repeated = new Set<string>()

  constructor(sent: Sent) {
    this.#sent = sent
  }

  /** Reports whether the id is new. With `place`, it must never be found in another. */
  add(id: string, place?: string): boolean {
    const isNew = !this.#places.has(id)
    if (isNew) this.#places.set(id, place)
    else if (this.#places.get(id) !== place) this.#repeated.add(id)
    return isNew
  }

  get missing(): string[] {
    return [...this.#sent.keys()].filter((id) => this.#sent.get(id) && !this.#places.has(id))
  }

  get faults(): string[] {
    const unsent = [...this.#places.keys()].filter((id) => !this.#sent.has(id))
    const kinds = { missing: this.missing, 'stored twice': [...this.#repeated], unexpected: unsent }
    return Object.entries(kinds)
      .filter(([, ids]) => ids.length > 0)
      .map(([kind, ids]) => `${ids.length} ${kind}, such as ${ids.slice(0, 3).join(', ')}`)
  }
}
