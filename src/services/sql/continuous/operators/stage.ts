import { TextTable } from '../output/text-table.ts'
import type { PlannedOperator, Reads } from '../plan/reads.ts'
import { hasOneKey } from '../plan/time-to-live.ts'
import { StoredLines } from '../state/stored-lines.ts'
import type { Store } from '../state/stored-rows.ts'
import type { Workspace } from '../workspace.ts'
import type { Compiled } from './compile.ts'
import { type Event, eventLine, type Operator } from './operator.ts'
import { OutputTable } from './output-table.ts'

/** The callbacks and facts that a running stage needs from its statement. */
export interface Downstream {
  /** Whether the query has read all records that its topics have at the moment. */
  readonly isCaughtUp: boolean
  /** Runs the part of the statement that reads the stage, while the stage's views show rows. */
  read(stage: Stage): Promise<void>
  /** Throws if the query cannot go on. */
  check(stage: Stage): void
}

/** An upper estimate of the bytes of memory that one byte of an operator's input can add. */
export const GROWTH = 12
/** A row with the weight 0, which creates the group of an aggregate without GROUP BY. */
const NO_ROW = Buffer.from('0\t0\t-1\t0\t0\t0\t\t\n')

/** They are stored with the input, so that a replay obeys those of that time. */
interface StageRules {
  readonly ttlMs: number
  readonly isByEntry: boolean
  /** Whether the watermarks stay behind the newest time, so that equal times are ahead of them. */
  readonly hasDelay: boolean
}

/** A running operator, with its waiting input, its stored state and the table of its output. */
export class Stage {
  readonly plan: PlannedOperator
  readonly operator: Operator
  readonly layout: string
  /** How far the event times of the input and output can be behind the sources' watermark. */
  readonly inputDelayMs: number
  readonly outputDelayMs: number
  /** The operator's memory at the last measurement, and the most that it may have gained since. */
  sizeBytes = 0
  growthBytes = 0
  readonly #queries: readonly string[]
  readonly #input: TextTable
  readonly #output: OutputTable
  readonly #stored: StoredLines
  readonly #isTotal: boolean

  constructor(
    workspace: Workspace,
    plan: PlannedOperator,
    compiled: Compiled,
    keyPrefix: string,
    inputDelayMs: number,
  ) {
    this.plan = plan
    this.operator = compiled.operator
    this.layout = compiled.layout
    this.inputDelayMs = inputDelayMs + this.operator.waitMs
    this.outputDelayMs = this.inputDelayMs + (compiled.delayMs ?? 0)
    this.#queries = compiled.queries
    this.#input = new TextTable(workspace, `${plan.name}_input`)
    this.#output = new OutputTable(workspace, plan, compiled)
    this.#stored = new StoredLines(keyPrefix)
    this.#isTotal = plan.spec.kind === 'aggregate' && hasOneKey(plan)
  }

  async create(): Promise<void> {
    await this.#input.create()
    await this.#output.create()
    for (const collect of this.collectors(() => true)) await collect()
  }

  /** Returns a function for each chosen input, which queues the rows that its views show. */
  collectors(isChosen: (reads: Reads) => boolean): (() => Promise<void>)[] {
    return this.#queries
      .filter((_, side) => isChosen(this.plan.inputs[side]!.reads))
      .map((query) => () => this.#input.add(query))
  }

  mayFireAt(watermark: number): boolean {
    const { operator } = this
    return watermark > operator.watermark && (!this.#input.isEmpty || operator.firesAt(watermark))
  }

  /** Whether it is an aggregate without GROUP BY that has not given its one row yet. */
  get lacksRow(): boolean {
    return this.#isTotal && this.operator.rowCount === 0
  }

  /** Processes the rows that were collected, and then advances the operator's watermark. */
  async run(
    nowMs: number,
    { ttlMs, isByEntry, hasDelay }: StageRules,
    watermark: number,
    downstream: Downstream,
  ): Promise<void> {
    const { operator } = this
    const needsRow = () => downstream.isCaughtUp && this.lacksRow
    if (this.#input.isEmpty && watermark <= operator.watermark && !needsRow()) return
    const isTotal = this.#isTotal
    const clock: Event = ['clock', nowMs, isTotal ? 0 : ttlMs, isTotal, isByEntry, hasDelay]
    const passOn = async () => {
      const rows = operator.output.take()
      if (rows.length > 0) await this.#output.show(rows, () => downstream.read(this))
    }
    const read = async (lines: Buffer) => {
      this.#stored.append(lines)
      for (const _ of operator.read(lines)) await passOn()
      this.growthBytes += GROWTH * lines.length
      downstream.check(this)
    }
    await read(Buffer.from(eventLine(clock)))
    for await (const lines of this.#input.takeJoined()) await read(lines)
    if (needsRow()) await read(NO_ROW)
    await read(Buffer.from(eventLine(['watermark', Math.max(watermark, operator.watermark)])))
    await passOn()
  }

  measure(): void {
    this.sizeBytes = this.operator.sizeBytes()
    this.growthBytes = 0
  }

  /** Replays a record of the state topic. The output is dropped: an earlier run has written it. */
  restore(key: string, value: Buffer, mayLackStart: boolean): void {
    const lines = this.#stored.restore(key, value, mayLackStart)
    if (lines === undefined) return
    for (const _ of this.operator.read(lines)) this.operator.output.clear()
    this.operator.output.clear()
  }

  save(store: Store, isWhole: boolean): Promise<void> {
    return this.#stored.save(() => this.operator.snapshot(), store, isWhole)
  }
}
