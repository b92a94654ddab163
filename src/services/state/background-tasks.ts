import { getOrMake } from '../../base/get-or-make.ts'
import type { Clock, Logger } from '../../env/env.ts'
import { LastingFailure } from './lasting-failure.ts'

/** Work in the background, of which each kind runs once at a time. */
export class BackgroundTasks {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #running = new Map<string, Promise<void>>()
  readonly #failures = new Map<string, LastingFailure>()

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /** Resolves when it has ended. A failure is logged; the caller begins it again later. */
  begin(name: string, run: () => Promise<void>): Promise<void> {
    const failure = getOrMake(
      this.#failures,
      name,
      () => new LastingFailure(this.#clock, this.#logger, name),
    )
    return getOrMake(this.#running, name, () =>
      run()
        .then(
          () => failure.succeeded(),
          (error: unknown) => failure.failed(error),
        )
        .finally(() => this.#running.delete(name)),
    )
  }
}
