import { ErrorCode } from '#protocol'
import { errorOfLeader } from '../../../../client/broker-error.ts'
import type { KafkaClient } from '../../../../client/kafka-client.ts'
import { createAndAwait } from '../../../../client/topic-existence.ts'
import { hasStateConfigs } from '../../../../config/own-topics.ts'
import { ensureStateTopic } from '../../../../services/state/topics.ts'

export interface WantedTopic {
  readonly name: string
  /** For one that is not the hub's own. */
  readonly configs?: ReadonlyMap<string, string>
}

export interface FoundTopic {
  readonly topicId: string
  readonly partitionCount: number
}

/** Describes a topic, which it creates if there is none. */
export function ensureTopic(client: KafkaClient, wanted: WantedTopic): Promise<FoundTopic> {
  const { name, configs = new Map() } = wanted
  return client.withRetries(async () => {
    let { topics } = await client.metadata([name])
    if (topics[0]?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
      if (hasStateConfigs(name)) await ensureStateTopic(client, name)
      else await createAndAwait(client, { name, configs })
      topics = (await client.metadata([name])).topics
    }
    const [found] = topics
    // This node may not have heard of a new one yet.
    if (found?.errorCode !== ErrorCode.NONE) {
      throw errorOfLeader(found?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    }
    return { topicId: found.topicId, partitionCount: found.partitions.length }
  })
}
