import { countWithNoun } from '../../../base/plural.ts'
import type { Clock } from '../../../env/env.ts'
import type { Terminal } from '../../../env/terminal.ts'

type Screen = Pick<Terminal, 'isWatched' | 'complain'>

/** Progress is shown only after this time, so that a short job shows none. */
const FIRST_MS = 500
const NEXT_MS = 200
const CLEAR_LINE = '\r\x1b[K'

/** Shows progress on one line of standard error, which it overwrites, if that is a terminal. */
export class Progress {
  readonly #terminal: Screen
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #totalBytes: number | undefined
  #readBytes = 0
  #nextMs: number
  #isShown = false

  constructor(terminal: Screen, clock: Pick<Clock, 'monotonicMs'>, totalBytes: number | undefined) {
    this.#terminal = terminal
    this.#clock = clock
    this.#totalBytes = totalBytes
    this.#nextMs = clock.monotonicMs() + FIRST_MS
  }

  read(sizeBytes: number): void {
    this.#readBytes += sizeBytes
  }

  show(sent: number): void {
    const nowMs = this.#clock.monotonicMs()
    if (!this.#terminal.isWatched || nowMs < this.#nextMs) return
    this.#nextMs = nowMs + NEXT_MS
    this.#isShown = true
    const total = this.#totalBytes
    const share = total ? `${Math.min(100, Math.floor((100 * this.#readBytes) / total))}%, ` : ''
    this.#terminal.complain(`${CLEAR_LINE}${share}${countWithNoun(sent, 'record')} sent`)
  }

  /** Erases the progress line, to make room for other output. */
  clear(): void {
    if (this.#isShown) this.#terminal.complain(CLEAR_LINE)
    this.#isShown = false
  }
}
