import { KafkaError } from '#protocol'
import { DiskError, type DiskFile } from '../../../env/env.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import type { LogContext } from '../log-context.ts'
import { type Entries, TOMBSTONE } from './entries.ts'
import { eachBatchIn, type IndexedLog, type KeySource } from './indexed-log.ts'
import { type Output, writeMemtable, writeMerged } from './merge.ts'
import { Run } from './run.ts'
import { runName } from './run-names.ts'
import { RunScanner } from './run-scanner.ts'
import { type RunPlan, RunWriter } from './run-writer.ts'
import { Survivors } from './survivors.ts'
import type { Frozen, Tables } from './tables.ts'

const READ_BYTES = 1024 * 1024

/** What background work needs of one index, from the loading of its files until it is discarded. */
export interface Build {
  readonly context: LogContext
  readonly log: IndexedLog
  readonly source: KeySource
  readonly tables: Tables
  /** Throws once the index has been discarded. */
  readonly throwIfStopped: () => void
}

interface NewRun {
  readonly plan: RunPlan
  readonly maxCount: number
  readonly maxKeyCount: number
  readonly fill: (writer: RunWriter) => Promise<void>
}

/** Writes the oldest frozen memtable to a sorted file, a run. */
export async function storeFrozen(build: Build, { table, end }: Frozen): Promise<void> {
  const { context, log, tables, throwIfStopped } = build
  const { from, to, count } = table
  const aborted = table.aborted.filter((start) => start < from)
  const plan = { from, to, secret: tables.hasher.secret, end, aborted }
  const keeps = filterOf(table.aborted)
  const fill = async (writer: RunWriter) => {
    await writeMemtable(table, { writer, keeps, throwIfStopped })
    // The log is synced first: after a power failure, other records could get the indexed offsets.
    if (log.durableOffset < to) await log.flush()
  }
  await writeRun(build, { plan, maxCount: count, maxKeyCount: count, fill }, [], (run) =>
    tables.stored(run),
  )
  await context.env.disk.syncDirectory(log.directory)
}

/**
 * Replaces neighbouring runs with one that lacks the entries of aborted and deleted records, and of
 * those that compaction has removed below `compactedTo`.
 */
export async function rewriteRuns(build: Build, runs: readonly Run[], compactedTo: number) {
  const { context, log, tables, throwIfStopped } = build
  const { disk } = context.env
  const first = runs[0]!
  const { to, secret, end } = runs.at(-1)!.summary
  const from = Math.min(Math.max(first.from, log.logStartOffset), to - 1)
  // A merge can take gigabytes, and must not be what fills the disk.
  const sizeBytes = runs.reduce((sum, run) => sum + run.sizeBytes, 0)
  if ((await disk.space(log.directory)).freeBytes < 2 * sizeBytes) {
    throw new DiskError('ENOSPC', first.path, 'merge')
  }
  if (from > first.from) tables.from = Math.max(tables.from, from)
  const allAborted = runs.flatMap(({ aborted }) => aborted)
  const { compactionCount } = tables
  const remains = await remainsIn(build, from, Math.min(to, compactedTo))
  // The entry of a tombstone outlasts those of the records that it has deleted. Older runs may
  // still have them, and so may these if compaction has gone on while the log was read.
  const older = tables.runs.filter((run) => run.to <= first.from)
  const isOutdated = compactionCount !== tables.compactionCount
  const mayHideOthers = (entries: Entries, index: number) =>
    (entries.flagsAt(index) & TOMBSTONE) !== 0 &&
    (isOutdated || older.some((run) => run.mayHave(entries.hashAt(index))))
  const isLeft = (entries: Entries, index: number) => {
    const offset = entries.offsetAt(index)
    return offset >= from && ((remains?.(offset) ?? true) || mayHideOthers(entries, index))
  }
  const keeps = filterOf(allAborted, from > first.from || remains ? isLeft : undefined)
  const fill = async (writer: RunWriter) => {
    const files: DiskFile[] = []
    try {
      for (const { path } of runs) files.push(disk.open(path, 'read'))
      const inputs = runs.map(({ summary }, index) => new RunScanner(files[index]!, summary))
      await writeMerged(inputs, { writer, keeps, throwIfStopped })
    } finally {
      for (const file of files) file.close()
    }
  }
  const plan = { from, to, secret, end, aborted: allAborted.filter((start) => start < first.from) }
  const maxCount = runs.reduce((sum, { count }) => sum + count, 0)
  const maxKeyCount = runs.reduce((sum, { summary }) => sum + summary.keyCount, 0)
  const made = await writeRun(build, { plan, maxCount, maxKeyCount, fill }, runs, (run) =>
    tables.replace(runs, run),
  )
  await disk.syncDirectory(log.directory)
  for (const { path } of runs) if (path !== made.path) await disk.remove(path)
}

function filterOf(aborted: readonly number[], isLeft?: Output['keeps']): Output['keeps'] {
  if (aborted.length === 0 && isLeft === undefined) return undefined
  const starts = new Set(aborted)
  return (entries: Entries, index: number) =>
    !starts.has(entries.transactionAt(index)) && (isLeft?.(entries, index) ?? true)
}

/** Reads which of the offsets in [from, to) the log still has. Other offsets count as present. */
async function remainsIn(
  { context, log, source, throwIfStopped }: Build,
  from: number,
  to: number,
) {
  const start = Math.max(from, log.localLogStartOffset)
  if (start >= to) return undefined
  const survivors = new Survivors()
  const budget = new TimeBudget(context.env.clock)
  let end = start
  try {
    while (end < to) {
      const slice = await source.read(end, READ_BYTES)
      if (slice.nextOffset <= end) break
      await eachBatchIn(slice, budget, (bytes, at) => {
        throwIfStopped()
        survivors.addBatch(bytes, at, context.decompressionLimits)
      })
      end = slice.nextOffset
    }
  } catch (error) {
    // A failed read is ignored: surplus entries only take space until the next compaction.
    if (!(error instanceof KafkaError)) throw error
  }
  survivors.finish()
  return (offset: number) => offset < start || offset >= end || survivors.has(offset)
}

/** Writes a run to a temporary file, then renames it and calls `use` in the same tick. */
async function writeRun(
  { context, log, throwIfStopped }: Build,
  { plan, maxCount, maxKeyCount, fill }: NewRun,
  replaced: readonly Run[],
  use: (run: Run) => void,
): Promise<Run> {
  const { disk } = context.env
  const { files } = context.keyIndexes
  const path = `${log.directory}/${runName(plan.from, plan.to)}`
  await disk.whenWritable?.(log.directory)
  throwIfStopped()
  const file = disk.open(`${path}.tmp`, 'create')
  try {
    file.truncate(0)
    const writer = new RunWriter(file, maxCount, maxKeyCount)
    await fill(writer)
    const run = new Run(files, path, await writer.finish(plan), writer.sizeBytes)
    file.close()
    throwIfStopped()
    // A replaced run may have the same name, and Windows does not replace open files.
    for (const old of replaced) files.close(old)
    disk.rename(file.path, path)
    use(run)
    return run
  } catch (error) {
    file.close()
    await disk.remove(file.path)
    throw error
  }
}
