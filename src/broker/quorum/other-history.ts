import { MetadataLogError } from './metadata-log-error.ts'

export const CANDIDATE_OF_OTHER_HISTORY =
  'a voter has another history, and gets no vote from this node. If all voters run and none is elected, see docs/operating/recovery.md'

/** Returns the error with which a node stops that has applied metadata which its leader lacks. */
export function otherHistoryError(
  { reason, isInSnapshot }: { readonly reason: string; readonly isInSnapshot: boolean },
  folder: string,
): MetadataLogError {
  const remedy = isInSnapshot
    ? `That is in a snapshot. To follow the cluster, move ${folder} out of the data directory, keep it, and start this node again`
    : 'To follow the cluster, start this node again'
  return new MetadataLogError(
    `this node has another history than its cluster: ${reason}. ${remedy}. It then sets aside the records that only it has. See docs/operating/recovery.md`,
  )
}
