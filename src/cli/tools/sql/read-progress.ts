import type { Clock, Timer } from '../../../env/env.ts'
import type { Terminal } from '../../../env/terminal.ts'
import type { ReadProgress } from '../../../services/sql/adhoc/topic-table.ts'

const CLEAR_LINE = '\r\x1b[K'
/** When progress is first shown on a terminal and in a log, and how often after that. */
const PACES = { terminal: { firstMs: 500, nextMs: 200 }, log: { firstMs: 3_000, nextMs: 5_000 } }

/** Tells on standard error how far a statement is, until it is stopped. */
export class ProgressLine {
  readonly #terminal: Pick<Terminal, 'isWatched' | 'complain'>
  readonly #clock: Clock
  readonly #startMs: number
  #timer: Timer
  #progress: ReadProgress | undefined
  #isShown = false

  constructor(terminal: Pick<Terminal, 'isWatched' | 'complain'>, clock: Clock) {
    this.#terminal = terminal
    this.#clock = clock
    this.#startMs = clock.monotonicMs()
    this.#timer = clock.after(this.#pace.firstMs, () => this.#show())
  }

  set(progress: ReadProgress): void {
    this.#progress = progress
  }

  /** Ends the reports, and clears the line for other output. */
  stop(): void {
    this.#timer.cancel()
    if (this.#isShown) this.#terminal.complain(CLEAR_LINE)
    this.#isShown = false
  }

  get #pace() {
    return this.#terminal.isWatched ? PACES.terminal : PACES.log
  }

  #show(): void {
    const seconds = Math.floor((this.#clock.monotonicMs() - this.#startMs) / 1_000)
    const { topic = '', read = 0, total = 0 } = this.#progress ?? {}
    const [done, all] = [read, total].map((count) => count.toLocaleString('en-US'))
    const share = `${Math.floor((100 * read) / total)}%, ${done} of ${all} records`
    const name = topic.length > 20 && this.#terminal.isWatched ? `${topic.slice(0, 19)}…` : topic
    const text = `${read < total ? `reading ${name}: ${share}` : 'running'}, ${seconds} s`
    this.#isShown = this.#terminal.isWatched
    this.#terminal.complain(this.#isShown ? CLEAR_LINE + text : `${text}\n`)
    this.#timer = this.#clock.after(this.#pace.nextMs, () => this.#show())
  }
}
