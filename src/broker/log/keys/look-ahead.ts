import type { Clock } from '../../../env/env.ts'
import { othersTurn } from '../../../env/pause.ts'
import type { Hash } from './entries.ts'
import type { LookedUp, Tables } from './tables.ts'

/** Time for look-ups, of all batches together, after which other requests get a turn. */
const SLICE_MS = 5

/** The keys of a batch that must be looked up, by the index of their record. */
export type WantedKeys = readonly (readonly [batchIndex: number, hash: Hash])[]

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
   * Fills `found`. Returns a promise if that goes on in later turns. `attempt` runs a look-up, and
   * returns false if the tables cannot be used any more.
   */
  run(
    tables: Tables,
    wanted: WantedKeys,
    found: LookedUp,
    attempt: (lookUp: () => void) => boolean,
  ): Promise<void> | undefined {
    let at = 0
    const slice = () => {
      const startMs = this.#clock.monotonicMs() - this.#spentMs
      do {
        const [batchIndex, hash] = wanted[at++]!
        const { offset, writerId } = tables.lastRecordBelow(hash, found.to)
        // An open transaction may yet be aborted.
        if (writerId === undefined) found.offsets[batchIndex] = offset
        this.#spentMs = this.#clock.monotonicMs() - startMs
      } while (at < wanted.length && this.#spentMs <= SLICE_MS)
    }
    const isDone = () => !attempt(slice) || at === wanted.length
    if (wanted.length === 0 || (this.#spentMs <= SLICE_MS && isDone())) return undefined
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
