import type { Clock } from '../../../../env/env.ts'

const INTERVAL_MS = 10_000

/** Resolves to the text of a schema, or to undefined if the registry lacks it. */
export type LookUp = () => Promise<string | undefined>

interface Used {
  readonly id: number
  readonly lookUp: LookUp
  /** Undefined until the registry has told it. */
  text: string | undefined
}

/**
 * Notices a registry that has gone back in time, and gives the ids that a converter has cached to
 * other schemas. It loses its highest ids first, so only the highest one in use is asked for.
 */
export class IdWatch {
  readonly #clock: Clock
  readonly #signal: AbortSignal
  readonly #onLoss: (id: number) => void
  #highest: Used | undefined
  /** The highest id that the last round has confirmed. A higher one may be from after a restore. */
  #confirmed: Used | undefined

  constructor(clock: Clock, signal: AbortSignal, onLoss: (id: number) => void) {
    this.#clock = clock
    this.#signal = signal
    this.#onLoss = onLoss
  }

  /** Without `text`, the schema is looked up now, since a registry may store it in another form. */
  use(id: number, lookUp: LookUp, text?: string): void {
    if (id <= (this.#highest?.id ?? -1)) return
    if (this.#highest === undefined) this.#checkLater()
    const used = { id, lookUp, text }
    this.#highest = used
    this.#confirmed ??= used
    if (text === undefined) void Promise.allSettled([this.#isLost(used)])
  }

  #checkLater(): void {
    this.#clock.after(INTERVAL_MS, async () => {
      if (this.#signal.aborted) return
      const highest = this.#highest
      try {
        for (const used of new Set([this.#confirmed, highest])) {
          if (used && (await this.#isLost(used))) return this.#onLoss(used.id)
        }
        this.#confirmed = highest
      } catch {
        // An outage or a lack of rights harms no task that has the schemas which it needs.
      }
      this.#checkLater()
    })
  }

  async #isLost(used: Used): Promise<boolean> {
    const text = await used.lookUp()
    used.text ??= text
    return text !== used.text
  }
}
