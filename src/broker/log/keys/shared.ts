import type { Disk } from '../../../env/env.ts'
import { SerialQueue } from '../serial-queue.ts'
import { BatchEntries } from './batch-entries.ts'
import { ResentBatches } from './resent-batches.ts'
import { RunFiles } from './run-files.ts'

/** What the key indexes of a broker share, so that its limits do not grow with their number. */
export class SharedByIndexes {
  readonly files: RunFiles
  readonly batch = new BatchEntries()
  readonly resent = new ResentBatches()
  /** Slices of reading logs into their indexes. */
  readonly catchUps = new SerialQueue()
  /** Apart, so that runs do not pile up behind a merge that takes minutes. */
  readonly smallMerges = new SerialQueue()
  readonly largeMerges = new SerialQueue()
  /** The topics without an index about whose conditional appends the broker has warned. */
  readonly warnedTopics = new Set<string>()
  indexCount = 0
  nextTablesId = 0
  /** In all memtables. */
  heldEntries = 0

  constructor(disk: Disk) {
    this.files = new RunFiles(disk)
  }
}
