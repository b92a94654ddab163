import { ErrorCode, type ProduceResponse } from '#protocol'
import { NetworkError } from '../../env/env.ts'
import { within } from '../../env/pause.ts'
import type { BrokerConnection } from '../broker-connection.ts'
import { BrokerError } from '../broker-error.ts'
import type { KafkaClient } from '../kafka-client.ts'
import { connectToLeader } from '../leaders.ts'
import { byTopic, partitionKey, type TopicPartition } from '../topic-partition.ts'
import type { PartitionQueue } from './partition-queue.ts'

/**
 * How long the leader waits for its followers. One response covers all partitions of a request, so
 * a slow partition holds up the others for this long. Its batch is then sent again.
 */
const REPLICATION_MS = 500
/** How long to wait for a silent broker before checking whether the leader has moved. */
const SILENCE_MS = 3_000
/** No further batch is added to a request of this size, which is built in one piece. */
const REQUEST_BYTES = 2 * 1024 * 1024

/** The queues that wait for one leader, each with a callback for the end of its attempt. */
type Waiting = Map<PartitionQueue, () => void>

interface Sent extends TopicPartition {
  readonly queue: PartitionQueue
  readonly records: Buffer
}

/** Returns a promise that a request must wait for, if any. A rejection fails the attempt. */
export type BeforeRequest = () => Promise<void> | undefined

/** Sends batches, with one request in flight for each leader. It has connections of its own. */
export class ProduceRequests {
  readonly #client: KafkaClient
  /** The waiting queues by leader. Only leaders with a request in flight or due have an entry. */
  readonly #waiting = new Map<number, Waiting>()
  /** The leaders whose last request has failed. */
  readonly #unreached = new Set<number>()
  readonly #beforeRequest: BeforeRequest | undefined
  readonly #sharesRequests: boolean

  /** Without `sharesRequests`, each request is for one topic. */
  constructor(client: KafkaClient, beforeRequest?: BeforeRequest, { sharesRequests = true } = {}) {
    this.#beforeRequest = beforeRequest
    this.#client = client.fork()
    this.#sharesRequests = sharesRequests
  }

  /** Makes one attempt with the next batch of the queue, and then calls `done`. */
  attempt(leader: number, queue: PartitionQueue, done: () => void): void {
    const waiting = this.#waiting.getOrInsertComputed(leader, () => {
      const first: Waiting = new Map()
      this.#sendSoon(leader, first)
      return first
    })
    waiting.set(queue, done)
  }

  /** Sends at the end of this turn of the event loop, so that its records share a request. */
  #sendSoon(leader: number, waiting: Waiting): void {
    this.#client.world.clock.endOfTick(async () => {
      for (const queue of await this.#send(leader, waiting)) {
        const done = waiting.get(queue)
        waiting.delete(queue)
        done?.()
      }
      if (waiting.size > 0) this.#sendSoon(leader, waiting)
      else this.#waiting.delete(leader)
    })
  }

  /** Sends one request to the leader. Resolves to the queues that have had their attempt. */
  async #send(leader: number, waiting: Waiting): Promise<readonly PartitionQueue[]> {
    const tried: PartitionQueue[] = []
    let sent: readonly Sent[] | undefined
    try {
      const connection = await inTime(this.#client, this.#connect(leader))
      const awaited = this.#beforeRequest?.()
      if (awaited !== undefined) await inTime(this.#client, awaited)
      sent = this.#batchesOf(waiting.keys(), tried)
      if (sent.length === 0) return tried
      const response = await this.#request(connection, sent)
      // A throttled connection is closed, since the broker would stall it for all topics.
      if (response.throttleTimeMs > 0) connection.close()
      this.#noteThrottle(sent, response.throttleTimeMs)
      this.#received(sent, response)
      return tried
    } catch (error) {
      if (!(error instanceof Error)) throw error
      this.#unreached.add(leader)
      const failed = sent?.map(({ queue }) => queue) ?? [...waiting.keys()]
      for (const queue of failed) queue.failed(error, sent !== undefined)
      return sent === undefined ? failed : tried
    }
  }

  async #connect(leader: number): Promise<BrokerConnection> {
    // A leader that was unreachable may be back with another address.
    if (this.#unreached.delete(leader)) await this.#client.nodes()
    return connectToLeader(this.#client, leader)
  }

  #batchesOf(queues: Iterable<PartitionQueue>, tried: PartitionQueue[]): readonly Sent[] {
    const sent: Sent[] = []
    let sizeBytes = 0
    for (const queue of queues) {
      if (!this.#sharesRequests && queue.topic !== (sent[0] ?? queue).topic) continue
      tried.push(queue)
      const records = queue.nextBatch()
      if (records === undefined) continue
      sent.push({ topic: queue.topic, partition: queue.partition, queue, records })
      sizeBytes += records.length
      if (sizeBytes >= REQUEST_BYTES) break
    }
    return sent
  }

  #request(connection: BrokerConnection, sent: readonly Sent[]): Promise<ProduceResponse> {
    const topicData = byTopic(sent).map(([name, own]) => ({
      name,
      partitionData: own.map(({ partition, records }) => ({ index: partition, records })),
    }))
    const request = { transactionalId: null, acks: -1, timeoutMs: REPLICATION_MS, topicData }
    return connection.request('Produce', request, REPLICATION_MS + SILENCE_MS)
  }

  #noteThrottle(sent: readonly Sent[], throttleMs: number): void {
    let untilMs: number | undefined
    if (throttleMs > 0) {
      const isOneTopic = sent.every(({ topic }) => topic === sent[0]?.topic)
      untilMs = this.#client.world.clock.monotonicMs() + (isOneTopic ? throttleMs : 0)
    }
    for (const { queue } of sent) queue.throttledUntilMs = untilMs
  }

  #received(sent: readonly Sent[], { responses }: ProduceResponse): void {
    const unanswered = new Map(sent.map(({ queue }) => [partitionKey(queue), queue]))
    for (const { name: topic, partitionResponses } of responses) {
      for (const response of partitionResponses) {
        const key = partitionKey({ topic, partition: response.index })
        unanswered.get(key)?.answered(response)
        unanswered.delete(key)
      }
    }
    for (const queue of unanswered.values()) {
      queue.failed(new BrokerError(ErrorCode.UNKNOWN_SERVER_ERROR), true)
    }
  }
}

/** Rejects with `NetworkError` if the work takes longer than `SILENCE_MS`. */
export function inTime<Value>({ world }: KafkaClient, work: Promise<Value>): Promise<Value> {
  return within(world.clock, SILENCE_MS, work, () =>
    Promise.reject(new NetworkError('ETIMEDOUT', `no answer within ${SILENCE_MS} ms`)),
  )
}
