import { ackedSurvivesCrashes } from './acked-is-durable.ts'
import { allSettled } from './all-settled.ts'
import { bucketHasTheRest } from './bucket-has-the-rest.ts'
import type { Check } from './check.ts'
import { committedOffsets } from './committed-offsets.ts'
import { sequencesAreContiguous } from './contiguous-sequences.ts'
import { copiedOnce } from './copied-once.ts'
import { deletedStaysDeleted } from './deleted-stays-deleted.ts'
import { doneOnce } from './done-once.ts'
import { latestNeverBack } from './end-offset-never-back.ts'
import { endedAsAcked } from './ended-as-acked.ts'
import { fencing } from './fencing.ts'
import { highWatermarkNeverBack } from './high-watermark-never-back.ts'
import { keyReadsAreCurrent } from './key-reads-are-current.ts'
import { lastStableOffset } from './last-stable-offset.ts'
import { epochsRise } from './leader-epochs-rise.ts'
import { logStartNeverBack } from './log-start-never-back.ts'
import { neverOutOfRange } from './never-out-of-range.ts'
import { noCycles } from './no-cycles.ts'
import { noDuplicates } from './no-duplicates.ts'
import { noHoles } from './no-holes.ts'
import { noLagAtTheEnd } from './no-lag-at-the-end.ts'
import { nothingLeft } from './no-leaks.ts'
import { noSkipBetween } from './no-skip-between-polls.ts'
import { noSkipWithin } from './no-skip-within-polls.ts'
import { commitsOfTheGeneration } from './no-stale-commits.ts'
import { nothingBehindTheFence } from './no-stale-producer-epoch.ts'
import { nothingBeforeItsEnd } from './nothing-before-commit.ts'
import { nothingLost } from './nothing-lost.ts'
import { nothingRefusedIsRead } from './nothing-refused-is-read.ts'
import { nothingSkipped } from './nothing-skipped.ts'
import { nothingWaitsForTheBucket } from './nothing-waits-for-the-bucket.ts'
import { offsetsAreOrdered } from './offset-order.ts'
import { oneBatchPerSequence } from './one-batch-per-sequence.ts'
import { oneChain } from './one-chain.ts'
import { oneHolder } from './one-holder.ts'
import { oneOutcome } from './one-outcome.ts'
import { oneOwner } from './one-owner.ts'
import { oneValuePerOffset } from './one-value-per-offset.ts'
import { onlyCommitted } from './only-committed.ts'
import { healed } from './readable-after-faults.ts'
import { sendsRise } from './send-order.ts'
import { topicsAreRegisters } from './topic-lifetime.ts'
import { ackedOffsetsAreUnique } from './unique-acked-offsets.ts'

export const checks: readonly Check[] = [
  oneValuePerOffset,
  noDuplicates,
  noHoles,
  nothingLost,
  nothingRefusedIsRead,
  nothingBeforeItsEnd,
  noSkipWithin,
  noSkipBetween,
  sendsRise,
  noCycles,
  noLagAtTheEnd,
  copiedOnce,
  fencing,
  committedOffsets,
  latestNeverBack,
  ackedOffsetsAreUnique,
  topicsAreRegisters,
  oneOwner,
  highWatermarkNeverBack,
  ackedSurvivesCrashes,
  epochsRise,
  onlyCommitted,
  oneBatchPerSequence,
  sequencesAreContiguous,
  oneOutcome,
  endedAsAcked,
  nothingBehindTheFence,
  offsetsAreOrdered,
  commitsOfTheGeneration,
  nothingLeft,
  healed,
  logStartNeverBack,
  deletedStaysDeleted,
  lastStableOffset,
  nothingSkipped,
  oneHolder,
  doneOnce,
  allSettled,
  neverOutOfRange,
  bucketHasTheRest,
  nothingWaitsForTheBucket,
  oneChain,
  keyReadsAreCurrent,
]
