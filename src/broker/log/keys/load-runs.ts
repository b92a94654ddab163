import { ErrorCode, KafkaError } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import type { Disk } from '../../../env/env.ts'
import { crcOf, lastOffsetOf } from '../../../records/batch.ts'
import { Run } from './run.ts'
import { DamagedRun, readSummary } from './run-format.ts'
import { type RunName, runNamesIn } from './run-names.ts'
import type { Build } from './run-store.ts'

type Place = Omit<Build, 'tables'>

/**
 * Returns the runs that describe the log from its start on, up to `validTo` at most, and removes
 * all others: those that a crash has left behind, that are damaged, or that describe other records.
 */
export async function loadRuns(place: Place, validTo: number): Promise<Run[]> {
  const { context, log } = place
  const { disk, logger } = context.env
  const names = runNamesIn(disk.list(log.directory))
  const end = Math.min(validTo, log.logEndOffset)
  const usable = names.filter(({ to }) => to <= end)
  const runs: Run[] = []
  try {
    for (const name of chainOf(usable, log.logStartOffset)) {
      runs.push(await openRun(place, name, runs[0]))
    }
  } catch (error) {
    if (!(error instanceof DamagedRun)) throw error
    logger.warn({ reason: error.message }, 'a file of the key index is unusable; it is rebuilt')
  }
  const partitionCount = place.source.partitionCount()
  if (runs.some(({ summary }) => summary.end.flaws.partitionCount !== partitionCount)) {
    const fields = { topic: log.topic, partition: log.partition, partitionCount }
    logger.info(fields, 'the key index is built again, to check the partition of each key')
    runs.length = 0
  }
  while (runs.length > 0 && !(await endsAsLog(place, runs.at(-1)!))) runs.pop()
  place.throwIfStopped()
  await removeRuns(disk, log.directory, runs)
  return runs
}

/** Removes the files of an index, durably. */
export async function removeRuns(disk: Disk, directory: string, kept: readonly Run[] = []) {
  const paths = runNamesIn(disk.list(directory)).map(({ name }) => `${directory}/${name}`)
  const unwanted = paths.filter((path) => !kept.some((run) => run.path === path))
  for (const path of unwanted) await disk.remove(path)
  if (unwanted.length > 0) await disk.syncDirectory(directory)
}

/** Chooses consecutive index files from the log start on, merged ones before their inputs. */
function chainOf(names: readonly RunName[], logStartOffset: number): RunName[] {
  const widestFirst = names.toSorted((a, b) => b.to - a.to || b.from - a.from)
  const chain: RunName[] = []
  let next = widestFirst.find(({ from, to }) => from <= logStartOffset && to > logStartOffset)
  while (next !== undefined) {
    chain.push(next)
    const end = next.to
    next = widestFirst.find(({ from, to }) => from === end && to > end)
  }
  return chain
}

async function openRun(place: Place, { name, from, to }: RunName, first: Run | undefined) {
  const { context, log, throwIfStopped } = place
  const path = `${log.directory}/${name}`
  throwIfStopped()
  const file = context.env.disk.open(path, 'read')
  try {
    const summary = await readSummary(file)
    const hasSameSecret = first?.summary.secret.equals(summary.secret) ?? true
    if (summary.from !== from || summary.to !== to || !hasSameSecret) {
      throw new DamagedRun(path, 'it belongs elsewhere')
    }
    return new Run(context.keyIndexes.files, path, summary, file.sizeBytes())
  } finally {
    file.close()
  }
}

/**
 * Reports whether the log still has the batch with which the run ends, and thus those before it. A
 * release that knows no index may have truncated the log.
 */
async function endsAsLog(
  { log, source, throwIfStopped }: Place,
  { to, summary }: Run,
): Promise<boolean> {
  throwIfStopped()
  const { leaderEpoch, batchCrc } = summary.end
  const epoch = log.epochAt(to - 1)
  if (epoch >= 0 && leaderEpoch >= 0 && epoch !== leaderEpoch) return false
  // The batch is not compared if compaction may have changed it, or if it is only in the bucket.
  if (to <= log.localLogStartOffset || log.config['cleanup.policy'].includes('compact')) return true
  try {
    const { chunks } = await source.read(to - 1, 1)
    const [batch] = chunks
    const isSame =
      batch !== undefined && lastOffsetOf(batch, 0) === to - 1 && crcOf(batch, 0) === batchCrc
    bigBuffers.releaseAll(chunks)
    return isSame
  } catch (error) {
    if (error instanceof KafkaError && error.code === ErrorCode.CORRUPT_MESSAGE) return true
    throw error
  }
}
