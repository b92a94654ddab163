import { keyOfPartition } from '../../../base/partition-key.ts'
import type { Disk } from '../../../env/env.ts'
import type { Checkpoints } from '../checkpoints/checkpoints.ts'
import { findWalFiles, type WalFrame, walFrames } from './reader.ts'

/** Which logs the write-ahead log knows. A start needs that before it opens them. */
export class LoggedFolders {
  /** The `keyOfPartition` of each log that has batches. */
  readonly withBatches = new Set<string>()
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

  add({ entries = [], folders = [] }: WalFrame): void {
    for (const { topicId, partition } of entries)
      this.withBatches.add(keyOfPartition(topicId, partition))
    for (const { folder, topicId } of folders) this.topicIds.set(folder, topicId)
  }

  /** Drops the ids of deleted topics whose name a later one has. A summary is always of the latest. */
  dropReplaced({ summaries, areSummariesCurrent }: Checkpoints): void {
    for (const [folder, topicId] of areSummariesCurrent ? this.topicIds : []) {
      if ((summaries.get(folder)?.topicId ?? topicId) !== topicId) this.topicIds.delete(folder)
    }
  }
}
