interface TimedRecord {
  readonly partition: number
  readonly timestampMs: number
  readonly key: Buffer | null
}

/**
 * Merges the records of a state topic's partitions into the order in which they were probably
 * written. A key's records in one partition keep their order, whatever their timestamps are. A topic
 * that was loaded in bulk has many records of the same millisecond, and `rankOf` orders those.
 */
export function inOrderOfTime<Record extends TimedRecord>(
  records: readonly Record[],
  rankOf: (key: string) => number,
): readonly Record[] {
  if (records.every(({ partition }) => partition === records[0]?.partition)) return records
  const latestMs: number[] = []
  return records
    .map((record) => {
      const timeMs = Math.max(record.timestampMs, latestMs[record.partition] ?? 0)
      latestMs[record.partition] = timeMs
      return { record, timeMs, rank: rankOf(String(record.key)) }
    })
    .sort((left, right) => left.timeMs - right.timeMs || left.rank - right.rank)
    .map(({ record }) => record)
}
