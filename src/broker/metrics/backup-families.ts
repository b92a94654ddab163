import type { ClusterBackup } from '../backup/cluster-backup.ts'
import { counter, type Family, gauge } from './exposition.ts'

/** Metrics of this broker's share of the backup in the bucket. */
export function backupFamilies(backup: ClusterBackup | undefined): readonly Family[] {
  if (backup === undefined) return []
  return [
    gauge('ottla_backup_age_seconds', 'Time since the bucket had all that this broker backs up.', [
      { value: backup.ageMs / 1_000 },
    ]),
    counter('ottla_backup_failures_total', 'Attempts at the backup that failed.', [
      { value: backup.failures },
    ]),
    counter('ottla_backup_uploaded_bytes_total', 'Bytes of the backup written to the bucket.', [
      { value: backup.uploadedBytes },
    ]),
    gauge('ottla_backup_fenced', '1 while the bucket belongs to another cluster.', [
      { value: backup.isFenced ? 1 : 0 },
    ]),
  ]
}
