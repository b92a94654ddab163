import { ErrorCode } from '#protocol'
import { pause } from '../../env/pause.ts'
import { BrokerError } from '../broker-error.ts'
import type { KafkaClient } from '../kafka-client.ts'
import { Partitioner } from '../partitioner.ts'
import { withoutRefused } from './atomic-groups.ts'
import { PartitionQueue } from './partition-queue.ts'
import { inTime, type ProduceRequests } from './produce-requests.ts'
import type { ProducerEpochs } from './producer-epochs.ts'
import type { PendingRecord, Publication } from './publication.ts'
import { isUnknownTopic, type TopicLookup } from './topic-lookup.ts'

/** What the topics of a publisher share. */
export interface PublisherContext {
  readonly client: KafkaClient
  readonly lookup: TopicLookup
  readonly looksUpWhenIdle: boolean
  readonly epochs: ProducerEpochs
  readonly requests: ProduceRequests
  /** Sends for partitions whose last attempt failed, so that the others do not wait with them. */
  readonly retries: ProduceRequests
  /** Sends for throttled partitions, one topic per request, to find the topic that is the cause. */
  readonly throttled: ProduceRequests
  /** True if memory is so short that only partitions without failures may accept records. */
  isShortOfMemory(): boolean
}

const PAUSE_MS = 100
/** How long the metadata of a busy topic is used before it is looked up again. */
const MAX_AGE_MS = 1_000
/** An idle topic with more partitions is not looked up at each call: its metadata is large. */
const FEW_PARTITIONS = 100
/** A batch stores differences between its timestamps, which are not exact above this limit. */
const MAX_TIMESTAMP_MS = 2 ** 51

/** Distributes the records for one topic to its partitions, in the order of the calls. */
export class TopicWriter {
  readonly #topic: string
  readonly #means: PublisherContext
  readonly #partitioner: Partitioner
  readonly #queues = new Map<number, PartitionQueue>()
  /** The leader's id for each partition, or -1 for none. */
  #leaders: readonly number[] = []
  #lookedUpMs = Number.NEGATIVE_INFINITY
  #lookingUp: Promise<void> | undefined
  /** The calls that wait for a lookup. Undefined if there are none. */
  #waiting: Publication[] | undefined
  #activeQueues = 0

  constructor(topic: string, means: PublisherContext) {
    this.#topic = topic
    this.#means = means
    this.#partitioner = new Partitioner(means.client.world.random)
  }

  get isIdle(): boolean {
    return this.#waiting === undefined && this.#activeQueues === 0
  }

  changed(): void {
    this.#lookedUpMs = Number.NEGATIVE_INFINITY
  }

