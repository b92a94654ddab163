import type { Clock, Logger } from '../../env/env.ts'
import { LastingFailure } from './lasting-failure.ts'

/** Runs named tasks in the background, at most one of each name at a time. */
export class BackgroundTasks {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #running = new Map<string, Promise<void>>()
  readonly #failures = new Map<string, LastingFailure>()

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.#logger = logger
  }

  /** Starts the task unless it is running, and resolves when it ends. Failures are only logged. */
  begin(name: string, run: () => Promise<void>): Promise<void> {
    const failure = this.#failures.getOrInsertComputed(
      name,
      () => new LastingFailure(this.#clock, this.#logger, name),
    )
    return this.#running.getOrInsertComputed(name, () =>
      run()
        .then(
          () => failure.succeeded(),
          (error: unknown) => failure.failed(error),
        )
        .finally(() => this.#running.delete(name)),
    )
  }
}
