import { deepEqual } from 'node:assert/strict'
import { until } from '../servers/until.ts'
import type { Outcome, Sender } from './senders.ts'

export interface StoredCount {
  readonly key: string
  readonly offset: number
  readonly expected: string | undefined
  readonly count: number
  /** Unique for each write. */
  readonly id: number
}

export interface Attempt {
  readonly id: number
  readonly producer: string
  readonly key: string
  readonly outcome: Outcome
}

/** Writers that read a counter over HTTP, and write the next count on a condition. */
export class Counters {
  readonly attempts: Attempt[] = []
  readonly #topic: string
  readonly #keys: readonly string[]
  readonly #gateways: readonly string[]
  readonly #writers: Promise<void>[] = []
  #nextId = 0
  #isEnding = false
  #failure: unknown

  constructor(topic: string, keys: readonly string[], gateways: readonly string[]) {
    this.#topic = topic
    this.#keys = keys
    this.#gateways = gateways
  }

  addWriter(sender: Sender, producer: string): void {
    const writing = this.#write(sender, producer).catch((error: unknown) => {
      this.#failure ??= error
    })
    this.#writers.push(writing)
  }

  /** Throws if a writer has failed. */
  countOf(producer: string, ...kinds: Outcome['kind'][]): number {
    if (this.#failure !== undefined) throw this.#failure
    const fits = (each: Attempt) => each.producer === producer && kinds.includes(each.outcome.kind)
    return this.attempts.filter(fits).length
  }

  async end(): Promise<void> {
    this.#isEnding = true
    await Promise.all(this.#writers)
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Asks any node that answers. */
  get(path: string): Promise<{ expectedOffset: number; [field: string]: unknown }> {
    return until(`an answer to ${path}`, async () => {
      const response = await fetch(`${anyOf(this.#gateways)}${path}`).catch(() => undefined)
      const text = await response?.text().catch(() => undefined)
      if (text === undefined || response?.status === 503) return undefined
      const json = JSON.parse(text)
      if ('expectedOffset' in json) return json
      throw new Error(`${path}: ${text}`)
    })
  }

  async #write(sender: Sender, producer: string): Promise<void> {
    while (!this.#isEnding) {
      const [topic, key, id] = [this.#topic, anyOf(this.#keys), this.#nextId++]
      const latest = await this.get(`/v1/topics/${topic}/keys/${key}`)
      const count = Number(Reflect.get(Object(latest['value']), 'count') ?? 0) + 1
      const [expected, value] = [String(latest.expectedOffset), JSON.stringify({ count, id })]
      const outcome = await sender.send({ producer, topic, key, expected, value })
      this.attempts.push({ id, producer, key, outcome })
    }
  }
}

function anyOf(all: readonly string[]): string {
  return all[Math.floor(Math.random() * all.length)] ?? ''
}

/** Throws unless each record of a key names the one before it, and has the next count. */
export function checkChains(records: readonly StoredCount[]): void {
  const lasts = new Map<string, StoredCount>()
  for (const record of records) {
    const { offset = -1, count = 0 } = lasts.get(record.key) ?? {}
    deepEqual(record, { ...record, expected: String(offset), count: count + 1 })
    lasts.set(record.key, record)
  }
}

/** Returns the writes of which the client has told something other than what the log has. */
export function misreported(attempts: readonly Attempt[], records: readonly StoredCount[]) {
  const offsets = new Map(records.map(({ id, offset }) => [id, offset]))
  return attempts.filter(({ id, outcome }) => {
    if (outcome.kind === 'stored') return offsets.get(id) !== outcome.offset
    return outcome.kind !== 'unknown' && offsets.has(id) !== (outcome.kind === 'duplicate')
  })
}
