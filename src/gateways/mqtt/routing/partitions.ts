import { ErrorCode } from '#protocol'
import { coalesceCalls } from '../../../base/coalesced.ts'
import { BrokerError, throwIfError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { connectToLeader } from '../../../client/leaders.ts'
import { OffsetTime, offsetsOfLeader } from '../../../client/offsets.ts'
import { createAndAwait } from '../../../client/topic-existence.ts'
import { type Position, partitionKey } from '../../../client/topic-partition.ts'
import type { TopicToCreate } from '../../../client/topics.ts'
import type { LogPosition, PartitionId, Positions } from './positions.ts'

export interface Partition extends PartitionId {
  readonly topic: string
  /** The node id of the leader, or -1 if there is none. */
  leader: number
  /** The follower has handed on all records before this offset. */
  position: number
  /** The records before this offset are known to have been removed. */
  startOffset: number
  /** True once the partition's topic has been deleted. */
  isGone: boolean
}

/** Values of `replicaId`: whether ListOffsets counts records that are not replicated yet. */
const REPLICATED = -1
const APPENDED = -2
/** A request is given up after this much silence, as another broker may be the leader by then. */
export const SILENCE_MS = 3_000

/** The partitions of some topics, which need not exist. Each keeps its object while it exists. */
export class Partitions {
  all: readonly Partition[] = []
  /** Called when partitions or leaders have changed. */
  onChange: (() => void) | undefined
  /** Reads the metadata again. */
  readonly refresh = coalesceCalls(() => this.#refresh())
  /** Resolves to the high watermarks. All records acknowledged before the call lie before them. */
  readonly ends = coalesceCalls(() => this.#ends(REPLICATED))
  /** Resolves to the log end offsets of the leaders, which include unreplicated records. */
  readonly appendedEnds = coalesceCalls(() => this.#ends(APPENDED))
  readonly #client: KafkaClient
  readonly #topics: Map<string, readonly Partition[]>

  constructor(client: KafkaClient, topics: readonly string[]) {
    this.#client = client.fork(undefined, SILENCE_MS)
    this.#topics = new Map(topics.map((topic) => [topic, []]))
  }

  of(topic: string): readonly Partition[] {
    return this.#topics.get(topic) ?? []
  }

  find(topicId: string, partition: number): Partition | undefined {
    for (const own of this.#topics.values()) if (own[0]?.topicId === topicId) return own[partition]
    return undefined
  }

  /** Describes a place for a log line. A deleted topic is named by its id. */
  describe([topicId, partition, offset]: LogPosition): Position {
    return { topic: this.find(topicId, partition)?.topic ?? topicId, partition, offset }
  }

  positions(offsetOf: (partition: Partition) => number): Positions {
    return [...this.#topics].map(([topic, own]) => ({
      topic,
      id: own[0]?.topicId ?? '',
      offsets: own.map(offsetOf),
    }))
  }

  /** Creates one of the topics unless it exists, and waits until this node knows it. */
  async create(topic: TopicToCreate): Promise<void> {
    const client = this.#client
    await client.withRetries(this.refresh)
    if (this.of(topic.name).length > 0) return
    // The request gets the full timeout, because it waits for the controller.
    const creator = client.fork(undefined, client.settings.timeoutMs)
    await createAndAwait(creator, topic).finally(() => creator.close())
    await client.withRetries(async () => {
      await this.refresh()
      if (this.of(topic.name).length === 0) throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE)
    })
  }

  async #refresh(): Promise<void> {
    const { topics } = await this.#client.metadata([...this.#topics.keys()])
    let hasChanged = false
    for (const { name, topicId, errorCode, partitions } of topics) {
      const isMissing = errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
      if (!isMissing) throwIfError({ errorCode })
      const topic = name ?? ''
      const own = [...this.of(topic)]
      if (own.length > 0 && (isMissing || own[0]?.topicId !== topicId)) {
        for (const each of own.splice(0)) each.isGone = true
        hasChanged = true
      }
      for (const { partitionIndex: partition, leaderId: leader } of partitions) {
        const known = own[partition]
        hasChanged ||= known?.leader !== leader
        if (known !== undefined) known.leader = leader
        else
          own[partition] = {
            topic,
            topicId,
            partition,
            leader,
            position: 0,
            startOffset: 0,
            isGone: false,
          }
      }
      this.#topics.set(topic, own)
    }
    if (!hasChanged) return
    this.all = [...this.#topics.values()].flat()
    this.onChange?.()
  }

  #ends(replicaId: number): Promise<Positions> {
    return this.#client.withRetries(async () => {
      await this.refresh()
      const ask = async ([leader, led]: [number, Partition[]]) => {
        const connection = await connectToLeader(this.#client, leader)
        const asked = led.map(({ topic, partition }) => ({
          topic,
          partition,
          time: OffsetTime.latest,
        }))
        return [...(await offsetsOfLeader(connection, asked, 'read_uncommitted', replicaId))]
      }
      const answers = await Promise.all([...Map.groupBy(this.all, ({ leader }) => leader)].map(ask))
      const ends = new Map(answers.flat())
      return this.positions((partition) => ends.get(partitionKey(partition))?.offset ?? 0)
    })
  }
}
