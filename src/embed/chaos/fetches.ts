import { ErrorCode, inMemory } from '#protocol'
import { bigBuffers } from '../../base/big-buffers.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { countWithNoun } from '../../base/plural.ts'
import { decompressionLimits } from '../../broker/api/decompression-limits.ts'
import { isKafkajs } from '../../broker/api/kafkajs/is-kafkajs.ts'
import type { Caller, RequestContext } from '../../broker/api/request-context.ts'
import type { PartitionFetched } from '../../broker/replica/fetch-response-builder.ts'
import { isListedAsInternal } from '../../config/internal-topics.ts'
import { clientOf } from './clients.ts'
import {
  type Call,
  type Disturber,
  type Outcome,
  runThen,
  type Schedule,
  topicNameOf,
} from './disturber.ts'
import { firstRecords } from './first-records.ts'
import type { Groups } from './groups.ts'

const FIRST_VERSION_WITH_BATCHES = 4
/** kafkajs neither sends heartbeats nor rejoins while a fetch waits. */
const KAFKAJS_WAIT_MS = 100
/** The most fetches of a partition that are cut on one connection. The size doubles at every third. */
const MAX_CUTS = 24
/** Topics lag by up to two of the first steps, and their partitions by up to two of the second. */
const TOPIC_LAG_MS = 90
const PARTITION_LAG_MS = 30
/** How long a fetch waits if all its records lag. Those of other partitions can then overtake. */
const LAGGING_WAIT_MS = 15

/** What one connection has met in one partition. */
interface Reading {
  cuts: number
  readonly lag: Schedule
  /** The time from which the withheld records are delivered, or undefined if there are none. */
  lagsUntilMs: number | undefined
}

/** Cuts fetches short, lets partitions lag, and tells consumers that a leader has moved. */
export class Fetches {
  readonly #disturber: Disturber
  readonly #groups: Groups
  readonly #readings = new WeakMap<Caller, Map<string, Reading>>()
  readonly #movesOf

  constructor(disturber: Disturber, groups: Groups) {
    this.#disturber = disturber
    this.#groups = groups
    // A move costs sarama two seconds and kafkajs a rebalance, so consumers meet it later.
    this.#movesOf = disturber.memory('consumers', () => disturber.schedule('leader-move', 8))
  }

  fetch(call: Call<'Fetch'>): Outcome<'Fetch'> {
    const { context, request } = call
    const isOfKafkajs = isKafkajs(context)
    const mustRejoin = this.#groups.noteFetch(context, request)
    if (mustRejoin) return this.#disturber.apply({ error: 'NOT_LEADER_OR_FOLLOWER' }, call)
    const maxWaitMs = Math.min(request.maxWaitMs, isOfKafkajs ? KAFKAJS_WAIT_MS : Infinity)
    return runThen({ ...call, request: { ...request, maxWaitMs } }, async (response) => {
      const fetched = (response.responses ?? []).flatMap(({ partitions }) => partitions)
      const filled = fetched.filter(hasRecords)
      for (const partition of filled) {
        const records = this.#fewerRecords(context, partition)
        if (records === undefined) continue
        bigBuffers.releaseAll(partition.records)
        partition.records = records
      }
      if (isOfKafkajs && fetched.some(({ errorCode }) => errorCode !== ErrorCode.NONE)) {
        this.#groups.noteRejoin(context)
      }
      if (filled.length === 0 || filled.some(hasRecords)) return response
      await this.#disturber.pause(context, LAGGING_WAIT_MS)
      // Only a throttled response may have no records at all although there are some (KIP-74).
      return { ...response, throttleTimeMs: 1 }
    })
  }

  /** Returns what the consumer gets of a partition's records, or undefined if it gets all. */
  #fewerRecords(context: RequestContext, partition: PartitionFetched): Buffer[] | undefined {
    const { topic: nameOrId, byId, index } = partition.target
    const topic = byId ? topicNameOf(context, '', nameOrId) : nameOrId
    const name = `${topic}-${index}`
    const readings = getOrMake(this.#readings, context.caller, () => new Map())
    const reading = getOrMake(readings, name, (): Reading => {
      return { cuts: 0, lag: this.#disturber.schedule('partition-lag'), lagsUntilMs: undefined }
    })
    if (this.#lags(context, reading, topic, index) || !this.#groups.mayDeliver(context, name))
      return []
    const move = this.#movesOf(`${topic} ${context.clientId}`)
    // In a cluster, the leaders that producers write to really move.
    const isAlone = context.broker.metadata.current.brokers.size === 1
    if (move.isDue() && isAlone && clientOf(context) !== 'franz-go') {
      move.hit()
      this.#disturber.record('leader-move', context, `Fetch of ${name} got NOT_LEADER_OR_FOLLOWER`)
      partition.errorCode = ErrorCode.NOT_LEADER_OR_FOLLOWER
      return []
    }
    if (!this.#disturber.isOn('small-fetch') || reading.cuts >= MAX_CUTS) return undefined
    // A mirror of Ottla stores batches as they come, and refuses one that overlaps the last.
    const mayMirror = clientOf(context) === 'Ottla'
    if (context.apiVersion < FIRST_VERSION_WITH_BATCHES || mayMirror) return undefined
    const drawn = this.#disturber.draw('small-fetch', reading.cuts)
    // One of three consecutive seeds begins with a single record.
    const small = 1 + ((reading.cuts === 0 ? this.#disturber.seed + 2 : drawn) % 3)
    const count = small << Math.floor(reading.cuts / 3)
    const { fetchOffset } = partition.target
    const batches = Buffer.concat(partition.records.map(inMemory))
    const cut = firstRecords(
      batches,
      fetchOffset,
      count,
      decompressionLimits(context.broker.config),
    )
    if (cut === undefined) return undefined
    reading.cuts++
    const text = `Fetch of ${name} at offset ${fetchOffset} got only ${countWithNoun(count, 'record')}`
    this.#disturber.record('small-fetch', context, text)
    return [cut]
  }

  /** Reports whether the records that a partition has now are withheld. */
  #lags(context: RequestContext, reading: Reading, topic: string, index: number): boolean {
    const nowMs = this.#disturber.clock.monotonicMs()
    if (reading.lagsUntilMs === undefined && reading.lag.isDue()) {
      reading.lag.hit()
      const lagMs = this.#lagMs(context, topic, index)
      reading.lagsUntilMs = nowMs + lagMs
      const text = `records of ${topic}-${index} came ${lagMs} ms late`
      if (lagMs > 0) this.#disturber.record('partition-lag', context, text)
    }
    if (reading.lagsUntilMs !== undefined && nowMs < reading.lagsUntilMs) return true
    reading.lagsUntilMs = undefined
    return false
  }

  /**
   * Three consecutive seeds give neighbouring topics and partitions each order. Topics are counted
   * in the order of their creation, which does not depend on their names.
   */
  #lagMs({ broker }: RequestContext, topic: string, index: number): number {
    const topics = [...broker.metadata.current.topicsByName.keys()]
    const rank = topics.filter((name) => !isListedAsInternal(name)).indexOf(topic)
    const steps = (position: number) => (this.#disturber.seed + 2 * Math.max(position, 0)) % 3
    return steps(rank) * TOPIC_LAG_MS + steps(index) * PARTITION_LAG_MS
  }
}

/** Reports whether a partition of a response was read from the log, and has records. */
function hasRecords(partition: object): partition is PartitionFetched {
  return 'target' in partition && (partition as PartitionFetched).records.length > 0
}
