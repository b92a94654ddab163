import type { BrokerContext } from '../api/request-context.ts'
import type { HostingDirectory } from '../replica/replica-manager.ts'
import { type Family, gauge } from './exposition.ts'

export function directoryFamilies({ replicas }: BrokerContext): readonly Family[] {
  const directories = replicas.directories()
  const measured = directories.filter(({ isOffline, totalBytes }) => !isOffline && totalBytes >= 0)
  const ofEach = (name: string, help: string, value: (directory: HostingDirectory) => number) =>
    gauge(
      `ottla_log_directory_${name}`,
      help,
      measured.map((each) => ({ value: value(each), labels: { directory: each.path } })),
    )
  return [
    gauge(
      'kafka_log_logmanager_offlinelogdirectorycount',
      'Log directories of this broker that have failed.',
      [{ value: directories.filter(({ isOffline }) => isOffline).length }],
    ),
    ofEach('size_bytes', 'Size of the volume.', ({ totalBytes }) => totalBytes),
    ofEach('free_bytes', 'Free space of the volume.', ({ usableBytes }) => usableBytes),
    ofEach(
      'reserve_bytes',
      'Free space below which producers are refused.',
      ({ reserveBytes }) => reserveBytes,
    ),
    ofEach('full', '1 while producers are refused.', ({ isFull }) => (isFull ? 1 : 0)),
    ofEach('hung', '1 while the disk stores nothing.', ({ isHung }) => (isHung ? 1 : 0)),
    ofEach(
      'damaged_logs',
      'Logs with damaged batches that have not healed.',
      ({ scrubber }) => scrubber?.damagedCount ?? 0,
    ),
    ofEach(
      'last_scrub_timestamp_seconds',
      'When the last pass of the scrub ended, since 1970; 0 before the first.',
      ({ scrubber }) => (scrubber?.endedMs ?? 0) / 1_000,
    ),
  ]
}
