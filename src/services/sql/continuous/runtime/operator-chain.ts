import { errorText } from '../../../../base/error-text.ts'
import { pushAll } from '../../../../base/push-all.ts'
import type { Clock } from '../../../../env/env.ts'
import { printQuery } from '../../engine/syntax-tree.ts'
import type { KeyedTable } from '../input/keyed-table.ts'
import { compile } from '../operators/compile.ts'
import { type Downstream, Stage } from '../operators/stage.ts'
import type { Plan, StatementPlan } from '../plan/plan.ts'
import { followsWatermark, type PlannedOperator, type Reads } from '../plan/reads.ts'
import { RECORD } from '../plan/relation.ts'
import { hasOneKey } from '../plan/time-to-live.ts'
import { LAST_WATERMARK, NO_WATERMARK } from '../plan/window-spec.ts'
import type { Progress } from '../state/checkpoint.ts'
import { NO_PROGRESS, progressOf } from '../windows/watermarks.ts'
import type { RecordPosition } from '../windows/window-rows.ts'
import type { WindowedStatement } from '../windows/windowed-statement.ts'
import type { Workspace } from '../workspace.ts'

/** A watermark is set back to this long ago, for the records that came during the restart. */
const REWIND_MARGIN_MS = 60_000
const NOT_LATERAL =
  'A subquery that ranks or aggregates a stream cannot use the tables around it, even with LATERAL. ' +
  'Give it PARTITION BY or GROUP BY, and join it by that key'

export interface ChainContext extends Pick<Downstream, 'isCaughtUp'> {
  readonly clock: Pick<Clock, 'now'>
  /** Whether the time to live applies to each entry of the state, and not to whole keys. */
  readonly expiresEntries: boolean
  /** Runs the statement's own query, and writes its rows. */
  emit(): Promise<void>
  checkMemory(): void
}

/**
 * The operators of one statement. Those before its windows run first, then windows close, and then
 * the others run. A part of the statement runs when one of the views that it reads shows rows.
 */
export class OperatorChain {
  readonly statement: StatementPlan
  /** The running operators, each after those that it reads. */
  readonly stages: Stage[] = []
  readonly windowed: WindowedStatement | undefined
  readonly #plan: Plan
  /** Each notes the records of its input whose versions in a joined table are no longer kept. */
  readonly #probes: { readonly reads: Reads; run(): Promise<void> }[] = []
  readonly #late: RecordPosition[] = []

  constructor(plan: Plan, statement: StatementPlan, windowed: WindowedStatement | undefined) {
    this.#plan = plan
    this.statement = statement
    this.windowed = windowed
  }

