import { MetadataLogError } from './metadata-log-error.ts'
import type { SnapshotSchedule } from './snapshot-schedule.ts'

export const CANDIDATE_OF_OTHER_HISTORY =
  'a voter has another history, and gets no vote from this node. If all voters run and none is elected, see docs/operating/recovery.md'

/** Rejects with the error that stops a node which has applied metadata that its leader lacks. */
export async function refuseOtherHistory(
  { reason, isInSnapshot }: { readonly reason: string; readonly isInSnapshot: boolean },
  snapshots: SnapshotSchedule,
  folder: string,
): Promise<never> {
  const staysInSnapshot = isInSnapshot && !(await snapshots.removeEarly())
  const remedy = staysInSnapshot
    ? `That is in a snapshot. To follow the cluster, move ${folder} out of the data directory, keep it, and start this node again`
    : 'To follow the cluster, start this node again'
  throw new MetadataLogError(
    `this node has another history than its cluster: ${reason}. ${remedy}. It then sets aside the records that only it has. See docs/operating/recovery.md`,
  )
}
