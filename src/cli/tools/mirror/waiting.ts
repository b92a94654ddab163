import { escapeControls } from '../../../base/escape-controls.ts'
import { pause } from '../../../env/pause.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'

const POLL_MS = 250
/** The time between two progress lines when standard error is not a terminal. */
const LINE_MS = 5_000
const CLEAR_LINE = '\r\x1b[K'

export function seconds(ms: number): number {
  return Math.round(ms / 1_000)
}

/** Shows on standard error what is awaited: in place on a terminal, or else periodically. */
export class Waiting {
  readonly #context: ToolContext
  readonly #untilMs: number
  #printed = { kind: '', atMs: Number.NEGATIVE_INFINITY }
  #isShown = false

  constructor(context: ToolContext, timeoutMs: number) {
    this.#context = context
    this.#untilMs = context.world.clock.monotonicMs() + timeoutMs
  }

  /** Shows `text` and pauses. After the timeout it throws, with `outcome` and `text` as message. */
  async goOn(text: string, outcome: string): Promise<void> {
    const { terminal, world, complain } = this.#context
    const nowMs = world.clock.monotonicMs()
    if (nowMs > this.#untilMs) throw new ToolFailure(`the time is over; ${outcome} ${text}`)
    const kind = text.replace(/\d+/g, '')
    if (terminal.isWatched) {
      this.#isShown = true
      terminal.complain(CLEAR_LINE + escapeControls(text).slice(0, (terminal.width || 80) - 1))
    } else if (kind !== this.#printed.kind || nowMs - this.#printed.atMs >= LINE_MS) {
      this.#printed = { kind, atMs: nowMs }
      complain(text)
    }
    await pause(world.clock, POLL_MS)
  }

  clear(): void {
    if (this.#isShown) this.#context.terminal.complain(CLEAR_LINE)
  }
}
