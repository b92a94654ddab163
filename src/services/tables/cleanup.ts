import { BrokerError } from '../../client/broker-error.ts'
import { type ConfigEntry, describeConfigs, ResourceType } from '../../client/configs.ts'
import { fetchedBatches } from '../../client/fetched-batches.ts'
import { Fetcher, type Take } from '../../client/fetcher.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../client/offsets.ts'
import type { Position } from '../../client/topic-partition.ts'
import { DAY_MS, MIB } from '../../config/keys/row.ts'
import { baseOffsetOf, lastOffsetOf, recordCountOf } from '../../records/batch.ts'

const CENTURY_MS = 36_525 * DAY_MS

/** Times and sizes without a limit are Infinity. */
export interface Cleanup {
  readonly isCompacted: boolean
  /** Beyond these, retention removes records even if no later one replaces them. */
  readonly retentionMs: number
  readonly retentionBytes: number
  /** How long compaction keeps a tombstone. */
  readonly tombstoneMs: number
}

/** Interprets the config of a topic. */
export function cleanupIn(entries: readonly ConfigEntry[] = []): Cleanup {
  const textOf = (key: string) => entries.find(({ name }) => name === key)?.value ?? ''
  const limitOf = (key: string) => (/^\d/.test(textOf(key)) ? Number(textOf(key)) : Infinity)
  const deletes = textOf('cleanup.policy').includes('delete')
  return {
    isCompacted: textOf('cleanup.policy').includes('compact'),
    retentionMs: deletes ? limitOf('retention.ms') : Infinity,
    retentionBytes: deletes ? limitOf('retention.bytes') : Infinity,
    tombstoneMs: limitOf('delete.retention.ms'),
  }
}

/** Whether retention will remove records. A time such as the largest long stands for no limit. */
export function expires({ retentionMs, retentionBytes }: Cleanup): boolean {
  return retentionMs < CENTURY_MS || retentionBytes < Infinity
}

/** Resolves to undefined if the broker refuses to tell the topic's config. */
export async function cleanupOf(client: KafkaClient, topic: string): Promise<Cleanup | undefined> {
  try {
    const [entries] = await describeConfigs(client, [{ type: ResourceType.topic, name: topic }])
    return cleanupIn(entries)
  } catch (error) {
    if (error instanceof BrokerError && !error.isRetriable) return undefined
    throw error
  }
}

/** Reads on from a position, and resolves to whether compaction has removed a record there. */
export async function isCompactedAfter(client: KafkaClient, from: Position): Promise<boolean> {
  const { topic, partition } = from
  const [start, end] = await Promise.all(
    [OffsetTime.earliest, OffsetTime.latest].map(
      async (time) => (await listOffsets(client, [{ topic, partition, time }]))[0]?.offset ?? 0,
    ),
  )
  let offset = Math.max(from.offset, start ?? 0)
  let hasGap = false
  const take: Take = (fetched) => {
    for (const { records } of fetchedBatches(fetched)) {
      const batch = records?.[0]
      if (batch === undefined) continue
      const [base, next] = [baseOffsetOf(batch, 0), lastOffsetOf(batch, 0) + 1]
      hasGap ||= base > offset || recordCountOf(batch, 0) < next - base
      offset = next
    }
    return offset
  }
  const fetcher = new Fetcher(client, [topic], 'read_uncommitted', MIB)
  while (!hasGap && offset < (end ?? 0)) await fetcher.next([{ topic, partition, offset }], take)
  return hasGap
}