  add(publication: Publication, nowMs: number): void {
    if (this.#waiting !== undefined) this.#waiting.push(publication)
    else if (this.#knowsEnough(publication, nowMs)) this.#distribute(publication)
    else {
      this.#waiting = [publication]
      void this.#serveWaiting(this.#waiting)
    }
  }

  /**
   * Reports whether the cached metadata suffices for this call. An idle topic is looked up each
   * time, which is cheap on the same node, so that a caller who has just changed it sees the
   * change.
   */
  #knowsEnough({ entries }: Publication, nowMs: number): boolean {
    const count = this.#leaders.length
    if (count === 0 || nowMs - this.#lookedUpMs > MAX_AGE_MS) return false
    const isIdle = this.#activeQueues === 0
    if (isIdle && count <= FEW_PARTITIONS && this.#means.looksUpWhenIdle) return false
    return entries.every(({ partition = 0 }) => partition < count)
  }

  async #serveWaiting(waiting: Publication[]): Promise<void> {
    while (waiting.length > 0) {
      // A failure affects only the calls so far, since the topic may exist for a later call.
      const asking = [...waiting]
      try {
        await this.#find(asking)
      } catch (error) {
        if (!(error instanceof Error)) throw error
        for (const publication of waiting.splice(0, asking.length)) publication.end(error)
        continue
      }
      for (const publication of waiting.splice(0)) this.#distribute(publication)
    }
    this.#waiting = undefined
  }

  async #find(asking: readonly Publication[]): Promise<void> {
    try {
      await this.#lookUp()
    } catch (error) {
      const isWanted = ({ mayCreate }: Publication) => mayCreate?.() ?? true
      if (!isUnknownTopic(error) || !asking.some(isWanted)) throw error
      this.#found(await this.#means.lookup.create(this.#topic))
    }
  }

  #lookUp(): Promise<void> {
    this.#lookingUp ??= this.#means.lookup.leadersOf(this.#topic).then(
      (leaders) => {
        this.#lookingUp = undefined
        this.#found(leaders)
      },
      (error: unknown) => {
        this.#lookingUp = undefined
        this.#lookedUpMs = Number.NEGATIVE_INFINITY
        throw error
      },
    )
    return this.#lookingUp
  }

  #found(leaders: readonly number[]): void {
    this.#leaders = leaders
    this.#lookedUpMs = this.#means.client.world.clock.monotonicMs()
    for (const queue of this.#queues.values()) queue.forgetLimits()
  }

  #distribute(publication: Publication): void {
    if (publication.entries.length === 0) publication.end()
    const count = this.#leaders.length
    const isShort = this.#means.isShortOfMemory()
    // All keyless records of the call go to this one partition, so that they keep their order.
    let ofKeyless: number | undefined
    const refusals = new Map<number, Error>()
    const placed = (entry: PendingRecord) => {
      const { key, isCopy } = entry
      let { partition } = entry
      if (partition === undefined || (isCopy && partition >= count)) {
        if (key === null) ofKeyless ??= this.#anyPartition(publication.sizeBytes)
        partition = key === null ? (ofKeyless ?? 0) : this.#partitioner.partitionFor(key, 0, count)
      }
      return partition
    }
    const partitions = publication.entries.map(placed)
    const partitionOf = ({ index }: PendingRecord) => partitions[index] ?? 0
    const misplaced = this.#misplacedCopy(publication)
    const accepted = withoutRefused(publication.entries, (entry) => {
      if (misplaced !== undefined) return misplaced
      const partition = partitionOf(entry)
      if (partition === partitionOf(entry.group?.[0] ?? entry)) {
        return this.#refusalOf(entry, partition, isShort, refusals)
      }
      const code = ErrorCode.INVALID_RECORD
      const reason = 'with an expected offset, the records of a key must name the same partition'
      return refusals.getOrInsertComputed(code, () => new BrokerError(code, reason))
    })
    for (const entry of accepted) this.#enqueue(entry, partitionOf(entry))
  }

  /** Returns the error for a whole call, if it has a copy whose key belongs in another partition. */
  #misplacedCopy({ entries }: Publication): Error | undefined {
    const count = this.#leaders.length
    for (const { key, isCopy, partition = count } of entries) {
      if (!isCopy || key === null || partition >= count) continue
      const ofKey = this.#partitioner.partitionFor(key, 0, count)
      if (ofKey === partition) continue
      const reason = `a record is from partition ${partition}, but a producer puts its key into partition ${ofKey} of ${this.#topic}; leave out the field partition to go by the keys, or the field offset to keep the partitions`
      return new BrokerError(ErrorCode.INVALID_RECORD, reason)
    }
    return undefined
  }

  /** Chooses a partition for keyless records, preferring those with a leader and no failures. */
  #anyPartition(sizeBytes: number): number {
    const count = this.#leaders.length
    const chosen = this.#partitioner.partitionFor(null, sizeBytes, count)
    for (let step = 0; step < count; step++) {
      const partition = (chosen + step) % count
      if (this.#works(partition)) return partition
    }
    return chosen
  }

  #works(partition: number): boolean {
    const queue = this.#queues.get(partition)
    return this.#leaders[partition] !== -1 && !(queue?.isActive && queue.trouble !== undefined)
  }

  /**
   * Returns the error for a record that cannot be queued, if any. `made` caches one error for each
   * code, since creating an error takes longer than storing a record.
   */
  #refusalOf(
    { timestampMs }: PendingRecord,
    partition: number,
    isShortOfMemory: boolean,
    made: Map<number, Error>,
  ): Error | undefined {
    if (this.#leaders[partition] === undefined) {
      return made.getOrInsertComputed(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, () =>
        this.#noPartition(),
      )
    }
    if (!Number.isInteger(timestampMs) || timestampMs < -1 || timestampMs > MAX_TIMESTAMP_MS) {
      const code = ErrorCode.INVALID_TIMESTAMP
      const reason = 'the timestamp is not a time in milliseconds since 1970'
      return made.getOrInsertComputed(code, () => new BrokerError(code, reason))
    }
    if (!isShortOfMemory || this.#works(partition)) return undefined
    const code = ErrorCode.LEADER_NOT_AVAILABLE
    const reason = 'the partition is not available, and too many records are waiting already'
    return made.getOrInsertComputed(code, () => new BrokerError(code, reason))
  }

  #noPartition(): Error {
    const reason = `${this.#topic} has no such partition, only 0 to ${this.#leaders.length - 1}`
    return new BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, reason)
  }

  #enqueue(entry: PendingRecord, partition: number): void {
    let queue = this.#queues.get(partition)
    if (queue === undefined) {
      queue = new PartitionQueue(this.#topic, partition)
      this.#queues.set(partition, queue)
    }
    queue.add(entry)
    if (!queue.isActive) void this.#drain(queue)
  }

  async #drain(queue: PartitionQueue): Promise<void> {
    const { clock } = this.#means.client.world
    queue.isActive = true
    this.#activeQueues++
    while (!queue.isEmpty) {
      try {
        await this.#attempt(queue)
        if (queue.trouble !== undefined && !queue.isEmpty) {
          await pause(clock, PAUSE_MS)
          await this.#lookUp()
        }
      } catch (error) {
        if (!(error instanceof Error)) throw error
        queue.failed(error, false)
        if (!queue.isEmpty) await pause(clock, PAUSE_MS)
      }
      queue.expire(clock.monotonicMs())
    }
    queue.isActive = false
    this.#activeQueues--
  }

  async #attempt(queue: PartitionQueue): Promise<void> {
    const { client, epochs, requests, retries, throttled } = this.#means
    for (queue.identity ??= epochs.take(); queue.identity === undefined;) {
      await inTime(client, epochs.renew())
      queue.identity = epochs.take()
    }
    const leader = this.#leaders[queue.partition]
    const [{ clock }, { throttledUntilMs }] = [client.world, queue]
    if (leader === undefined) queue.giveUp(this.#noPartition())
    else if (leader === -1) {
      queue.failed(new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, 'it has no leader'), false)
    } else if (throttledUntilMs !== undefined && throttledUntilMs > clock.monotonicMs()) {
      const reason = 'it is throttled, by back-pressure from its consumers or by a quota'
      queue.failed(new BrokerError(ErrorCode.THROTTLING_QUOTA_EXCEEDED, reason), false)
    } else {
      const usual = queue.trouble === undefined ? requests : retries
      const way = throttledUntilMs === undefined ? usual : throttled
      await new Promise<void>((done) => way.attempt(leader, queue, done))
    }
  }
}
