import type { Clock, Timer } from '../../../env/env.ts'

const LOOK_MS = 1_000
/** The node must be unready in this many checks, which outlasts the election of a controller. */
const LOOKS = 5

interface Context {
  readonly clock: Pick<Clock, 'after'>
  whyNotReady(): readonly string[]
  hasSubscribers(): boolean
  cutOff(reason: string): void
}

/**
 * Notices that this node has lost the cluster. Its metadata then stands still, so its subscribers
 * would wait for ever, while other nodes have new records.
 */
export class CutOffWatch {
  readonly #context: Context
  #timer: Timer | undefined

  constructor(context: Context) {
    this.#context = context
  }

  /** Starts the watch unless it is running. It stops by itself when no subscriber is left. */
  start(): void {
    if (this.#timer === undefined) this.#lookLater(1)
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #lookLater(look: number): void {
    const { clock, whyNotReady, hasSubscribers, cutOff } = this.#context
    this.#timer = clock.after(LOOK_MS, () => {
      this.#timer = undefined
      if (!hasSubscribers()) return
      const [reason] = whyNotReady()
      if (reason === undefined) this.#lookLater(1)
      else if (look < LOOKS) this.#lookLater(look + 1)
      else cutOff(reason)
    })
  }
}
