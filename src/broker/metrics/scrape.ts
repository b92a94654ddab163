import type { LimitUse } from '../../config/limit-use.ts'
import type { ProcessFigures } from '../../env/process-figures.ts'
import type { CertificateEnd } from '../../security/certificate-ends.ts'
import type { BrokerContext } from '../api/request-context.ts'
import type { ClusterBackup } from '../backup/cluster-backup.ts'
import { clusterFamilies, partitionFamilies, quorumFamilies } from './cluster-families.ts'
import { counter, exposition, type Family, gauge } from './exposition.ts'
import { groupFamilies, shareFamilies } from './group-families.ts'
import { directoryFamilies, keyIndexFamilies, transactionFamilies } from './log-families.ts'
import { mirrorFamilies } from './mirror-families.ts'
import { producerCheckFamilies } from './producer-check-families.ts'
import { replicationFamilies } from './replication-families.ts'
import type { RequestTimes } from './request-times.ts'
import { backupFamilies, remoteReadFamilies, tieredFamilies } from './tiered-families.ts'

/** Kafka's numbers for the states in which a node answers a scrape. */
const BROKER_STATES = { running: 3, 'shutting down': 7 }

export interface MeasuredBroker {
  readonly context: BrokerContext
  readonly connectionCount: number
  readonly failedLogins?: readonly (readonly [listener: string, count: number])[]
  readonly state?: keyof typeof BROKER_STATES | undefined
  readonly blockedCount?: number
  readonly backup?: ClusterBackup | undefined
  readonly certificates?: readonly CertificateEnd[]
  limits(): readonly LimitUse[]
}

/** Resolves to all metrics of a node, as Prometheus reads them, in chunks. */
export async function scrape(
  broker: MeasuredBroker,
  times: RequestTimes,
  figures: () => ProcessFigures,
): Promise<AsyncIterable<string>> {
  const { context, backup } = broker
  const isPerPartition = context.config.get('ottla.metrics.per.partition.enable')
  const isOfNode = ({ name }: Family) => name.startsWith('kafka_server_replicamanager_')
  const families = [
    ...clusterFamilies(context),
    ...quorumFamilies(context),
    ...partitionFamilies(context).filter((family) => isPerPartition || isOfNode(family)),
    ...replicationFamilies(context, isPerPartition),
    ...directoryFamilies(context),
    ...transactionFamilies(context),
    ...tieredFamilies(context),
    ...remoteReadFamilies(context),
    ...backupFamilies(backup),
    ...mirrorFamilies(context),
    ...(await keyIndexFamilies(context)),
    ...(await groupFamilies(context)),
    ...(await producerCheckFamilies(context)),
    ...clientFamilies(context),
    ...shareFamilies(context),
    ...nodeFamilies(broker),
    ...times.families(),
    ...processFamilies(figures()),
  ]
  return exposition(context.clock, families)
}

function nodeFamilies(broker: MeasuredBroker): readonly Family[] {
  const { context, state, connectionCount, blockedCount = 0 } = broker
  const { certificates = [], failedLogins = [] } = broker
  const { produced, fetched } = context.replicas.conversions
  return [
    gauge(
      'kafka_server_kafkaserver_brokerstate',
      '3 while the broker runs, and 7 while it shuts down.',
      state === undefined ? [] : [{ value: BROKER_STATES[state] }],
    ),
    counter(
      'kafka_server_socket_server_metrics_failed_authentication_total',
      'Connections whose TLS handshake or SASL login has failed.',
      failedLogins.map(([listener, value]) => ({ value, labels: { listener } })),
    ),
    counter(
      'kafka_server_brokertopicmetrics_producemessageconversions_total',
      'Messages of old producers that were converted to records.',
      [{ value: produced }],
    ),
    counter(
      'kafka_server_brokertopicmetrics_fetchmessageconversions_total',
      'Records that were converted to messages for old consumers.',
      [{ value: fetched }],
    ),
    gauge('ottla_differing_settings', 'Cluster-wide keys in which the nodes in service differ.', [
      { value: context.settingsWatch?.differences.length ?? 0 },
    ]),
    gauge('ottla_wrong_clocks', 'Nodes whose clocks are over a minute from that of the majority.', [
      { value: context.settingsWatch?.wrongClocks.length ?? 0 },
    ]),
    gauge('kafka_server_socket_server_metrics_connection_count', 'Connections of clients.', [
      { value: connectionCount },
    ]),
    counter('ottla_event_loop_blocked_total', 'Times that this node stood still for seconds.', [
      { value: blockedCount },
    ]),
    gauge(
      'ottla_certificate_expiry_timestamp_seconds',
      'When a certificate or CA of a listener expires, since 1970.',
      certificates.map(({ listener, store, subject, endMs }) => ({
        value: endMs / 1_000,
        labels: { listener, store, subject },
      })),
    ),
  ]
}

function processFamilies(figures: ProcessFigures): readonly Family[] {
  const { idleShare, cpuSeconds, residentBytes, startSeconds } = figures
  const { diskReadBytes, diskWrittenBytes, openFiles, maxOpenFiles } = figures
  const idle = [{ value: idleShare }]
  return [
    // Kafka has request handler and network threads; here one event loop does the work of both.
    ...[
      'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent',
      'kafka_network_socketserver_networkprocessoravgidle_percent',
    ].map((name) => gauge(name, 'Idle share of the event loop, from 0 to 1.', idle)),
    // These two only grow, but are gauges because Strimzi exports them as such.
    gauge('kafka_server_kafkaserver_linux_disk_read_bytes', 'Bytes read from devices.', [
      { value: diskReadBytes },
    ]),
    gauge('kafka_server_kafkaserver_linux_disk_write_bytes', 'Bytes written to devices.', [
      { value: diskWrittenBytes },
    ]),
    gauge(
      'process_open_fds',
      'Open files and sockets.',
      openFiles === undefined ? [] : [{ value: openFiles }],
    ),
    gauge(
      'process_max_fds',
      'The limit on open files and sockets.',
      maxOpenFiles === undefined ? [] : [{ value: maxOpenFiles }],
    ),
    counter('process_cpu_seconds_total', 'Processor time of this process.', [
      { value: cpuSeconds },
    ]),
    gauge('process_resident_memory_bytes', 'Memory of this process.', [{ value: residentBytes }]),
    gauge('process_start_time_seconds', 'When this process started, since 1970.', [
      { value: startSeconds },
    ]),
  ]
}

/** Metrics that clients push to this broker (KIP-714). */
export function clientFamilies({ telemetry }: BrokerContext): readonly Family[] {
  return [...Map.groupBy(telemetry.series(), ({ name }) => name)].map(([name, series]) => ({
    name,
    type: series[0]?.isCounter ? 'counter' : 'gauge',
    help: 'Pushed by clients.',
    samples: series,
  }))
}
