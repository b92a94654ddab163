import type { Clock, Logger } from '../env/env.ts'

const FIRST_REPORT_MS = 1_000
const NEXT_REPORT_MS = 2_000

/** Logs the progress of a long stop: after one second, and then every two seconds. */
export class StopProgress {
  readonly #clock: Pick<Clock, 'after'>
  readonly #logger: Pick<Logger, 'info'>
  #fields: object = {}

  constructor(clock: Pick<Clock, 'after'>, logger: Pick<Logger, 'info'>) {
    this.#clock = clock
    this.#logger = logger
  }

  readonly step = (
    step: string,
    count?: { readonly done: number; readonly total: number },
  ): void => {
    this.#fields = { step, ...count }
  }

  async during(stop: () => Promise<void>): Promise<void> {
    const report = () => {
      this.#logger.info(this.#fields, 'still stopping')
      timer = this.#clock.after(NEXT_REPORT_MS, report)
    }
    let timer = this.#clock.after(FIRST_REPORT_MS, report)
    await stop().finally(() => timer.cancel())
  }
}
