import type { Clock } from '../../env/env.ts'
import type { PeerTraffic } from '../peer/peer.ts'

/** The length of a window, as Kafka's `metrics.sample.window.ms`. Two windows count. */
const WINDOW_MS = 30_000

/** The values of the last 30 to 60 seconds. */
export class RecentValues {
  readonly #clock: Clock
  #startMs: number
  #current = { sum: 0, count: 0 }
  #former = { sum: 0, count: 0 }

  constructor(clock: Clock) {
    this.#clock = clock
    this.#startMs = clock.monotonicMs()
  }

  add(value: number): void {
    this.#age()
    this.#current.sum += value
    this.#current.count++
  }

  get perSecond(): number {
    const spanMs = WINDOW_MS + this.#age()
    return ((this.#former.sum + this.#current.sum) * 1_000) / spanMs
  }

  /** The mean of the recent values, or 0 if there are none. */
  get mean(): number {
    this.#age()
    const count = this.#former.count + this.#current.count
    return count === 0 ? 0 : (this.#former.sum + this.#current.sum) / count
  }

  /** Starts a new window if one is due, and returns the age of the current window. */
  #age(): number {
    const ageMs = this.#clock.monotonicMs() - this.#startMs
    const passed = Math.floor(ageMs / WINDOW_MS)
    if (passed > 0) {
      this.#former = passed === 1 ? this.#current : { sum: 0, count: 0 }
      this.#current = { sum: 0, count: 0 }
      this.#startMs += passed * WINDOW_MS
    }
    return ageMs % WINDOW_MS
  }
}

/** What this node does in the quorum, for the metrics. */
export class QuorumActivity {
  /** The numbers of records that this node has appended as the leader. */
  readonly appended: RecentValues
  readonly fetched: RecentValues
  /** Time from an append to its commit. */
  readonly commitMs: RecentValues
  readonly traffic: PeerTraffic = { requests: 0, responses: 0, sentBytes: 0, receivedBytes: 0 }

  constructor(clock: Clock) {
    this.appended = new RecentValues(clock)
    this.fetched = new RecentValues(clock)
    this.commitMs = new RecentValues(clock)
  }
}
