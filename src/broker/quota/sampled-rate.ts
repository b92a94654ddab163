/** A rate is measured over `count` samples of `windowMs` each. */
export interface Sampling {
  readonly count: number
  readonly windowMs: number
}

interface Sample {
  readonly startMs: number
  total: number
}

/**
 * Measures a rate exactly as Kafka does for quotas, so that the same settings allow the same
 * bursts: the sum of the latest samples, divided by the time since the oldest one began. That time
 * counts as at least `count - 1` windows.
 */
export class SampledRate {
  readonly #sampling: Sampling
  /** The samples, oldest first. */
  #samples: Sample[] = []

  constructor(sampling: Sampling) {
    this.#sampling = sampling
  }

  record(value: number, nowMs: number): void {
    const newest = this.#samples.at(-1)
    if (newest !== undefined && nowMs - newest.startMs < this.#sampling.windowMs) {
      newest.total += value
      return
    }
    this.#forgetOld(nowMs)
    this.#samples.push({ startMs: nowMs, total: value })
  }

  /** Time after which the rate is back at `limit` per second; 0 if it does not exceed the limit. */
  excessMs(limit: number, nowMs: number): number {
    this.#forgetOld(nowMs)
    const oldest = this.#samples[0]
    if (oldest === undefined) return 0
    const { count, windowMs } = this.#sampling
    const ageMs = nowMs - oldest.startMs
    const missing = Math.max(0, count - 1 - Math.floor(ageMs / windowMs))
    const periodMs = Math.max(ageMs + missing * windowMs, windowMs)
    const rate = (this.#total / periodMs) * 1000
    return rate > limit ? Math.round(((rate - limit) / limit) * periodMs) : 0
  }

  isIdle(nowMs: number): boolean {
    this.#forgetOld(nowMs)
    return this.#total === 0
  }

  get #total(): number {
    return this.#samples.reduce((sum, { total }) => sum + total, 0)
  }

  #forgetOld(nowMs: number): void {
    const { count, windowMs } = this.#sampling
    const first = this.#samples.findIndex(({ startMs }) => nowMs - startMs < count * windowMs)
    if (first !== 0) this.#samples = first === -1 ? [] : this.#samples.slice(first)
  }
}
