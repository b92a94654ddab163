import { MINUTE_MS } from '../../config/keys/row.ts'
import { TimeBudget } from '../../env/time-budget.ts'
import type { BrokerContext } from '../api/request-context.ts'
import type { HostingDirectory } from '../replica/replica-manager.ts'
import { counter, type Family, gauge, type Sample } from './exposition.ts'

/** How long after the longest timeout a transaction counts as late, as in Kafka (KIP-664). */
const LATE_TRANSACTION_MS = 5 * MINUTE_MS

export function transactionFamilies({ replicas, config, clock }: BrokerContext): readonly Family[] {
  const sinceMs = clock.now() - config.get('transaction.max.timeout.ms') - LATE_TRANSACTION_MS
  const late = [...replicas.partitions()].filter(
    ({ isLeader, log }) => isLeader && log.appends.hasTransactionIdleSince(sinceMs),
  )
  return [
    gauge(
      'kafka_server_replicamanager_partitionswithlatetransactionscount',
      'Partitions led by this broker with a transaction that is open far beyond any timeout.',
      [{ value: late.length }],
    ),
  ]
}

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
    gauge(
      'kafka_log_logcleanermanager_uncleanable_partitions_count',
      'Logs that are due for compaction, and cannot be compacted.',
      directories.map(({ path, partitions }) => ({
        value: partitions.filter(({ log }) => log.compaction.isUncleanable).length,
        labels: { logDirectory: path },
      })),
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
    ofEach('set_aside_logs', 'Folders with records that the cluster has lost.', ({ path }) =>
      replicas.truncated.countIn(path, 'truncated'),
    ),
    ofEach(
      'unconfirmed_logs',
      'Folders with records that their leader lacks, and that are not known to be acknowledged.',
      ({ path }) => replicas.truncated.countIn(path, 'unconfirmed'),
    ),
    ofEach(
      'last_scrub_timestamp_seconds',
      'When the last pass of the scrub ended, since 1970; 0 before the first.',
      ({ scrubber }) => (scrubber?.endedMs ?? 0) / 1_000,
    ),
  ]
}

/** Metrics of the key indexes of this broker's replicas. None if no topic has one. */
export async function keyIndexFamilies(broker: BrokerContext): Promise<readonly Family[]> {
  const indexes = [...broker.replicas.partitions()].flatMap(({ topic, index, log }) => {
    const { keyIndex } = log
    return keyIndex === undefined ? [] : [{ keyIndex, labels: { topic, partition: `${index}` } }]
  })
  if (indexes.length === 0) return []
  const keys: Sample[] = []
  const budget = new TimeBudget(broker.clock)
  for (const { keyIndex, labels } of indexes) {
    if (budget.isOver(true)) await budget.pause()
    const value = keyIndex.countKeys()
    if (value !== undefined) keys.push({ value, labels })
  }
  const each = (figure: 'isReady' | 'sizeBytes' | 'memoryBytes' | 'conflictCount') =>
    indexes.map(({ keyIndex, labels }) => ({ value: Number(keyIndex[figure]), labels }))
  return [
    gauge('ottla_key_index_ready', '0 while the key index is being built.', each('isReady')),
    gauge('ottla_key_index_keys', 'Keys whose last record is no tombstone.', keys),
    gauge('ottla_key_index_size_bytes', 'Bytes of the key index on disk.', each('sizeBytes')),
    gauge('ottla_key_index_memory_bytes', 'Bytes of it in memory.', each('memoryBytes')),
    counter(
      'ottla_key_index_conflicts_total',
      'Records that were refused because they expected another offset.',
      each('conflictCount'),
    ),
  ]
}