  /** How far the windows stay behind the watermark, if their rows come from an interval join. */
  get windowDelayMs(): number {
    return Math.max(0, ...this.statement.windows.map(({ reads }) => this.#delayOf(reads)))
  }

  /** Creates the stages and windows. `firstNumber` counts the operators of earlier statements. */
  async create(
    workspace: Workspace,
    firstNumber: number,
    tables: readonly KeyedTable[],
  ): Promise<void> {
    await this.#createProbes(workspace, tables)
    for (const isAfter of [false, true]) {
      if (isAfter) await this.windowed?.create()
      for (const plan of this.statement.operators.filter(
        (each) => isAfterWindows(each) === isAfter,
      )) {
        const needsEventTime = followsWatermark(plan) && (!isAfter || plan.spec.kind === 'join')
        if (needsEventTime && this.statement.windows.some(({ isByClock }) => isByClock)) {
          throw plan.sql.errorAt(
            plan.at,
            'one statement cannot wait for both event time and processing time',
          )
        }
        const compiled = await compile(workspace, plan, this.statement.usedColumns).catch(
          (error: unknown) => {
            // The quotes are escaped because DuckDB's message is JSON.
            const name = /Referenced table \\"([^\\]+)/.exec(errorText(error))?.[1]
            throw name
              ? plan.sql.errorAt(plan.at, `the table ${name} is not known here. ${NOT_LATERAL}`)
              : error
          },
        )
        const delays = plan.inputs.map(({ reads }) =>
          reads.windows.size > 0 ? this.windowDelayMs : this.#delayOf(reads),
        )
        const keyPrefix = `lines/${firstNumber + this.stages.length}/`
        const stage = new Stage(workspace, plan, compiled, keyPrefix, Math.max(...delays))
        await stage.create()
        this.stages.push(stage)
      }
    }
  }

  collectors(isChosen: (reads: Reads) => boolean): (() => Promise<void>)[] {
    const probes = this.#probes.filter(({ reads }) => isChosen(reads)).map(({ run }) => run)
    return [...this.stages.flatMap((stage) => stage.collectors(isChosen)), ...probes]
  }

  /** Returns the progress of the windows that the partitions' watermarks allow at the moment. */
  nextProgress(): Progress {
    const { windowed, windowDelayMs } = this
    if (windowed === undefined || windowDelayMs === 0) return windowed?.next ?? NO_PROGRESS
    const { partitions, progress } = windowed
    const before = { ...progress, watermark: shifted(progress.watermark, windowDelayMs) }
    const next = progressOf(partitions, before)
    return next === before
      ? progress
      : { ...next, watermark: shifted(next.watermark, -windowDelayMs) }
  }

  /** Sets a restored watermark after `latestMs` back to the present. Resolves to whether it did. */
  async rewind(latestMs: number, nowMs: number): Promise<boolean> {
    const { windowed } = this
    const { watermark } = windowed?.progress ?? NO_PROGRESS
    if (!windowed || watermark <= latestMs || watermark === LAST_WATERMARK) return false
    // Stored rows of closed windows must go before their windows are open again.
    await windowed.endRestore()
    windowed.progress = { watermark: Math.floor(nowMs) - REWIND_MARGIN_MS, turn: 0 }
    for (const stage of this.stages)
      stage.operator.watermark = this.#watermarkOf(stage, windowed.progress)
    return true
  }

  /** Whether advancing to `to` could produce rows, or show that a record is late. */
  changesAt(to: Progress): boolean {
    const fires = (stage: Stage) => stage.mayFireAt(this.#watermarkOf(stage, to))
    return this.windowed?.changesAt(to) === true || this.stages.some(fires)
  }

  /** Processes the collected rows, and closes windows. Resolves to the late records. */
  async advance(to: Progress, context: ChainContext): Promise<RecordPosition[]> {
    const { statement, windowed } = this
    const nowMs = context.clock.now()
    const passOn = async (isReader: (reads: Reads) => boolean) => {
      if (isReader(statement.reads)) await context.emit()
      for (const collect of this.collectors(isReader)) await collect()
    }
    const downstream: Downstream = {
      isCaughtUp: context.isCaughtUp,
      read: async ({ plan }) => {
        await passOn(({ operators }) => operators.has(plan))
        const window = windowed?.windows.find((each) => each.plan.reads.operators.has(plan))
        await window?.add(windowed?.progress ?? NO_PROGRESS)
      },
      check: (stage) => {
        this.#refuseUnknownRows(stage)
        context.checkMemory()
      },
    }
    const isByEntry = context.expiresEntries
    const hasDelay = [...statement.streams].every(({ watermark }) => watermark?.delayMs !== 0)
    const late: RecordPosition[] = []
    for (const isAfter of [false, true]) {
      for (const stage of this.stages.filter(({ plan }) => isAfterWindows(plan) === isAfter)) {
        const rules = { ttlMs: this.#ttlMsOf(stage.plan), isByEntry, hasDelay }
        await stage.run(nowMs, rules, this.#watermarkOf(stage, to), downstream)
        for (const { slot, offset } of stage.operator.output.late.splice(0))
          late.push([slot, offset])
      }
      for (const window of windowed?.windows ?? []) {
        pushAll(late, await window.takeLate(!isAfter && window.plan.reads.operators.size > 0))
      }
      if (!isAfter) await windowed?.advance(to, () => passOn(({ windows }) => windows.size > 0))
    }
    return [...late, ...this.#late.splice(0)]
  }

  async #createProbes(workspace: Workspace, tables: readonly KeyedTable[]): Promise<void> {
    for (const { late, table } of this.statement.versions) {
      if (late === undefined) continue
      const sql = `SELECT ${RECORD}.slot, ${RECORD}."offset"
        FROM (${await printQuery(workspace.database, late.select)})`
      const keyed = tables.find((each) => each.table === table)
      const run = async () => {
        if (keyed?.forgottenTo === NO_WATERMARK) return
        const [slots = [], offsets = []] = await workspace.numbers(sql)
        for (const [at, slot] of slots.entries())
          if (slot >= 0) this.#late.push([slot, offsets[at]!])
      }
      this.#probes.push({ reads: late.reads, run })
    }
  }

  #watermarkOf({ plan, inputDelayMs }: Stage, { watermark }: Progress): number {
    return followsWatermark(plan)
      ? shifted(watermark, this.windowDelayMs - inputDelayMs)
      : NO_WATERMARK
  }

  #delayOf({ operators }: Reads): number {
    const read = this.stages.filter(({ plan }) => operators.has(plan))
    return Math.max(0, ...read.map(({ outputDelayMs }) => outputDelayMs))
  }

  #ttlMsOf(plan: PlannedOperator): number {
    return plan.forgets && !hasOneKey(plan) ? this.#plan.stateTtlMs : 0
  }

  #refuseUnknownRows({ operator, plan }: Stage): void {
    const { settings, stateTtlMs } = this.#plan
    const mayHaveForgotten = plan.forgets && stateTtlMs > 0
    if (operator.output.unknown === 0 || mayHaveForgotten || !settings.failsOnDataLoss) return
    const reason =
      'a row is updated or deleted that the query has not seen in that form. The topic may lack its beginning, or repeat events'
    const key =
      plan.spec.kind === 'upserts'
        ? ''
        : 'Declare the PRIMARY KEY of the table and reset the query, which forgets its totals, or '
    throw plan.sql.errorAt(
      plan.at,
      `${reason}. ${key}SET 'ottla.fail-on-data-loss' = 'false' to go on`,
    )
  }
}

function isAfterWindows({ inputs }: PlannedOperator): boolean {
  return inputs.some(({ reads }) => reads.isAfterWindows)
}

function shifted(watermark: number, byMs: number): number {
  return watermark === NO_WATERMARK || watermark === LAST_WATERMARK ? watermark : watermark + byMs
}
