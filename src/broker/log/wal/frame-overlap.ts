import { Backoff } from '../../../base/backoff.ts'

export const MAX_FRAMES_IN_FLIGHT = 4
/** On a faster device, further frames cost more processor time than they save in waiting. */
const MIN_SYNC_MS = 1
const SAMPLE_COUNT = 8
/** A frame that takes this many times as long as a lone one has waited for the others. */
const QUEUED_FACTOR = 1.3
/** A frame that has waited costs two credits, and one that has not earns one. */
const FIRST_CREDITS = 4
const MAX_CREDITS = 32

/**
 * Decides whether a frame is written while others are in flight. That saves waiting if the device
 * is slow and syncs side by side. If it syncs one at a time, each further frame delays all later
 * ones. Only a trial tells these devices apart, and it is repeated ever more rarely.
 */
export class FrameOverlap {
  /** The times of the latest frames that began alone, since the last one that was fast. */
  readonly #loneMs: number[] = []
  #usualMs = 0
  #credits = FIRST_CREDITS
  #nextTrialMs = Number.NEGATIVE_INFINITY
  readonly #backoff = new Backoff({ firstMs: 2_000, longestMs: 300_000 })

  get isDeviceSlow(): boolean {
    return this.#loneMs.length === SAMPLE_COUNT
  }

  /** Returns the least time between the starts of two frames, or infinity if none may overlap. */
  spacingMs(nowMs: number): number {
    const isOn = this.isDeviceSlow && nowMs >= this.#nextTrialMs
    return isOn ? this.#usualMs / MAX_FRAMES_IN_FLIGHT : Number.POSITIVE_INFINITY
  }

  observeLone(tookMs: number): void {
    const samples = this.#loneMs
    if (tookMs < MIN_SYNC_MS) samples.length = 0
    else if (samples.push(tookMs) > SAMPLE_COUNT) samples.shift()
    if (this.isDeviceSlow) this.#usualMs = samples.toSorted((a, b) => a - b)[SAMPLE_COUNT / 2]!
  }

  observeOverlapping(tookMs: number, nowMs: number): void {
    if (tookMs < MIN_SYNC_MS) this.#loneMs.length = 0
    if (nowMs < this.#nextTrialMs) return
    const hasWaited = tookMs > QUEUED_FACTOR * this.#usualMs
    this.#credits = Math.min(MAX_CREDITS, this.#credits + (hasWaited ? -2 : 1))
    if (this.#credits === MAX_CREDITS) this.#backoff.reset()
    if (this.#credits > 0) return
    this.#credits = FIRST_CREDITS
    this.#nextTrialMs = nowMs + this.#backoff.next()
  }
}
