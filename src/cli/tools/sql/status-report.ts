import { escapeControls } from '../../../base/escape-controls.ts'
import { partitionKey } from '../../../client/topic-partition.ts'
import type { Clock, Timer } from '../../../env/env.ts'
import type { Terminal } from '../../../env/terminal.ts'
import type { QueryStatus } from '../../../services/sql/continuous/contract.ts'
import { timestampText } from '../../../services/sql/topics/scalar-texts.ts'

interface Screen {
  readonly terminal: Pick<Terminal, 'isWatched' | 'width' | 'complain'>
  readonly world: { readonly clock: Clock }
  complain(line: string): void
}

const CLEAR_LINE = '\r\x1b[K'
/** The least time between two lines on the same subject in a log. */
const LOG_PAUSE_MS = 10_000

/** Tells on standard error how a query is doing. */
export class StatusReport {
  readonly #context: Screen
  readonly #name: string
  readonly #writes: readonly string[]
  /** The last text that was printed for each subject, and when. */
  readonly #told = new Map<string, { text: string; atMs: number }>()
  #isShown = false
  #latest: QueryStatus | undefined
  /** Shows the latest status after a pause, since a query that is idle reports no other. */
  #later: Timer | undefined

  constructor(context: Screen, name: string, writes: readonly string[]) {
    this.#context = context
    this.#name = name
    this.#writes = writes
  }

  show(status: QueryStatus): void {
    const { terminal } = this.#context
    const { phase, read, heldBy, lastUnreadable, problem } = status
    this.#latest = status
    if (!this.#told.has('start') && this.#writes.length > 0) {
      const begins =
        read === 0 ? 'starts' : `goes on after ${count(read)} records (--reset starts over)`
      this.#tell('start', `query ${this.#name} ${begins}; it writes to ${this.#writes.join(', ')}`)
    }
    if (lastUnreadable) this.#tell('unreadable', `unreadable: ${lastUnreadable}`)
    if (status.warning) this.#tell('warning', `warning: ${status.warning}`)
    if (problem) this.#tell('problem', `still trying: ${problem}`)
    if (heldBy) {
      const advice = "SET 'table.exec.source.idle-timeout' = '10 s' lets them close without it"
      this.#tell(
        'held',
        `windows wait for ${partitionKey(heldBy)}, which has no new records; ${advice}`,
      )
    }
    const line =
      phase === 'restoring' ? `restoring: ${count(status.stateRows)} rows` : summary(status)
    if (terminal.isWatched) {
      terminal.complain(CLEAR_LINE + line.slice(0, (terminal.width ?? 80) - 1))
      this.#isShown = true
    } else if (phase === 'running') this.#tell(read === 0 ? 'ready' : 'progress', line)
  }

  /** Clears the status line, to make room for other output. */
  clear(): void {
    if (this.#isShown) this.#context.terminal.complain(CLEAR_LINE)
    this.#isShown = false
  }

  close(): void {
    this.#later?.cancel()
    this.clear()
  }

  end(status: QueryStatus): void {
    this.close()
    const warning = status.warning && `warning: ${status.warning}`
    if (warning && warning !== this.#told.get('warning')?.text)
      this.#context.complain(escapeControls(warning))
    const outcome = status.phase === 'finished' ? 'finished' : 'stopped'
    this.#context.complain(`${outcome}: ${counts(status)}`)
  }

  #tell(subject: string, text: string): void {
    const { clock } = this.#context.world
    const atMs = clock.monotonicMs()
    const last = this.#told.get(subject)
    if (last?.text === text) return
    if (last !== undefined && atMs - last.atMs < LOG_PAUSE_MS) {
      this.#later ??= clock.after(last.atMs + LOG_PAUSE_MS - atMs, () => {
        this.#later = undefined
        if (this.#latest !== undefined) this.show(this.#latest)
      })
      return
    }
    this.#told.set(subject, { text, atMs })
    this.clear()
    this.#context.complain(escapeControls(text))
  }
}

function summary(status: QueryStatus): string {
  const { watermarkMs, lag } = status
  const time =
    watermarkMs === undefined ? '' : timestampText(BigInt(Math.floor(watermarkMs / 1_000)), 0, 'Z')
  return `${counts(status)}, lag ${count(lag)}${time && `, watermark ${time.replace('.0', '')}`}`
}

function counts({ read, written, late, unreadable }: QueryStatus): string {
  const dropped = Object.entries({ late, unreadable }).filter(([, number]) => number > 0)
  return [...Object.entries({ read, written }), ...dropped]
    .map(([name, number]) => `${count(number)} ${name}`)
    .join(', ')
}

function count(number: number): string {
  return number.toLocaleString('en-US')
}
