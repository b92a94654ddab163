import { validatesSchemas } from '../../config/schema-validation.ts'
import type { BrokerContext } from '../api/request-context.ts'
import type { BacklogReport } from '../replica/produce/back-pressure.ts'
import type { SchemaRefusals } from '../replica/produce/schema-checks.ts'
import { counter, type Family, gauge } from './exposition.ts'

/** After this time a backlog has its last value, since its coordinator may be stalled or cut off. */
const BACKLOGS_MS = 500

/** Metrics of the partitions that this node leads, and that validate schemas or limit a backlog. */
export async function producerCheckFamilies({ replicas }: BrokerContext): Promise<Family[]> {
  const { checks } = replicas
  if (checks === undefined) return []
  const reports = await checks.backPressure.report(replicas.partitions(), BACKLOGS_MS)
  const ofPartitions = (measure: (report: BacklogReport) => number) =>
    reports.map((report) => {
      const { topic, index: partition } = report.partition
      return { value: measure(report), labels: { topic, partition } }
    })
  const ofGroups = (measure: (group: BacklogReport['groups'][number]) => number | undefined) =>
    reports.flatMap(({ partition: { topic, index: partition }, groups }) =>
      groups.flatMap((group) => {
        const value = measure(group)
        return value === undefined
          ? []
          : { value, labels: { topic, partition, group: group.groupId } }
      }),
    )
  const refusals = new Map<string, SchemaRefusals>()
  for (const partition of replicas.partitions()) {
    const own = checks.schemas.refusals.get(partition)
    if (own === undefined && !validatesSchemas(partition.config)) continue
    const sum = refusals.getOrInsertComputed(partition.topic, () => ({
      invalid: 0,
      unavailable: 0,
    }))
    sum.invalid += own?.invalid ?? 0
    sum.unavailable += own?.unavailable ?? 0
  }
  const ofTopics = (kind: keyof SchemaRefusals) =>
    [...refusals].map(([topic, sum]) => ({ value: sum[kind], labels: { topic } }))
  return [
    gauge(
      'ottla_backlog_bytes',
      'Stored bytes that a group of ottla.backlog.groups has left to read.',
      ofGroups(({ bytes }) => bytes),
    ),
    gauge(
      'ottla_backlog_max_bytes',
      'The limit of that backlog.',
      ofPartitions(({ maxBytes }) => maxBytes),
    ),
    gauge(
      'ottla_backlog_holding',
      '1 while the group holds the producers of the partition.',
      ofGroups(({ isHolding }) => Number(isHolding)),
    ),
    counter(
      'ottla_backlog_held_batches_total',
      'Batches that were throttled or refused for a backlog.',
      ofPartitions(({ heldBatches }) => heldBatches),
    ),
    counter(
      'ottla_schema_invalid_batches_total',
      'Batches that were refused for their schemas.',
      ofTopics('invalid'),
    ),
    counter(
      'ottla_schema_unchecked_batches_total',
      'Batches that had to be sent again because their schemas could not be checked.',
      ofTopics('unavailable'),
    ),
  ]
}
