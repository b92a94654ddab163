import type { TopicConfig } from '../../config/topic-config.ts'
import type { DiskError } from '../../env/env.ts'
import type { EpochIds } from './checkpoints/epoch-ids.ts'
import type { CheckpointedLog } from './directories/log-home.ts'
import type { KeyIndex } from './keys/key-index.ts'
import type { OwnerOf } from './log-owner.ts'
import type { OffsetRange } from './scrub/damaged-offsets.ts'

/** A log as its parts see it. `Log` explains the members. */
export interface LogState extends CheckpointedLog {
  readonly directory: string
  readonly topicId: string | undefined
  readonly owner: OwnerOf<never>
  readonly config: TopicConfig
  readonly keyIndex: KeyIndex | undefined
  readonly logEndOffset: number
  readonly highWatermark: number
  readonly latestEpoch: number
  readonly epochIds: EpochIds
  readonly cutCount: number
  readonly damage: readonly OffsetRange[]
  readonly failed: DiskError | undefined
  readonly isOpen: boolean
  readonly isPaused: boolean
  readonly isClosed: boolean
  readonly isAbandoned: boolean
  readonly isBeingCopied: boolean
  readonly checkpoints: CheckpointedLog['checkpoints'] & {
    makeRecoveryPointDurable(offset: number): Promise<void>
  }
  progressed(): void
  pause(): void
  resume(): void
}
