import type { Clock } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'
import { stateOf } from '../../../services/connect/rest/progress-text.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { ConnectApi, Shown } from './connector-calls.ts'
import { noteOn, stateText, warningsOf } from './connector-output.ts'
import type { Output } from './output.ts'

const LOOK_MS = 250
/** For a worker to take a connector, and to find out that its password is wrong. */
const PATIENCE_MS = 15_000
const SNAPSHOT_LINE_MS = 2_000
/** For a worker to take a connector over. */
const UNASSIGNED_MS = 10_000
const CONNECTING = 'connecting'

interface PrintedStatus {
  readonly line: string
  readonly isSnapshot: boolean
  readonly atMs: number
  /** Whether the line is kept back, until its state has lasted. */
  isHeld: boolean
}

/** Turns what a worker says from time to time into lines that tell what is new. */
export class Changes {
  readonly #clock: Clock
  readonly #told = new Map<string, PrintedStatus>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  linesFor(all: readonly Shown[]): string[] {
    const names = new Set(all.map(({ status }) => status.name))
    const gone = [...this.#told.keys()].filter((name) => !names.has(name))
    for (const name of gone) this.#told.delete(name)
    return [...gone.map((name) => `${name} is deleted`), ...all.flatMap((it) => this.#lineFor(it))]
  }

  #lineFor(shown: Shown): string[] {
    const { name } = shown.status
    const [state, note, before] = [stateText(shown), noteOn(shown, true), this.#told.get(name)]
    const isSnapshot = state === 'running' && Boolean(shown.progress?.snapshot)
    const line = isSnapshot ? `${name}, ${note}` : sentenceOf(shown, note)
    const atMs = this.#clock.monotonicMs()
    if (line === before?.line) {
      if (!before.isHeld || atMs - before.atMs < UNASSIGNED_MS) return []
      before.isHeld = false
      return [[line, ...(shown.progress?.warnings ?? [])].join(': ')]
    }
    if (isSnapshot && before?.isSnapshot && atMs - before.atMs < SNAPSHOT_LINE_MS) return []
    this.#told.set(name, { line, isSnapshot, atMs, isHeld: state === 'unassigned' })
    // It is about to start.
    if (state === 'unassigned' || note === CONNECTING) return []
    const isDone = state === 'running' && note === undefined && before?.isSnapshot
    return [isDone ? `${name} has read its snapshot, and follows the changes` : line]
  }
}

function sentenceOf(shown: Shown, note = noteOn(shown)): string {
  const state = stateText(shown)
  const verb = state === 'failed' ? 'has' : 'is'
  return `${shown.status.name} ${verb} ${state}${note === undefined ? '' : `: ${note}`}`
}

type Watcher = Pick<ToolContext, 'complain'> & { readonly world: { readonly clock: Clock } }

export interface Change {
  readonly name: string
  /** Such as `created shop`. */
  readonly what: string
  readonly waitsForSnapshot: boolean
  /** Kafka Connect shows the earlier state for a while. */
  readonly isResumed?: boolean
}

/** Reports a change once the connector runs or has failed. */
export async function outcomeOf(
  api: Pick<ConnectApi, 'all'>,
  { name, what, waitsForSnapshot, isResumed = false }: Change,
  { world: { clock }, complain }: Watcher,
): Promise<Output> {
  const endMs = clock.monotonicMs() + PATIENCE_MS
  const changes = new Changes(clock)
  for (;;) {
    const shown = (await api.all()).find(({ status }) => status.name === name)
    const isLate = clock.monotonicMs() > endMs
    if (shown === undefined && isLate) throw new ToolFailure(`${what}, but it has no status`)
    if (shown !== undefined) {
      const { status, progress } = shown
      const state = stateText(shown)
      const isStarting =
        /^(unassigned|restarting)$/.test(state) ||
        progress?.phase === CONNECTING ||
        (isResumed && /^(paused|stopped)$/.test(state))
      const isBusy = stateOf(status) === 'RUNNING' && Boolean(progress?.phase)
      const goesOn = waitsForSnapshot ? isStarting || isBusy : isStarting && !isLate
      if (!goesOn) {
        const lines = [`${what}; ${itsState(shown)}`, ...warningsOf(shown)]
        const text: Output['text'] = (style) => `${lines.map(style.shown).join('\n')}\n`
        return { json: shown, text, isFailure: stateOf(status) === 'FAILED' }
      }
      if (isBusy || (waitsForSnapshot && state === 'unassigned'))
        changes.linesFor([shown]).forEach(complain)
    }
    await pause(clock, LOOK_MS)
  }
}

function itsState(shown: Shown): string {
  return `it${sentenceOf(shown).slice(shown.status.name.length)}`
}
