import type { Log } from '../log.ts'
import type { LogContext } from '../log-context.ts'
import type { EndedTransaction } from '../producers/producer-state.ts'
import type { Cleanable } from './cleanable.ts'
import {
  type Cleaned,
  type CleanedFile,
  CleaningEnded,
  type CleaningJob,
  type CleaningResources,
  segmentOf,
} from './cleaning-job.ts'
import type { Expiry } from './kept-tombstones.ts'
import type { RunJob } from './run-job.ts'

export interface CleaningOptions {
  readonly context: LogContext
  readonly log: Log
  readonly cleanable: Cleanable
  /** The number of truncations of the log when `cleanable` was determined. */
  readonly cutCount: number
  readonly expiry: Expiry
  readonly resources: CleaningResources
  /** Rewrites the segments, on another thread if there is one. */
  readonly runJob: RunJob
  readonly isStopping: () => boolean
}

/** Compacts one log. This is the part that needs access to the log itself. */
export class Cleaning {
  readonly #options: CleaningOptions

  constructor(options: CleaningOptions) {
    this.#options = options
  }

  async run(): Promise<Cleaned> {
    const { log, cleanable, cutCount, runJob } = this.#options
    if (cutCount !== log.cutCount) throw new CleaningEnded()
    await log.compaction.prepare(cleanable.endOffset)
    const job = this.#jobOf(await this.#findAborted())
    return runJob(job, (file) => this.#putInPlace(file))
  }

  #jobOf(aborted: readonly EndedTransaction[]): CleaningJob {
    const { context, log, cleanable, expiry, resources } = this.#options
    return {
      directory: log.directory,
      segments: cleanable.segments.map(({ baseOffset, sizeBytes, createdMs }) => ({
        baseOffset,
        sizeBytes,
        createdMs,
      })),
      endOffset: cleanable.endOffset,
      firstDirtyOffset: cleanable.firstDirtyOffset,
      aborted,
      lastBatches: log.compaction.lastBatches(),
      config: log.config,
      limits: context.decompressionLimits,
      lastStableOffset: log.stableOffset,
      ...expiry,
      ...resources,
    }
  }

  async #findAborted(): Promise<EndedTransaction[]> {
    const { log, cleanable, context } = this.#options
    // This call is made only to rebuild damaged transaction indexes.
    await log.abortedTransactions(log.localLogStartOffset, cleanable.endOffset)
    const aborted: EndedTransaction[] = []
    for (const segment of log.compaction.segmentsToClean()) {
      const index = segment.loadTransactionIndex(context.env.disk)
      for (const transaction of index?.entries() ?? []) {
        if (transaction.firstOffset < cleanable.endOffset) aborted.push(transaction)
      }
    }
    return aborted.sort((a, b) => a.firstOffset - b.firstOffset)
  }

  async #putInPlace(file: CleanedFile): Promise<boolean> {
    const { log, cleanable, cutCount, isStopping, expiry } = this.#options
    if (file.hasDropped && cutCount === log.cutCount) {
      log.compaction.bounds.dropped(Math.min(expiry.cleanedByAll, cleanable.firstDirtyOffset))
      await log.compaction.bounds.store()
    }
    const bases = new Set(file.madeFrom)
    const old = cleanable.segments.filter(({ baseOffset }) => bases.has(baseOffset))
    const cleaned = segmentOf(file, log.directory)
    cleaned.appendedMs = old.at(-1)?.appendedMs ?? cleaned.createdMs
    return log.isOpen && log.compaction.replaceSegments({ old, cleaned, cutCount, isStopping })
  }
}
