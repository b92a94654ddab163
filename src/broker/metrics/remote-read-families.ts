import { getOrMake } from '../../base/get-or-make.ts'
import type { BrokerContext } from '../api/request-context.ts'
import type { RemoteReader } from '../tiered/reading/remote-reader.ts'
import { counter, type Family, gauge } from './exposition.ts'

/** Metrics of reads from the bucket; none without one. */
export function remoteReadFamilies({ replicas: { remoteLogs } }: BrokerContext): readonly Family[] {
  if (remoteLogs === undefined) return []
  const { reads } = remoteLogs
  const readers = new Map<string, RemoteReader[]>()
  for (const { remote } of remoteLogs.tasks()) {
    getOrMake(readers, remote.partition.topic, () => []).push(remote.reader)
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
