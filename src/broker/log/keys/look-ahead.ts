import type { Clock } from '../../../env/env.ts'
import { othersTurn } from '../../../env/pause.ts'

/** Time for look-ups, of all batches together, after which other requests get a turn. */
const SLICE_MS = 5

/** What the tables have said about the keys of a batch, some time before its append. */
export interface LookedUp {
  readonly tablesId: number
  readonly compactionCount: number
  /** The log end offset at the time of the look-up. */
  readonly to: number
  /** For each record of the batch, the offset of its key's last stored record, or -1. */
  readonly offsets: (number | undefined)[]
}

/**
 * Looks up the keys of batches before they are appended. The append itself is synchronous, and a
 * batch can have thousands of keys whose pages are not in the page cache.
 */
export class LookAhead {
  readonly #clock: Clock
  #spentMs = 0
  #pause: Promise<void> | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Calls `lookUp` for each of `keys`. Returns a promise if that goes on in later turns. `attempt`
   * runs some of these calls, and returns false if the tables cannot be used any more.
   */
  run<Key>(
    keys: readonly Key[],
    lookUp: (key: Key) => void,
    attempt: (work: () => void) => boolean,
  ): Promise<void> | undefined {
    let at = 0
    const slice = () => {
      const startMs = this.#clock.monotonicMs() - this.#spentMs
      do {
        lookUp(keys[at++]!)
        this.#spentMs = this.#clock.monotonicMs() - startMs
      } while (at < keys.length && this.#spentMs <= SLICE_MS)
    }
    const isDone = () => !attempt(slice) || at === keys.length
    if (keys.length === 0 || (this.#spentMs <= SLICE_MS && isDone())) return undefined
    return this.#inLaterTurns(isDone)
  }

  async #inLaterTurns(isDone: () => boolean): Promise<void> {
    do {
      this.#pause ??= othersTurn(this.#clock).then(() => {
        this.#pause = undefined
        this.#spentMs = 0
      })
      await this.#pause
    } while (!isDone())
  }
}
