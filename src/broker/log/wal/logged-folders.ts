import { keyOfPartition } from '../../../base/partition-key.ts'
import type { Disk } from '../../../env/env.ts'
import { baseOffsetOf, lastOffsetOf } from '../../../records/batch.ts'
import type { Checkpoints } from '../checkpoints/checkpoints.ts'
import type { OffsetRange } from '../scrub/damaged-offsets.ts'
import { batchesOf } from './format.ts'
import { findWalFiles, type WalFrame, walFrames } from './reader.ts'

/** What the write-ahead log has of one partition. */
export interface LoggedOffsets {
  /** The `keyOfPartition`. */
  readonly key: string
  /** Runs of consecutive offsets, in ascending order. */
  readonly runs: OffsetRange[]
  /** The end of the batches that follow a damaged frame, or 0. A gap before them is a loss. */
  endBehindDamage: number
}

export const NOTHING_LOGGED: LoggedOffsets = { key: '', runs: [], endBehindDamage: 0 }

/** Which logs the write-ahead log knows. A start needs that before it opens them. */
export class LoggedFolders {
  /** The offsets of each log that has batches, by its `keyOfPartition`. */
  readonly offsets = new Map<string, LoggedOffsets>()
  isDamaged = false
  /** The latest topic id of each folder that has one in the write-ahead log. */
  readonly topicIds = new Map<string, string>()

  async read(
    disk: Disk,
    directory: string,
    checkpoints: Checkpoints,
    framesOf = walFrames,
  ): Promise<void> {
    for (const file of findWalFiles(disk, directory)) {
      for await (const frame of framesOf(disk, file)) this.add(frame)
    }
    this.dropReplaced(checkpoints)
  }

  offsetsOf(key: string): LoggedOffsets {
    return this.offsets.get(key) ?? NOTHING_LOGGED
  }

  /** Must be called for all frames, oldest first. */
  add({ entries, folders = [] }: WalFrame): void {
    this.isDamaged ||= entries === undefined
    for (const { topicId, partition, batches } of entries ?? []) {
      const key = keyOfPartition(topicId, partition)
      const logged = this.offsets.getOrInsertComputed(key, () => ({
        key,
        runs: [],
        endBehindDamage: 0,
      }))
      for (const batch of batchesOf(batches)) {
        const to = lastOffsetOf(batch, 0) + 1
        addRun(logged.runs, { from: baseOffsetOf(batch, 0), to })
        if (this.isDamaged) logged.endBehindDamage = Math.max(logged.endBehindDamage, to)
      }
    }
    for (const { folder, topicId } of folders) this.topicIds.set(folder, topicId)
  }

  /** Drops the ids of deleted topics whose name a later one has. A summary is always of the latest. */
  dropReplaced({ summaries, areSummariesCurrent }: Checkpoints): void {
    for (const [folder, topicId] of areSummariesCurrent ? this.topicIds : []) {
      if ((summaries.get(folder)?.topicId ?? topicId) !== topicId) this.topicIds.delete(folder)
    }
  }
}

/** Adds offsets to the runs. They may be lower than the last, since `storeTails` fills gaps. */
function addRun(runs: OffsetRange[], { from, to }: OffsetRange): void {
  const end = runs.findLastIndex((run) => run.from <= to) + 1
  const start = runs.findLastIndex((run) => run.to < from) + 1
  runs.splice(start, end - start, {
    from: Math.min(from, runs[start]?.from ?? from),
    to: Math.max(to, runs[end - 1]?.to ?? to),
  })
}

/** Yields the consecutive batches of one log that begin at `from`, and end at or below `to`. */
export async function* loggedBatches(
  disk: Disk,
  directory: string,
  key: string,
  from: number,
  to: number,
): AsyncGenerator<Buffer> {
  let next = from
  for (const file of findWalFiles(disk, directory)) {
    for await (const { entries = [] } of walFrames(disk, file)) {
      const own = entries.filter((each) => keyOfPartition(each.topicId, each.partition) === key)
      for (const batch of own.flatMap(({ batches }) => [...batchesOf(batches)])) {
        if (baseOffsetOf(batch, 0) !== next) continue
        next = lastOffsetOf(batch, 0) + 1
        if (next > to) return
        yield batch
      }
    }
  }
}
