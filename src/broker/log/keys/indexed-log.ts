import { bigBuffers } from '../../../base/big-buffers.ts'
import type { TopicConfig } from '../../../config/topic-config.ts'
import type { DiskError } from '../../../env/env.ts'
import type { TimeBudget } from '../../../env/time-budget.ts'
import { sizeOf } from '../../../records/batch.ts'
import type { LogSlice } from '../reading/batch-reader.ts'

export interface IndexedLog {
  readonly directory: string
  readonly topic: string
  readonly partition: number
  readonly config: TopicConfig
  readonly logStartOffset: number
  readonly localLogStartOffset: number
  readonly highWatermark: number
  readonly durableOffset: number
  readonly writtenOffset: number
  readonly logEndOffset: number
  readonly isOpen: boolean
  readonly isPaused: boolean
  epochAt(offset: number): number
  flush(): Promise<void>
  fail(error: DiskError): void
}

/** What the index needs from the code that is responsible for the partition. */
export interface KeySource {
  readonly partitionCount: () => number
  /** Reads at least one batch, if there is one, from the disk or the bucket. */
  readonly read: (offset: number, maxBytes: number) => Promise<LogSlice>
}

/** Calls `use` for each batch, with turns for others in between, and releases the slice. */
export async function eachBatchIn(
  { chunks }: LogSlice,
  budget: Pick<TimeBudget, 'isOver' | 'pause'>,
  use: (bytes: Buffer, at: number) => void,
): Promise<void> {
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += sizeOf(chunk, at)) {
      use(chunk, at)
      if (budget.isOver(true)) await budget.pause()
    }
  }
  bigBuffers.releaseAll(chunks)
}
