import { createHash } from 'node:crypto'
import { escapeControls } from '../../../base/escape-controls.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { partitionKey } from '../../../client/topic-partition.ts'
import { checkScript } from '../../../services/sql/continuous/check.ts'
import {
  isQueryName,
  QueryError,
  type QueryLimits,
  type QueryStatus,
} from '../../../services/sql/continuous/contract.ts'
import { runScript } from '../../../services/sql/continuous/run.ts'
import { removeState } from '../../../services/sql/continuous/state/remove-state.ts'
import { timestampText } from '../../../services/sql/topics/scalar-texts.ts'
import type { SchemaFinder } from '../../../services/sql/topics/schema-finder.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { Script } from './failure.ts'

export interface ContinuousQuery {
  readonly script: Script
  readonly limits: QueryLimits
  readonly schemas: SchemaFinder | undefined
}

const CLEAR_LINE = '\r\x1b[K'
/** A terminal gets one line that is written over, and a log a new one now and then. */
const LOG_PAUSE_MS = 10_000

/** Runs a script until it is interrupted, or its bounded input ends. */
export async function runContinuous(
  client: KafkaClient,
  { script, limits, schemas }: ContinuousQuery,
  options: ParsedOptions,
  context: ToolContext,
): Promise<void> {
  const { terminal } = context
  if (!['json', undefined].includes(options.one('output')) || options.has('output-file')) {
    throw new UsageError('a continuous query prints a line of JSON for each row, and nothing else')
  }
  const checked = await checkScript(script.text)
  const name = options.one('name') ?? usualName(checked.name, script)
  const stopping = new AbortController()
  terminal.onStop(() => stopping.abort())
  const report = new StatusReport(context, name, checked.writes)
  try {
    if (!isQueryName(name)) {
      throw new UsageError('--name takes up to 200 letters, digits, dots, hyphens and underscores')
    }
    if (options.has('reset')) await removeState(client, name)
    const status = await runScript(script.text, {
      client,
      name,
      limits,
      schemas,
      signal: stopping.signal,
      onStatus: (status) => report.show(status),
      async onRows(rows) {
        report.clear()
        context.print(rows.join('\n'))
        await terminal.drained?.()
      },
    })
    report.end(status)
  } catch (error) {
    report.clear()
    if (!(error instanceof QueryError)) throw error
    throw new ToolFailure(error.message.replace(/[Rr]eset (it|the query)/, '$& (--reset)'))
  }
}

function usualName(setting: string | undefined, { text, file }: Script): string {
  const base = setting ?? file?.replace(/^.*[/\\]|\.sql$/gi, '') ?? ''
  if (isQueryName(base) && (setting !== undefined || /\.sql$/i.test(file ?? ''))) return base
  // Different names must stay different, and a script without one is known by its text.
  const hash = createHash('sha256').update(setting ?? (/\.sql$/i.test(file ?? '') ? base : text))
  const readable = base.replace(/[^\w.-]+/g, '-').replace(/^[\W_]+|-$/g, '')
  return `${readable.slice(0, 100) || 'query'}-${hash.digest('hex').slice(0, 8)}`
}

/** Tells on standard error how a query is doing. */
class StatusReport {
  readonly #context: ToolContext
  readonly #name: string
  readonly #writes: readonly string[]
  /** What was said once, and the last time that it was for each subject. */
  readonly #told = new Map<string, { text: string; atMs: number }>()
  #isShown = false

  constructor(context: ToolContext, name: string, writes: readonly string[]) {
    this.#context = context
    this.#name = name
    this.#writes = writes
  }

  show(status: QueryStatus): void {
    const { terminal } = this.#context
    const { phase, read, heldBy, lastUnreadable, problem } = status
    if (!this.#told.has('start') && this.#writes.length > 0) {
      const begins =
        read === 0 ? 'starts' : `goes on after ${count(read)} records (--reset starts over)`
      this.#tell('start', `query ${this.#name} ${begins}; it writes to ${this.#writes.join(', ')}`)
    }
    if (lastUnreadable) this.#tell('unreadable', `unreadable: ${lastUnreadable}`)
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
    } else if (phase === 'running') this.#tell('progress', line)
  }

  /** Makes room for other output. */
  clear(): void {
    if (this.#isShown) this.#context.terminal.complain(CLEAR_LINE)
    this.#isShown = false
  }

  end(status: QueryStatus): void {
    this.clear()
    const outcome = status.phase === 'finished' ? 'finished' : 'stopped'
    this.#context.complain(`${outcome}: ${counts(status)}`)
  }

  #tell(subject: string, text: string): void {
    const atMs = this.#context.world.clock.monotonicMs()
    const last = this.#told.get(subject)
    if (last !== undefined && (last.text === text || atMs - last.atMs < LOG_PAUSE_MS)) return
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
