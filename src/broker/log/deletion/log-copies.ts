import { DiskError, type Logger } from '../../../env/env.ts'
import type { EpochId } from '../checkpoints/epoch-ids.ts'
import { CopyReason, epochBeforeOffset, hasRecordBefore } from '../compaction-bounds.ts'
import type { Log } from '../log.ts'
import type { CopyKind, TruncatedRecords } from './truncated-records.ts'

/** What is copied before a log is cut. A `temporary` copy goes once the new log contains it. */
export interface SetAside {
  readonly from: number
  readonly kind: CopyKind | 'temporary'
  /** Set if the whole log is given up, to be copied again. */
  readonly reason?: CopyReason
}

/** A log that was given up to be copied again, and that the new one should end up containing. */
interface ReplacedLog {
  readonly folder: string
  readonly endOffset: number
  readonly lastEpoch: EpochId
  readonly branchId: number
}

interface Owner {
  readonly truncated: TruncatedRecords
  readonly logger: Logger
}

const LOST =
  'the leader lacks records that may have been acknowledged; they are set aside; see docs/operating/recovery.md'
const UNCONFIRMED =
  'the leader lacks records that are not known to be acknowledged; they are set aside; see docs/operating/recovery.md'

const REASONS = new Map<CopyReason | undefined, string>([
  [CopyReason.DROPPED, 'it ends before tombstones or markers that the leader has removed'],
  [CopyReason.REQUIRED, 'it lacks records, and the leader lacks those that had replaced them'],
  [CopyReason.BRANCH, 'a leader has gone on with a part of a compacted log'],
])

/** Sets records of one partition aside, tells the operator, and removes the temporary copies. */
export class LogCopies {
  readonly #owner: Owner
  readonly #replaced: ReplacedLog[] = []

  constructor(owner: Owner) {
    this.#owner = owner
  }

  /** Rejects with the errors of the log and the disk. */
  async make(log: Log, { from, kind, reason }: SetAside, leaderId: number): Promise<void> {
    const { truncated, logger } = this.#owner
    const { topic, partition, logEndOffset: endOffset } = log
    const lasting = kind === 'temporary' ? undefined : kind
    const folder = await (reason !== undefined || lasting === undefined
      ? truncated.setAsideWhole(log, lasting)
      : truncated.setAside(log, from, lasting))
    const fields = { topic, partition, offset: from, logEndOffset: endOffset, leaderId, folder }
    const why = REASONS.get(reason)
    if (why) logger.warn({ ...fields, reason: why }, 'a compacted log is copied again')
    if (folder === undefined) return
    if (kind === 'truncated') logger.error(fields, LOST)
    else if (kind === 'unconfirmed') logger.warn(fields, UNCONFIRMED)
    else {
      const lastEpoch = epochBeforeOffset(log, endOffset)
      const { branchId } = log.compaction.bounds.current
      this.#replaced.push({ folder, endOffset, lastEpoch, branchId })
    }
  }

  /** Removes the temporary copies that an open log contains. The others are left to the operator. */
  settle(log: Log, isOpen = true): void {
    const { truncated, logger } = this.#owner
    for (const { folder, endOffset, lastEpoch, branchId } of this.#replaced.splice(0)) {
      const isContained =
        isOpen &&
        branchId === log.compaction.bounds.current.branchId &&
        hasRecordBefore(log, endOffset, lastEpoch)
      if (!isContained)
        logger.warn({ topic: log.topic, partition: log.partition, folder }, UNCONFIRMED)
      truncated.settle(folder, !isContained).catch((error: unknown) => {
        if (!(error instanceof DiskError)) throw error
        logger.warn({ folder, reason: error.message }, 'a copy of a log could not be removed')
      })
    }
  }
}
