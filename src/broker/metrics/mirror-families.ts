import type { CopyStatus } from '#protocol'
import type { BrokerContext } from '../api/request-context.ts'
import { type Family, gauge } from './exposition.ts'

/** Metrics of the mirrored partitions that this node leads, and of the mirrors it coordinates. */
export function mirrorFamilies({ mirrors, metadata }: BrokerContext): readonly Family[] {
  const statuses = [...(mirrors?.statuses() ?? [])]
  const ofCopies = (measure: (copy: CopyStatus) => number | null) =>
    statuses.flatMap(([mirror, { copies }]) =>
      copies.flatMap((copy) => {
        const value = measure(copy)
        const labels = { mirror, topic: copy.topic, partition: copy.partition }
        return value === null ? [] : [{ value, labels }]
      }),
    )
  const missed = statuses.flatMap(([mirror, { copies }]) =>
    [...Map.groupBy(copies, ({ topic }) => topic)].flatMap(([topic, own]) => {
      const led = new Set(own.map(({ partition }) => partition))
      return (metadata.current.topicsByName.get(topic)?.mirrored?.gaps ?? [])
        .filter(({ partition }) => led.has(partition))
        .map(({ partition, missedCount: value }) => ({
          value,
          labels: { mirror, topic, partition },
        }))
    }),
  )
  return [
    gauge(
      'ottla_mirror_lag_records',
      'Offsets that the source has and the copy lacks.',
      ofCopies(({ lagRecords }) => lagRecords),
    ),
    gauge(
      'ottla_mirror_lag_seconds',
      'How long ago the source had nothing that the copy now lacks.',
      ofCopies(({ lagMs }) => (lagMs === null ? null : lagMs / 1_000)),
    ),
    gauge(
      'ottla_mirror_missed_records',
      'Offsets that the source has deleted before they were copied.',
      missed,
    ),
    gauge(
      'ottla_mirror_problems',
      'Partitions, topics, groups and ACLs that are not being copied.',
      statuses.map(([mirror, { copies, sync }]) => ({
        value:
          copies.filter(({ problem }) => problem !== null).length + (sync?.problems.length ?? 0),
        labels: { mirror },
      })),
    ),
    ...(mirrors?.metrics() ?? []),
  ]
}
