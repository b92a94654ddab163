import type { Stream } from '../input/stream.ts'
import type { StreamPartition } from '../input/stream-partition.ts'
import type { TextTable } from '../output/text-table.ts'
import type { StatementPlan } from '../plan/plan.ts'
import { firstOpenStart, LAST_WATERMARK } from '../plan/window-spec.ts'
import type { Progress } from '../state/checkpoint.ts'
import type { Workspace } from '../workspace.ts'
import { FixedWindows } from './fixed-windows.ts'
import { SessionWindows } from './session-windows.ts'
import { NO_PROGRESS } from './watermarks.ts'
import type { WindowRows } from './window-rows.ts'

/** A statement that runs once over the rows of the windows that close. */
export class WindowedStatement {
  readonly plan: StatementPlan
  /** Each comes after those that it reads. */
  readonly windows: readonly WindowRows[]
  progress = NO_PROGRESS
  readonly #streams: readonly Stream[]
  #isSorted = false

  constructor(
    workspace: Workspace,
    texts: TextTable,
    plan: StatementPlan,
    streams: readonly Stream[],
    index: number,
  ) {
    this.plan = plan
    this.#streams = streams.filter(({ table }) => plan.streams.has(table))
    this.windows = plan.windows.map((window, at) => {
      const keyPrefix = `rows/${index}/${at}/`
      const context = { workspace, texts, plan: window, usedColumns: plan.usedColumns, keyPrefix }
      const { spec } = window.call
      return spec.kind === 'fixed'
        ? new FixedWindows(context, spec)
        : new SessionWindows(context, spec)
    })
  }

  get partitions(): StreamPartition[] {
    return this.#streams.flatMap(({ partitions }) => partitions)
  }

  get layout(): string {
    const topics = this.#streams.map(({ table }) => table.topic).join(', ')
    return `${this.windows.map(({ layout }) => layout).join(' and ')} over ${topics}`
  }

  async create(): Promise<void> {
    for (const window of this.windows) {
      await window.create(this.progress)
      await window.defineView(false)
    }
  }

  /** The start of the first open window that a restart would rebuild from this stream. */
  openFrom(stream: Stream): number {
    const starts = this.windows.map((window) =>
      window instanceof FixedWindows &&
      !window.stored &&
      window.plan.reads.streams.has(stream.table)
        ? firstOpenStart(window.spec, this.progress.watermark)
        : LAST_WATERMARK,
    )
    return Math.min(...starts)
  }

  /** Whether a window would close, or a record could turn out to be late. */
  changesAt(to: Progress): boolean {
    return this.windows.some(
      (window) =>
        !(window instanceof FixedWindows) ||
        firstOpenStart(window.spec, this.progress.watermark) !==
          firstOpenStart(window.spec, to.watermark),
    )
  }

  /** Forgets the rows and the late records that a restart has found of closed windows. */
  async endRestore(): Promise<void> {
    for (const window of this.windows) {
      window.stored?.endRestore()
      await window.close(this.progress, this.progress)
      await window.release(this.progress)
      await window.takeLate(false)
    }
  }

  /** `emit` runs the statement, if any window closes. */
  async advance(to: Progress, emit: () => Promise<void>): Promise<void> {
    if (!this.#isSorted && this.partitions.length > 1) {
      for (const window of this.windows) await window.defineView(true)
      this.#isSorted = true
    }
    const closing: WindowRows[] = []
    for (const window of this.windows) {
      const inputs = [...window.plan.reads.windows].map(({ name }) => name)
      if (closing.some(({ plan }) => inputs.includes(plan.name))) await window.add(this.progress)
      if (await window.close(this.progress, to)) closing.push(window)
    }
    if (closing.length > 0) await emit()
    for (const window of closing) await window.release(to)
    this.progress = to
  }
}
