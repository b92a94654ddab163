import { ErrorCode, type MirrorChange, type MirrorProblem } from '#protocol'
import type {
  ClusterImage,
  MirroredTopicImage,
  MirrorImage,
  TopicImage,
} from '../broker/metadata/image.ts'
import type { MirrorHost } from '../broker/mirror/mirrors.ts'
import { BrokerError } from '../client/broker-error.ts'
import type { KafkaClient } from '../client/kafka-client.ts'
import { mirrorAction } from '../client/mirrors.ts'
import type { Logger } from '../env/env.ts'
import { type Keyring, keyringOf } from '../security/keyring.ts'

export type MirroredTopic = TopicImage & { readonly mirrored: MirroredTopicImage }

/** Limits the size of one metadata change, which is one batch and takes one event loop turn. */
const TOPICS_PER_CHANGE = 50
const PARTITIONS_PER_CHANGE = 2_000

/** The cluster of this broker, as mirrors read and change it. */
export class Cluster {
  readonly host: MirrorHost
  /** A client of this cluster that has all permissions. */
  readonly client: KafkaClient
  readonly logger: Logger
  readonly keyring: Keyring
  #grouped:
    | { readonly of: unknown; readonly topics: ReadonlyMap<string, readonly MirroredTopic[]> }
    | undefined

  constructor(host: MirrorHost, client: KafkaClient) {
    this.host = host
    this.client = client
    this.logger = host.env.logger.child({ room: 'mirror' })
    this.keyring = keyringOf(client.world)
  }

  get image(): ClusterImage {
    return this.host.metadata.current
  }

  /** The broker that syncs topics, ACLs and group offsets: the first of those in service. */
  get coordinatorId(): number {
    const inService = [...this.image.brokers.values()].filter(
      ({ fenced, inControlledShutdown }) => !fenced && !inControlledShutdown,
    )
    return inService.length === 0 ? -1 : Math.min(...inService.map(({ brokerId }) => brokerId))
  }

  /** Returns the mirror with this name. Throws if there is none. */
  mirror(name: string): MirrorImage {
    const mirror = this.image.mirrors.get(name)
    if (mirror !== undefined) return mirror
    throw new BrokerError(ErrorCode.RESOURCE_NOT_FOUND, `there is no mirror ${name}`)
  }

  topicsOf(name: string): readonly MirroredTopic[] {
    const { topicsById } = this.image
    if (this.#grouped?.of !== topicsById) {
      const all = [...topicsById.values()].filter(isMirrored)
      this.#grouped = { of: topicsById, topics: Map.groupBy(all, (one) => one.mirrored.mirrorName) }
    }
    return this.#grouped.topics.get(name) ?? []
  }

  /** Submits a change. Resolves to its refused parts, once this broker has applied the rest. */
  alter(name: string, change: MirrorChange): Promise<readonly MirrorProblem[]> {
    const { client, host } = this
    // The address is a dummy: the client reaches its own broker in memory, by the id.
    const here = { id: host.brokerId, host: 'this-node', port: 1, rack: null }
    return client.withRetries(async () =>
      mirrorAction(await client.connectTo(here), 'alter', name, change),
    )
  }

  async stopTopics(name: string, topics: readonly TopicImage[]): Promise<void> {
    for (const some of inChanges(topics, ({ partitions }) => partitions.length)) {
      await this.alter(name, { type: 'stop', topicIds: some.map(({ topicId }) => topicId) })
    }
  }
}

function isMirrored(topic: TopicImage): topic is MirroredTopic {
  return topic.mirrored !== undefined
}

/** Cuts a list of topics into parts that are small enough for one change. */
export function inChanges<Topic>(
  topics: readonly Topic[],
  partitionCountOf: (topic: Topic) => number,
): Topic[][] {
  const parts: Topic[][] = []
  let partitionCount = Number.POSITIVE_INFINITY
  for (const topic of topics) {
    partitionCount += partitionCountOf(topic)
    if (partitionCount > PARTITIONS_PER_CHANGE || parts.at(-1)?.length === TOPICS_PER_CHANGE) {
      parts.push([])
      partitionCount = partitionCountOf(topic)
    }
    parts.at(-1)?.push(topic)
  }
  return parts
}
