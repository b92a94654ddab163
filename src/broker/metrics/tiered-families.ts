import type { BrokerContext } from '../api/request-context.ts'
import type { TieringTask } from '../tiered/tiering-task.ts'
import { counter, type Family, gauge } from './exposition.ts'

const KAFKA = 'kafka_server_brokertopicmetrics'

/** Metrics of uploads and of what the bucket has, from the leaders. None without a bucket. */
export function tieredFamilies({ replicas: { remoteLogs } }: BrokerContext): readonly Family[] {
  if (remoteLogs === undefined) return []
  const tasks = [...remoteLogs.tasks()]
  const leaders = tasks.filter(({ remote }) => remote.partition.isLeader)
  const byTopic = (
    value: (task: TieringTask) => number,
    join = (a: number, b: number) => a + b,
  ) => {
    const topics = new Map<string, number>()
    for (const task of leaders) {
      const { topic } = task.remote.partition
      topics.set(topic, join(topics.get(topic) ?? 0, value(task)))
    }
    return [...topics].map(([topic, sum]) => ({ value: sum, labels: { topic } }))
  }
  const stored = (what: 'sizeBytes' | 'segmentCount') =>
    byTopic(({ remote }) => {
      return (remote.stored?.manifest.entries ?? []).reduce((sum, entry) => sum + entry[what], 0)
    })
  const total = (name: string, help: string, value: number) =>
    counter(`${KAFKA}_${name}_total`, help, [{ value }])
  const { copies, copiedBytes, copyErrors, deletes, deleteErrors } = remoteLogs.totals
  return [
    gauge(
      `${KAFKA}_remotecopylagbytes`,
      'Bytes of sealed segments that the bucket lacks.',
      byTopic(({ lag }) => lag?.bytes ?? 0),
    ),
    gauge(
      `${KAFKA}_remotecopylagsegments`,
      'Sealed segments that the bucket lacks.',
      byTopic(({ lag }) => lag?.segments ?? 0),
    ),
    gauge(
      'ottla_remote_copy_lag_bytes',
      'Bytes that the bucket lacks, also of the active segment.',
      byTopic(({ lag }) => lag?.allBytes ?? 0),
    ),
    gauge(
      'ottla_remote_copy_lag_seconds',
      'Age of the oldest record that the bucket lacks.',
      byTopic(({ lag }) => (lag?.ms ?? 0) / 1_000, Math.max),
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
