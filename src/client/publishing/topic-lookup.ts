import { ErrorCode } from '#protocol'
import { pause } from '../../env/pause.ts'
import { BrokerError, hasCode } from '../broker-error.ts'
import type { KafkaClient } from '../kafka-client.ts'

const MAX_NAME_LENGTH = 249
/**
 * Creation is tried several times, since a broker waits at most a second for the new topic, and
 * does not say whether it has refused it.
 */
const CREATION_ATTEMPTS = 5
const PAUSE_MS = 20

/**
 * Finds the leader ids of a topic, indexed by partition, with -1 for a partition without a leader.
 * The methods reject with `BrokerError` or `NetworkError`.
 */
export class TopicLookup {
  readonly #client: KafkaClient
  readonly #creator: KafkaClient

  /** `creator` has other connections, since its requests wait for the controller. */
  constructor(client: KafkaClient, creator: KafkaClient) {
    this.#client = client
    this.#creator = creator
  }

  leadersOf(topic: string): Promise<readonly number[]> {
    return this.#client.withRetries(() => leadersOf(this.#client, topic, false))
  }

  /** Lets the cluster create the topic, if it does that on demand. */
  async create(topic: string): Promise<readonly number[]> {
    const client = this.#creator
    for (let attempt = 1; ; attempt++) {
      try {
        return await client.withRetries(() => leadersOf(client, topic, true))
      } catch (error) {
        if (!isUnknownTopic(error) || attempt === CREATION_ATTEMPTS) throw error
        await pause(client.world.clock, PAUSE_MS)
      }
    }
  }
}

export function isUnknownTopic(error: unknown): error is BrokerError {
  return hasCode(error, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
}

/** Returns an error for a name that is too long to be sent or kept. */
export function refusalOfName(topic: string): BrokerError | undefined {
  return topic.length > MAX_NAME_LENGTH ? invalidName() : undefined
}

function invalidName(): BrokerError {
  const reason = `the name of a topic has 1 to ${MAX_NAME_LENGTH} of the characters a-z A-Z 0-9 . _ -`
  return new BrokerError(ErrorCode.INVALID_TOPIC_EXCEPTION, reason)
}

async function leadersOf(
  client: KafkaClient,
  topic: string,
  creating: boolean,
): Promise<readonly number[]> {
  const [found] = (await client.metadata([topic], { creating })).topics
  if (found === undefined || found.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
    throw new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `there is no topic ${topic}`)
  }
  if (found.errorCode === ErrorCode.INVALID_TOPIC_EXCEPTION) throw invalidName()
  if (found.errorCode !== ErrorCode.NONE) throw new BrokerError(found.errorCode)
  const leaders = found.partitions.map(() => -1)
  for (const { partitionIndex, leaderId } of found.partitions) leaders[partitionIndex] = leaderId
  return leaders
}
