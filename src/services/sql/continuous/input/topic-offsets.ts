import { ErrorCode } from '#protocol'
import { BrokerError, throwIfError } from '../../../../client/broker-error.ts'
import { committedOffsets } from '../../../../client/committed-offsets.ts'
import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../../../client/offsets.ts'
import type { OffsetSpec } from '../plan/topic-table.ts'

export interface TopicMetadata {
  readonly topicId: string
  readonly partitionCount: number
}

/** Resolves to undefined if there is no such topic. */
export function topicMetadata(
  client: KafkaClient,
  topic: string,
): Promise<TopicMetadata | undefined> {
  return client.withRetries(async () => {
    const [found] = (await client.metadata([topic])).topics
    if (found === undefined) throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE)
    if (found.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return undefined
    if (found.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
      throw new BrokerError(found.errorCode, `not authorized to use the topic ${topic}`)
    }
    throwIfError(found)
    return { topicId: found.topicId, partitionCount: found.partitions.length }
  })
}

/** Returns an offset for each partition. One that the bound does not name gets `otherwise`. */
export async function offsetsAt(
  client: KafkaClient,
  topic: string,
  partitionCount: number,
  bound: OffsetSpec,
  otherwise: 'earliest' | 'latest' = 'earliest',
): Promise<number[]> {
  const partitions = Array.from({ length: partitionCount }, (_, partition) => ({
    topic,
    partition,
  }))
  const at = async (time: number) => {
    const questions = partitions.map((partition) => ({ time, ...partition }))
    return (await listOffsets(client, questions, 'read_committed')).map(({ offset }) => offset)
  }
  if (bound.mode === 'timestamp') {
    const [ends, found] = [await at(OffsetTime.latest), await at(bound.timestampMs)]
    return found.map((offset, partition) => (offset < 0 ? (ends[partition] ?? 0) : offset))
  }
  if (bound.mode === 'specific-offsets') {
    const usual = await at(OffsetTime[otherwise])
    return usual.map((offset, partition) => bound.offsets.get(partition) ?? offset)
  }
  if (bound.mode === 'group-offsets') {
    const usual = await at(OffsetTime[bound.orLatest ? 'latest' : otherwise])
    const committed = await committedOffsets(client, bound.groupId, partitions, {
      requireStable: true,
    })
    for (const { partition, offset } of committed) usual[partition] = offset
    return usual
  }
  return at(bound.mode === 'earliest-offset' ? OffsetTime.earliest : OffsetTime.latest)
}
