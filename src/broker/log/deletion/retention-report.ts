import type { Env, Timer } from '../../../env/env.ts'

/** The wait for the other partitions of the same run of retention. */
const GATHER_MS = 1_000
const REPORT_EVERY_MS = 60_000
const MAX_LINES = 20
const MAX_NAMED = 10

export type RetentionKey = 'retention.ms' | 'retention.bytes'

interface TrimmedLog {
  readonly topic: string
  readonly partition: number
  readonly config: Readonly<Record<RetentionKey, number>>
}

interface Deleted {
  readonly reasons: Set<string>
  /** The deleted offsets of each partition, in [from, to). */
  readonly ranges: Map<number, readonly [from: number, to: number]>
}

/** Logs what retention has deleted and why: a line for each topic, at most once a minute. */
export class RetentionReport {
  readonly #env: Pick<Env, 'clock' | 'logger'>
  readonly #topics = new Map<string, Deleted>()
  #timer: Timer | undefined
  #nextMs = 0

  constructor(env: Pick<Env, 'clock' | 'logger'>) {
    this.#env = env
  }

  /** Notes that these configs have moved the start of a log. */
  add(log: TrimmedLog, from: number, to: number, keys: Iterable<RetentionKey>): void {
    if (to <= from) return
    const { clock } = this.#env
    const { reasons, ranges } = this.#topics.getOrInsertComputed(log.topic, () => {
      return { reasons: new Set<string>(), ranges: new Map() }
    })
    for (const key of keys) reasons.add(`${key}=${log.config[key]}`)
    ranges.set(log.partition, [ranges.get(log.partition)?.[0] ?? from, to])
    const delayMs = Math.max(GATHER_MS, this.#nextMs - clock.monotonicMs())
    this.#timer ??= clock.after(delayMs, () => this.flush())
  }

  flush(): void {
    const { clock, logger } = this.#env
    this.#timer?.cancel()
    this.#timer = undefined
    this.#nextMs = clock.monotonicMs() + REPORT_EVERY_MS
    const all = [...this.#topics].map(([topic, deleted]) => fieldsOf(topic, deleted))
    this.#topics.clear()
    all.sort((left, right) => right.offsets - left.offsets)
    for (const [at, fields] of all.entries()) {
      logger[at < MAX_LINES ? 'info' : 'debug'](fields, 'retention deleted records')
    }
    const rest = all.slice(MAX_LINES)
    if (rest.length === 0) return
    logger.info(
      { topics: rest.length, offsets: rest.reduce((sum, { offsets }) => sum + offsets, 0) },
      'retention deleted records of more topics, which the log level debug names',
    )
  }
}

function fieldsOf(topic: string, { reasons, ranges }: Deleted) {
  const inOrder = [...ranges].sort(([left], [right]) => left - right)
  return {
    topic,
    reason: [...reasons].join(', '),
    partitions: ranges.size,
    offsets: inOrder.reduce((sum, [, [from, to]]) => sum + to - from, 0),
    ranges: inOrder.slice(0, MAX_NAMED).map(([at, [from, to]]) => `${at}: ${from} to ${to - 1}`),
  }
}
