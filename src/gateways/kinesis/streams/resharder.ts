import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { listOffsets, OffsetTime } from '../../../client/offsets.ts'
import { createPartitions } from '../../../client/topics.ts'
import type { Clock } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'
import { streamNotFound } from '../api/errors.ts'
import { applyResharding, closedBy } from './plan.ts'
import { type StateLog, streamRecord, writerRecord } from './state-log.ts'
import { type PlannedShard, type Resharding, type StoredStream, trimHorizonMs } from './stream.ts'
import type { Topic, Topics } from './topics.ts'
import type { Writers } from './writers.ts'

/** Returns the new shards; none if there is nothing to do. It may throw, and be called again. */
export type Planner = (stream: StoredStream) => readonly PlannedShard[]

interface ResharderOptions {
  readonly nodeId: number
  /** The broker's clock, which tests move. */
  readonly clock: Clock
  readonly client: KafkaClient
  readonly log: StateLog
  readonly topics: Topics
  readonly writers: Writers
}

const POLL_MS = 20
/** After this time, the node that has begun a resharding may be gone, and others end it. */
const HELP_AFTER_MS = 3_000

/**
 * Changes shards in two transactions. The first stores the plan, which stops puts and reads. The
 * second stores where the closed shards end. Any node can make the second.
 */
export class Resharder {
  readonly #options: ResharderOptions
  /** The reshardings that this node is completing, by their ids. */
  readonly #ending = new Map<string, Promise<void>>()

  constructor(options: ResharderOptions) {
    this.#options = { ...options, client: options.client.fork() }
  }

  /** Resolves when the new shards are open. */
  async reshard(topic: Topic, planner: Planner): Promise<void> {
    const { nodeId, client, log } = this.#options
    const { name, topicId } = topic
    const id = client.world.random.bytes(8).toString('hex')
    let children: readonly PlannedShard[] = []
    const isDone = () => {
      const last = children.at(-1)
      const isLast = (shard: PlannedShard) =>
        shard.id === last?.id &&
        shard.firstHash === last.firstHash &&
        shard.lastHash === last.lastHash
      return log.streams.get(topicId)?.shards.some(isLast) === true
    }
    for (;;) {
      const begun = await log.change(() => {
        const stream = log.streams.get(topicId)
        if (stream === undefined) throw streamNotFound(name)
        // An attempt whose outcome was unknown may have been stored, and even completed.
        if (stream.resharding !== undefined || isDone()) {
          return { records: [], result: stream.resharding }
        }
        children = planner(stream)
        if (children.length === 0) return { records: [], result: undefined }
        const resharding = { id, nodeId, children }
        return { records: [streamRecord(topicId, { ...stream, resharding })], result: resharding }
      })
      if (begun === undefined) return
      if (begun.id !== id) await this.ended(topic, begun)
      else {
        await this.#end(topic, begun)
        if (isDone()) return
        throw new BrokerError(ErrorCode.REQUEST_TIMED_OUT, 'the shards could not be changed')
      }
    }
  }

  /** Resolves when a resharding is no longer in progress, whether it has succeeded or not. */
  async ended(topic: Topic, resharding: Resharding): Promise<void> {
    try {
      await this.#end(topic, resharding)
    } catch (error) {
      if (this.#inProgress(topic, resharding) !== undefined) throw error
    }
  }

  #end(topic: Topic, resharding: Resharding): Promise<void> {
    const { id } = resharding
    return this.#ending.getOrInsertComputed(id, () =>
      this.#awaitWriters(topic, resharding).finally(() => this.#ending.delete(id)),
    )
  }

  async #awaitWriters(topic: Topic, resharding: Resharding): Promise<void> {
    const { nodeId, client, log, writers } = this.#options
    const { clock } = client.world
    const startMs = clock.monotonicMs()
    for (;;) {
      const waitedMs = clock.monotonicMs() - startMs
      await log.catchUp()
      const stream = this.#inProgress(topic, resharding)
      if (stream === undefined) return
      if (resharding.nodeId === nodeId || waitedMs > HELP_AFTER_MS) {
        const absent = await writers.absentFrom(topic.topicId, resharding.id, waitedMs)
        if (absent !== undefined) return this.#finish(topic, stream, resharding, absent)
      }
      await pause(clock, POLL_MS)
    }
  }

  async #finish(
    topic: Topic,
    { shards }: StoredStream,
    resharding: Resharding,
    absent: readonly number[],
  ): Promise<void> {
    const { clock, client, log } = this.#options
    const { children } = resharding
    const store = (change: (stream: StoredStream) => StoredStream) =>
      log.change(() => {
        const stream = this.#inProgress(topic, resharding)
        if (stream === undefined) return { records: [], result: undefined }
        const unlisted = absent
          .filter((nodeId) => !log.writers.get(nodeId)?.stoppedFor.includes(resharding.id))
          .map((nodeId) => writerRecord(nodeId, null))
        const records = [streamRecord(topic.topicId, change(stream)), ...unlisted]
        return { records, result: undefined }
      })
    let ends: ReadonlyMap<number, number>
    try {
      const closing = closedBy(children)
      const questions = shards
        .filter(({ id }) => closing.has(id))
        .map(({ partition }) => ({ topic: topic.name, partition, time: OffsetTime.latest }))
      const answers = await listOffsets(client, questions)
      ends = new Map(answers.map(({ partition, offset }) => [partition, offset]))
      await this.#grow(topic, 1 + Math.max(...children.map(({ partition }) => partition)))
    } catch (error) {
      await store((stream) => ({ ...stream, resharding: undefined }))
      throw error
    }
    const nowMs = clock.now()
    const horizonMs = trimHorizonMs(topic, nowMs)
    await store((stream) => applyResharding(stream, children, ends, { nowMs, horizonMs }))
  }

  async #grow({ name, leaders }: Topic, partitionCount: number): Promise<void> {
    const { client, topics } = this.#options
    if (leaders.length >= partitionCount) return
    try {
      await createPartitions(client, [{ name, partitionCount }])
    } catch (error) {
      // Another node or a Kafka tool may have added the partitions.
      if (((await topics.find(name))?.leaders.length ?? 0) < partitionCount) throw error
    }
  }

  #inProgress({ topicId }: Topic, { id }: Resharding): StoredStream | undefined {
    const stream = this.#options.log.streams.get(topicId)
    return stream?.resharding?.id === id ? stream : undefined
  }
}
