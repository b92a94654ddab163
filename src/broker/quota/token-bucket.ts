import type { Sampling } from './sampled-rate.ts'

/**
 * Limits operations that come in bursts (KIP-599). Tokens are added at the rate of the limit, up to
 * the capacity of all windows. While any are left, a request may take more than there are; the next
 * one then waits until the debt is paid off.
 */
export class TokenBucket {
  readonly #seconds: number
  /** The limit at the latest refill. */
  #limit = 0
  #tokens: number | undefined
  #filledAtMs = 0

  constructor({ count, windowMs }: Sampling) {
    this.#seconds = (count * windowMs) / 1000
  }

  take(tokens: number, limit: number, nowMs: number): void {
    this.#tokens = this.#refilled(limit, nowMs) - tokens
  }

  /** Time until the debt is paid off; 0 if there is none. */
  debtMs(limit: number, nowMs: number): number {
    const tokens = this.#refilled(limit, nowMs)
    return tokens < 0 ? Math.ceil((-tokens / limit) * 1000) : 0
  }

  /** Reports whether the bucket is full, and can be forgotten. */
  isIdle(nowMs: number): boolean {
    return this.#refilled(this.#limit, nowMs) === this.#limit * this.#seconds
  }

  #refilled(limit: number, nowMs: number): number {
    const most = limit * this.#seconds
    const flown = ((nowMs - this.#filledAtMs) / 1000) * limit
    this.#tokens = Math.min(most, (this.#tokens ?? most) + flown)
    this.#filledAtMs = nowMs
    this.#limit = limit
    return this.#tokens
  }
}
