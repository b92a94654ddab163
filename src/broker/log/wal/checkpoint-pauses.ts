import type { Timer } from '../../../env/env.ts'
import type { LogEnv } from '../log-context.ts'

/** The pauses between the syncs of one checkpoint, which together last about `totalMs`. */
export class CheckpointPauses {
  readonly #env: LogEnv
  #totalMs: number
  #current: { readonly timer: Timer; readonly resolve: () => void } | undefined

  constructor(env: LogEnv, totalMs: number) {
    this.#env = env
    this.#totalMs = totalMs
  }

  /**
   * Makes one of `count` pauses. Its length is random, since replicas get the same records at the
   * same time, and may share a device.
   */
  async oneOf(count: number): Promise<void> {
    const delayMs = this.#env.random.below(1 + Math.floor((2 * this.#totalMs) / count))
    if (delayMs === 0) return
    await new Promise<void>((resolve) => {
      this.#current = { timer: this.#env.clock.after(delayMs, resolve), resolve }
    })
  }

  /** Ends the current pause, and skips the rest. */
  end(): void {
    this.#totalMs = 0
    this.#current?.timer.cancel()
    this.#current?.resolve()
  }
}
