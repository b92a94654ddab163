import type { Surroundings } from './surroundings.ts'

/** Longer than an election takes. */
const PATIENCE_MS = 30_000

/** Logs the failures of work that is tried again: quietly at first, as warnings if they last. */
export class LastingFailure {
  readonly #surroundings: Surroundings
  readonly #work: string
  #warningMs: number | undefined

  constructor(surroundings: Surroundings, work: string) {
    this.#surroundings = surroundings
    this.#work = work
  }

  succeeded(): void {
    this.#warningMs = undefined
  }

  failed(err: unknown): void {
    const { env, client } = this.#surroundings
    const nowMs = client.world.clock.monotonicMs()
    const isDue = nowMs >= (this.#warningMs ?? Number.POSITIVE_INFINITY)
    if (isDue || this.#warningMs === undefined) this.#warningMs = nowMs + PATIENCE_MS
    env.logger[isDue ? 'warn' : 'debug']({ err, work: this.#work }, 'webhooks will try again')
  }
}
