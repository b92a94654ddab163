import type { BrokerContext } from '../api/request-context.ts'
import type { ClusterBackup } from '../backup/cluster-backup.ts'
import type { RemoteReader } from '../tiered/reading/remote-reader.ts'
import type { TieringTask } from '../tiered/tiering-task.ts'
import { counter, type Family, gauge } from './exposition.ts'

const KAFKA = 'kafka_server_brokertopicmetrics'

/** Metrics of uploads and of what the bucket has, from the leaders. None without a bucket. */
export function tieredFamilies({ replicas: { remoteLogs } }: BrokerContext): readonly Family[] {
  if (remoteLogs === undefined) return []
  const tasks = [...remoteLogs.tasks()]
  const leaders = tasks.filter(({ remote }) => remote.partition.isLeader)
  /** Omits a topic if a partition has no value, since a part would look like the whole. */
  const byTopic = (
    value: (task: TieringTask) => number | undefined,
    join = (a: number, b: number) => a + b,
  ) => {
    const topics = new Map<string, number>()
    for (const task of leaders) {
      const { topic } = task.remote.partition
      topics.set(topic, join(topics.get(topic) ?? 0, value(task) ?? Number.NaN))
    }
    return [...topics].flatMap(([topic, sum]) =>
      Number.isNaN(sum) ? [] : { value: sum, labels: { topic } },
    )
  }
  const stored = (what: 'sizeBytes' | 'segmentCount') =>
    byTopic(({ remote }) => {
      if (remote.endOffset === undefined) return undefined
      return (remote.stored?.manifest.entries ?? []).reduce((sum, entry) => sum + entry[what], 0)
    })
  const total = (name: string, help: string, value: number) =>
    counter(`${KAFKA}_${name}_total`, help, [{ value }])
  const { copies, copiedBytes, copyErrors, deletes, deleteErrors } = remoteLogs.totals
  return [
    gauge(
      `${KAFKA}_remotecopylagbytes`,
      'Bytes of sealed segments that the bucket lacks.',
      byTopic(({ lag }) => lag?.bytes),
    ),
    gauge(
      `${KAFKA}_remotecopylagsegments`,
      'Sealed segments that the bucket lacks.',
      byTopic(({ lag }) => lag?.segments),
    ),
    gauge(
      'ottla_remote_copy_lag_bytes',
      'Bytes that the bucket lacks, also of the active segment.',
      byTopic(({ lag }) => lag?.allBytes),
    ),
    gauge(
      'ottla_remote_copy_lag_seconds',
      'Age of the oldest record that the bucket lacks.',
      byTopic(({ lag }) => lag && lag.ms / 1_000, Math.max),
    ),
    gauge(`${KAFKA}_remotelogsizebytes`, 'Bytes of segments in the bucket.', stored('sizeBytes')),
    gauge(`${KAFKA}_remotelogmetadatacount`, 'Segments in the bucket.', stored('segmentCount')),
    gauge('ottla_remote_failing_partitions', 'Replicas whose last work on the bucket failed.', [
      { value: tasks.filter(({ failure }) => failure !== undefined).length },
    ]),
    gauge('ottla_remote_lease', 'Whether this broker may change the bucket, as its state.', [
      {
        value: 1,
        labels: { state: remoteLogs.isRehearsal ? 'rehearsal' : remoteLogs.writer.lease.state },
      },
    ]),
    total('remotecopyrequests', 'Uploads of segments that were begun.', copies),
    total('remotecopybytes', 'Bytes of segments that were uploaded.', copiedBytes),
    total('remotecopyerrors', 'Failed attempts of leaders to update the bucket.', copyErrors),
    total('remotedeleterequests', 'Requests to delete objects.', deletes),
    total('remotedeleteerrors', 'Failed attempts to delete objects.', deleteErrors),
  ]
}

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

/** Metrics of reads from the bucket; none without one. */
export function remoteReadFamilies({ replicas: { remoteLogs } }: BrokerContext): readonly Family[] {
  if (remoteLogs === undefined) return []
  const { reads } = remoteLogs
  const readers = new Map<string, RemoteReader[]>()
  for (const { remote } of remoteLogs.tasks()) {
    readers.getOrInsertComputed(remote.partition.topic, () => []).push(remote.reader)
  }
  const ofTopics = (name: string, help: string, value: (reader: RemoteReader) => number) =>
    counter(
      `kafka_server_brokertopicmetrics_${name}_total`,
      help,
      [...readers].map(([topic, all]) => ({
        value: all.reduce((sum, reader) => sum + value(reader), 0),
        labels: { topic },
      })),
    )
  return [
    ofTopics('remotefetchbytes', 'Bytes read from the bucket.', ({ readBytes }) => readBytes),
    ofTopics('remotefetchrequests', 'Ranges asked of the bucket.', ({ readCount }) => readCount),
    ofTopics('remotefetcherrors', 'Failed reads from the bucket.', (reader) => reader.failedCount),
    gauge(
      'kafka_log_remote_remotestoragethreadpool_remotelogreadertaskqueuesize',
      'Reads from the bucket that wait for their turn.',
      [{ value: reads.waitingCount }],
    ),
    gauge('ottla_remote_fetch_cache_bytes', 'Memory for records from the bucket.', [
      { value: reads.cache.usedBytes },
    ]),
  ]
}
