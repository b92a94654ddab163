import { SerialQueue } from '../../../base/serial-queue.ts'
import type { Run } from './run.ts'
import { type Build, rewriteRuns, storeFrozen } from './run-store.ts'

/** A memtable is written with this many entries, which with its last batch take 4 MiB. */
const MEMTABLE_ENTRIES = 120 * 1024
/** Above this many entries in all memtables, those with more than their share are written. */
const SHARED_ENTRIES = 1024 * 1024
/** The most log bytes that a memtable covers, and that a start must therefore read again. */
const MEMTABLE_LOG_BYTES = 64 * 1024 * 1024
const LARGE_MERGE_ENTRIES = 4 * 1024 * 1024
/** A merge that has failed is retried after this many times the time that it has run. */
const PAUSE_FACTOR = 10

/** Handles an error, and resolves when the work may be retried, after `pauseMs` at the earliest. */
type Failed = (error: unknown, pauseMs?: number) => Promise<void>

/** Writes the memtables of one index to sorted files (runs), and merges and trims those. */
export class IndexMaintenance {
  readonly #build: Build
  readonly #failed: Failed
  readonly #stores = new SerialQueue()
  readonly #running = new Set<Promise<unknown>>()
  #isStoring = false
  #isStopped = false
  /** Compaction has removed records below this offset. The runs in `#unswept` still list them. */
  #compactedTo = 0
  readonly #unswept = new Set<Run>()

  constructor(build: Build, failed: Failed) {
    this.#build = build
    this.#failed = failed
  }

  /** The unwritten entries as a share of their limit. Above 1, no more entries should be added. */
  get backlog(): number {
    const { tables, context } = this.#build
    if (tables.frozen.length === 0) return 0
    const own = tables.heldEntries / (8 * MEMTABLE_ENTRIES)
    return Math.max(own, context.keyIndexes.heldEntries / (4 * SHARED_ENTRIES))
  }

  /** Starts to write the active memtable if that is due. Must be called after each batch. */
  added(): void {
    const { tables, context, log } = this.#build
    const { count, logBytes } = tables.active
    const { heldEntries, indexCount } = context.keyIndexes
    const isDue =
      logBytes >= Math.min(MEMTABLE_LOG_BYTES, log.config['segment.bytes']) ||
      (heldEntries > SHARED_ENTRIES && count * indexCount > SHARED_ENTRIES)
    if (count >= MEMTABLE_ENTRIES || (isDue && tables.frozen.length === 0)) this.storeSoon()
  }

  storeSoon(): void {
    this.#build.tables.freeze()
    if (!this.#isStoring) void this.#keepStoring()
  }

  async #keepStoring(): Promise<void> {
    this.#isStoring = true
    while (!this.#isStopped && this.#build.tables.frozen.length > 0) {
      await this.store().catch(this.#failed)
    }
    this.#isStoring = false
  }

  /** Writes the memtables that are frozen now. Rejects if that fails. */
  store(): Promise<void> {
    const { tables, context, throwIfStopped } = this.#build
    const wanted = [...tables.frozen]
    return this.#stores.run(async () => {
      for (const frozen of wanted) {
        if (tables.frozen[0] !== frozen) continue
        await context.keyIndexes.stores.run(() => {
          throwIfStopped()
          return this.#track(storeFrozen(this.#build, frozen))
        })
        this.review()
      }
    })
  }

  compacted(to: number): void {
    this.#compactedTo = Math.max(this.#compactedTo, to)
    for (const run of this.#build.tables.runs) if (run.from < to) this.#unswept.add(run)
    this.review()
  }

  /** Starts the merges, rewrites and deletions of runs that are due. */
  review(): void {
    const { tables, log } = this.#build
    const [first] = tables.runs
    if (this.#isStopped || first === undefined) return
    if (!first.isBusy && first.to <= log.logStartOffset) {
      void this.#drop(first)
      this.review()
      return
    }
    // Only runs below the high watermark are merged, since a truncation discards whole runs.
    const { highWatermark, logStartOffset } = log
    const merged = runsToMerge(tables.runs.filter(({ to }) => to <= highWatermark))
    if (merged !== undefined) void this.#rewrite(merged)
    if (!first.isBusy && 2 * logStartOffset > first.from + first.to) void this.#rewrite([first])
    for (const run of this.#unswept) if (!run.isBusy) void this.#rewrite([run])
  }

  async #drop(run: Run): Promise<void> {
    const { tables, context } = this.#build
    tables.replace([run])
    tables.from = Math.max(tables.from, run.to)
    this.#unswept.delete(run)
    await this.#track(context.env.disk.remove(run.path)).catch(this.#failed)
  }

  async #rewrite(runs: readonly Run[]): Promise<void> {
    const { context, tables, throwIfStopped } = this.#build
    const { smallMerges, largeMerges } = context.keyIndexes
    const count = runs.reduce((sum, run) => sum + run.count, 0)
    for (const run of runs) run.isBusy = true
    const { clock } = context.env
    let startMs = clock.monotonicMs()
    let unswept: Run[] = []
    try {
      await (count < LARGE_MERGE_ENTRIES ? smallMerges : largeMerges).run(async () => {
        throwIfStopped()
        startMs = clock.monotonicMs()
        unswept = runs.filter((run) => this.#unswept.delete(run))
        await this.#track(
          rewriteRuns(this.#build, runs, unswept.length > 0 ? this.#compactedTo : 0),
        )
      })
    } catch (error) {
      for (const run of unswept) this.#unswept.add(run)
      await this.#failed(error, PAUSE_FACTOR * (clock.monotonicMs() - startMs))
    }
    for (const run of runs) run.isBusy = false
    // Runs are still marked if the rewrite failed or another compaction has ended meanwhile.
    if (runs.filter((run) => this.#unswept.delete(run)).length > 0) {
      const successor = tables.runs.find(({ to }) => to >= runs.at(-1)!.to)
      if (successor !== undefined) this.#unswept.add(successor)
    }
    this.review()
  }

  async #track(work: Promise<void>): Promise<void> {
    this.#running.add(work)
    await work.finally(() => this.#running.delete(work))
  }

  /** Stops the background work, and waits for it. `throwIfStopped` must throw from now on. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.allSettled(this.#running)
  }
}

/** This many runs of similar size become one, so an entry is written log8(n) times. */
const MERGED_AT_ONCE = 8
/** A run is similar in size to the largest run unless that is this many times as large. */
const SIMILAR = 5
/** Runs with fewer entries than this all count as equal in size. */
const MIN_COUNT = 1024

interface Candidate {
  readonly count: number
  readonly isBusy: boolean
}

/**
 * Chooses neighbouring runs to merge; undefined if there are none. Runs form levels of falling
 * size, oldest first. Small ones between two large ones belong to their level, so that none is left
 * over.
 */
export function runsToMerge<Run extends Candidate>(runs: readonly Run[]): Run[] | undefined {
  for (let start = 0; runs.length - start >= MERGED_AT_ONCE;) {
    const sizes = runs.slice(start).map(({ count }) => Math.max(count, MIN_COUNT))
    const largest = sizes.reduce((a, b) => Math.max(a, b))
    const end = start + sizes.findLastIndex((size) => size * SIMILAR > largest) + 1
    for (let from = start; from + MERGED_AT_ONCE <= end; from += MERGED_AT_ONCE) {
      const chosen = runs.slice(from, from + MERGED_AT_ONCE)
      if (!chosen.some(({ isBusy }) => isBusy)) return chosen
    }
    start = end
  }
  return undefined
}
