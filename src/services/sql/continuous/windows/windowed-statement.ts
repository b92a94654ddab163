import type { Stream } from '../input/stream.ts'
import type { StreamPartition } from '../input/stream-partition.ts'
import type { TextTable } from '../output/text-table.ts'
import type { StatementPlan } from '../plan/plan.ts'
import { firstOpenEnd, LAST_WATERMARK } from '../plan/window-spec.ts'
import type { Progress } from '../state/checkpoint.ts'
import type { Workspace } from '../workspace.ts'
import { FixedWindows } from './fixed-windows.ts'
import { SessionWindows } from './session-windows.ts'
import { LAST_TURN, NO_PROGRESS, progressOf } from './watermarks.ts'
import type { WindowRows } from './window-rows.ts'

/** A statement that runs once over the rows of the windows that close. */
export class WindowedStatement {
  readonly plan: StatementPlan
  /** The window functions, each after those that it reads. */
  readonly windows: readonly WindowRows[]
  progress = NO_PROGRESS
  readonly isByClock: boolean
  readonly #streams: readonly Stream[]
  /** The time of the clock at which windows by processing time were last due. */
  #clock = NO_PROGRESS
  #isSorted = false

  constructor(
    workspace: Workspace,
    texts: TextTable,
    plan: StatementPlan,
    streams: readonly Stream[],
    index: number,
  ) {
    this.plan = plan
    this.isByClock = plan.windows.some(({ isByClock }) => isByClock)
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

  /** The partitions whose watermarks close the windows. */
  get partitions(): StreamPartition[] {
    return this.isByClock ? [] : this.#streams.flatMap(({ partitions }) => partitions)
  }

  /** The progress that is possible at the moment. It is `progress` itself if there is none. */
  get next(): Progress {
    const partitions = this.#streams.flatMap((stream) => stream.partitions)
    if (!this.isByClock || partitions.every(({ feed }) => feed.isAtEnd)) {
      return progressOf(partitions, this.progress)
    }
    return this.#clock.watermark > this.progress.watermark ? this.#clock : this.progress
  }

  /** Notes the time of the clock if a window is due. So a quiet query commits nothing. */
  async readClock(nowMs: number): Promise<void> {
    const to = { watermark: Math.floor(nowMs) - 1, turn: LAST_TURN }
    for (const window of this.isByClock ? this.windows : []) {
      if (await window.isDue(this.progress, to)) this.#clock = to
    }
  }

  get layout(): string {
    const topics = this.#streams.map(({ table }) => table.topic).join(', ')
    return `${this.windows.map(({ layout }) => layout).join(' and ')} over ${topics}`
  }

  /** Rejects with `SqlError` if equal windows would close at different times. */
  async create(): Promise<void> {
    for (const window of this.windows) {
      await window.create(this.progress)
      await window.defineView(false)
      const { call, isByClock, isOfWindows } = window.plan
      const isMixed = !isOfWindows && isByClock !== this.isByClock
      if (isMixed || window.timeZone !== this.windows[0]?.timeZone) {
        const kinds = isMixed ? 'event time and processing time' : 'TIMESTAMP and TIMESTAMP_LTZ'
        throw call.sql.errorAt(call.at, `one statement cannot have windows over both ${kinds}`)
      }
    }
  }

  /** Returns the start of the first open window that a restart would rebuild from this stream. */
  openFrom(stream: Stream): number {
    const starts = this.windows.map((window) =>
      window instanceof FixedWindows &&
      !window.stored &&
      window.plan.reads.streams.has(stream.table)
        ? window.openFrom(this.progress)
        : LAST_WATERMARK,
    )
    return Math.min(...starts)
  }

  /** Whether a window may close, or a record could turn out to be late. */
  changesAt(to: Progress): boolean {
    return this.windows.some(
      (window) =>
        !(window instanceof FixedWindows) ||
        window.timeZone !== undefined ||
        firstOpenEnd(window.spec, this.progress.watermark) !==
          firstOpenEnd(window.spec, to.watermark),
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

  /** Advances to `to`. If any window closes, it calls `emit`, which runs the statement. */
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
