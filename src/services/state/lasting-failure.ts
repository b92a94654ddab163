import type { Clock, Logger } from '../../env/env.ts'

/** Failures become warnings after this time, which is longer than a leader election takes. */
const PATIENCE_MS = 30_000

/** Logs the failures of work that is tried again: quietly at first, as warnings if they last. */
export class LastingFailure {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #work: string
  #warningMs: number | undefined

  constructor(clock: Clock, logger: Logger, work: string) {
    this.#clock = clock
    this.#logger = logger
    this.#work = work
  }

  succeeded(): void {
    this.#warningMs = undefined
  }

  failed(err: unknown): void {
    const nowMs = this.#clock.monotonicMs()
    const isDue = nowMs >= (this.#warningMs ?? Number.POSITIVE_INFINITY)
    if (isDue || this.#warningMs === undefined) this.#warningMs = nowMs + PATIENCE_MS
    this.#logger[isDue ? 'warn' : 'debug']({ err, work: this.#work }, 'a service will try again')
  }
}
