import { escapeControls } from '../../../base/escape-controls.ts'
import { sizeText } from '../../../base/size-text.ts'
import { bytesOf, type MoveProgress, type PlannedMove } from '../../../client/balance/mover.ts'
import type { ToolContext } from '../context.ts'
import { secondsText } from './amounts.ts'

const CLEAR_LINE = '\r\x1b[K'
/** The time between two progress lines when standard error is not a terminal. */
const LINE_MS = 5_000
/** After this time without progress, producers are probably faster than the throttle. */
const STALLED_MS = 60_000

/** Shows the progress of the moves on standard error: in place on a terminal, else periodically. */
export class ProgressLine {
  readonly #context: ToolContext
  readonly #count: number
  readonly #bytes: number
  readonly #startMs: number
  /** The first progress report after the moves have begun. */
  #first: MoveProgress | undefined
  #last: MoveProgress | undefined
  #advancedMs: number
  #printedMs = Number.NEGATIVE_INFINITY
  #isShown = false

  constructor(context: ToolContext, moves: readonly PlannedMove[]) {
    this.#context = context
    this.#count = moves.length
    this.#bytes = bytesOf(moves)
    this.#startMs = context.world.clock.monotonicMs()
    this.#advancedMs = this.#startMs
  }

  show(progress: MoveProgress): void {
    const { terminal, world, complain } = this.#context
    const nowMs = world.clock.monotonicMs()
    const { doneCount, copiedBytes } = this.#last ?? progress
    if (progress.doneCount > doneCount || progress.copiedBytes > copiedBytes)
      this.#advancedMs = nowMs
    if (this.#last !== undefined) this.#first ??= progress
    this.#last = progress
    const text = this.#textOf(progress, nowMs)
    if (terminal.isWatched) {
      this.#isShown = true
      // The text is cut to the terminal's width, since a line that wraps cannot be overwritten.
      terminal.complain(CLEAR_LINE + escapeControls(text).slice(0, (terminal.width || 80) - 1))
    } else if (nowMs - this.#printedMs >= LINE_MS || progress.doneCount === this.#count) {
      this.#printedMs = nowMs
      complain(text)
    }
  }

  /** Erases the progress line, to make room for other output. */
  clear(): void {
    if (this.#isShown) this.#context.terminal.complain(CLEAR_LINE)
    this.#isShown = false
  }

  #textOf({ doneCount, copiedBytes, obstacle }: MoveProgress, nowMs: number): string {
    const partitions = `${doneCount} of ${this.#count} partitions`
    if (obstacle !== undefined) return `${partitions}; waiting: ${obstacle}`
    if (nowMs - this.#advancedMs > STALLED_MS) {
      return `${partitions}; no progress: do producers write more than --throttle?`
    }
    const text = `${partitions}, ${sizeText(copiedBytes)} of ${sizeText(this.#bytes)}`
    // The rate leaves out what an earlier run has copied.
    const gained = copiedBytes - (this.#first?.copiedBytes ?? 0)
    const seconds = (nowMs - this.#startMs) / 1_000
    if (gained <= 0 || seconds < 1 || copiedBytes >= this.#bytes) return text
    const rate = gained / seconds
    return `${text}, ${sizeText(rate)}/s, ${secondsText((this.#bytes - copiedBytes) / rate)} left`
  }
}
