import {
  type ControlPeer,
  type ControlRequest,
  type ControlResponseBody,
  type controlWire,
  ErrorCode,
  KafkaError,
  requireAccepted,
} from '#protocol'
import type { BrokerConfig } from '../../../config/broker-config.ts'
import { type Clock, NetworkError } from '../../../env/env.ts'
import { pause } from '../../../env/pause.ts'
import { TimeBudget } from '../../../env/time-budget.ts'
import { MAX_RECORD_ERRORS } from '../../../records/validate.ts'
import { refusalOf } from '../../log/keys/conditions.ts'
import { refuseAppend } from '../../log/writing/append-result.ts'
import { findingsOf } from '../../log/writing/plain-records.ts'
import type { MetadataView, TopicImage } from '../../metadata/image.ts'
import type { Partition } from '../partition.ts'
import { type CheckedBatch, OVERDUE } from './checked-batch.ts'

export interface MisplacedKeysOptions {
  /** The clock that connections use, which keeps running when a test stops the broker's clock. */
  readonly clock: Clock
  readonly config: BrokerConfig
  readonly brokerId: number
  readonly metadata: MetadataView
  readonly find: (topicId: string, index: number) => Partition | undefined
  /** Returns a connection to a broker. Throws `NetworkError` while its address is unknown. */
  readonly peer: (brokerId: number) => ControlPeer
}

type MisplacedKeysRequest = controlWire.control.MisplacedKeysRequest.$Properties
type SearchedPartition = controlWire.control.SearchedPartition.$Properties

/** Which partitions of a topic have no misplaced keys, according to their leaders. */
interface CleanPartitions {
  readonly partitionCount: number
  /** The partitions that have no record of another partition's key, and can get none. */
  readonly clean: Set<number>
  /** The partitions that had no misplaced keys before the topic last changed, until asked again. */
  readonly wasClean: Set<number>
}

const ANSWER_MS = 3_000
/** How long other partitions are asked again: they may be about to open, or to load their index. */
const WAIT_MS = 500
const AGAIN_MS = 50

/**
 * Finds out whether keys have records in other partitions than their own, which another partitioner
 * or another number of partitions has put there (docs/internals/key-index.md).
 */
export class MisplacedKeys {
  readonly #options: MisplacedKeysOptions
  /** The partitions that are known to have no misplaced keys, by topic id. */
  readonly #known = new Map<string, CleanPartitions>()
  #isStopped = false

  constructor(options: MisplacedKeysOptions) {
    this.#options = options
    options.metadata.subscribe((_image, { changed, deleted }) => {
      for (const topic of changed) this.#changed(topic)
      for (const { topicId } of deleted) this.#known.delete(topicId)
    })
  }

  /**
   * Rejects with `KafkaError`: POLICY_VIOLATION if the key of `own` has a record in another
   * partition, and KAFKA_STORAGE_ERROR while that is unknown.
   */
  async requireNoneOf(own: Partition, key: Buffer): Promise<void> {
    if (this.#isAllClean(own)) return
    const reason = (await this.#find(own, [key])).get(0)
    if (reason !== undefined) throw new KafkaError(ErrorCode.POLICY_VIOLATION, reason)
  }

  /**
   * Searches other partitions for the keys of a batch's conditional records. Returns undefined if
   * there is nothing to wait for, else a promise. Then `checked.refusal` has the result.
   */
  check(checked: CheckedBatch, admitted: Buffer): Promise<void> | undefined {
    const { partition } = checked
    const { keyIndex } = partition.log
    if (checked.hasSoughtKeys || !findingsOf(admitted)?.isConditional) return undefined
    if (keyIndex === undefined || this.#isAllClean(partition)) return undefined
    checked.hasSoughtKeys = true
    if (checked.isOverdue) {
      checked.refusal = refuseAppend(ErrorCode.KAFKA_STORAGE_ERROR, `${OVERDUE}; try again`)
      return undefined
    }
    const keys = keyIndex.batches.conditionalKeysOf(admitted)
    return this.#find(partition, [...keys.values()]).then(
      (reasons) => {
        const errors = [...keys.keys()].flatMap((batchIndex, position) => {
          const message = reasons.get(position)
          return message === undefined ? [] : [{ batchIndex, message }]
        })
        checked.refusal = refusalOf(checked.batch, errors.slice(0, MAX_RECORD_ERRORS))
      },
      (error: unknown) => {
        if (!(error instanceof KafkaError)) throw error
        checked.refusal = refuseAppend(error.code, error.message)
      },
    )
  }

  /** Answers other brokers. Returns undefined if the message belongs to another module. */
  receive(request: ControlRequest): Promise<ControlResponseBody> | undefined {
    if (request.request !== 'misplacedKeys') return undefined
    const searched = this.#searchOwn(request.misplacedKeys)
    return searched.then((partitions) => ({ misplacedKeys: { partitions } }))
  }

  stop(): void {
    this.#isStopped = true
  }

  #isAllClean(own: Partition): boolean {
    const known = this.#known.get(own.topicId)
    if (known === undefined) return own.log.keyIndex?.source.partitionCount() === 1
    const { clean, partitionCount } = known
    return clean.size - Number(clean.has(own.index)) === partitionCount - 1
  }

  /** Makes the next search ask a changed topic's leaders again, as one may have other records. */
  #changed(topic: TopicImage): void {
    const known = this.#known.get(topic.topicId)
    if (known === undefined) return
    const isGuarded =
      this.#options.config.topicConfig(topic.configs)['ottla.key.index'] &&
      topic.mirrored === undefined &&
      topic.partitions.length === known.partitionCount
    const wasClean = new Set(isGuarded ? [...known.wasClean, ...known.clean] : [])
    this.#known.set(topic.topicId, { ...nothingKnown(topic), wasClean })
  }

  /** Resolves to the reasons for which keys are refused, by their position. */
  async #find(own: Partition, keys: Buffer[]): Promise<Map<number, string>> {
    const { clock, metadata } = this.#options
    const reasons = new Map<number, string>()
    for (const endMs = clock.monotonicMs() + WAIT_MS; ; await pause(clock, AGAIN_MS)) {
      const topic = metadata.current.topicsById.get(own.topicId)
      if (topic === undefined) throw new KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      const { clean, wasClean } = this.#known.getOrInsertComputed(own.topicId, () =>
        nothingKnown(topic),
      )
      const open = new Set(topic.partitions.keys())
      for (const index of [own.index, ...clean]) open.delete(index)
      for (const searched of await this.#search(topic, open, keys)) {
        const partition = searched.partition ?? 0
        open.delete(partition)
        wasClean.delete(partition)
        if (searched.isClean) clean.add(partition)
        for (const position of searched.found ?? [])
          reasons.set(position, misplaced(own, partition))
      }
      for (const index of wasClean) if (open.delete(index)) clean.add(index)
      const [unknown] = open
      if (unknown === undefined || reasons.size > 0) return reasons
      if (this.#isStopped || clock.monotonicMs() >= endMs) {
        const reason = `the key may have records in ${own.topic}-${unknown}, whose leader is away or is building its key index; try again`
        throw new KafkaError(ErrorCode.KAFKA_STORAGE_ERROR, reason)
      }
    }
  }

  /** Asks the partitions' leaders for the keys, and leaves out those that cannot answer. */
  async #search(topic: TopicImage, partitions: ReadonlySet<number>, keys: Buffer[]) {
    const byLeader = new Map<number, number[]>()
    for (const index of partitions) {
      const { leaderId } = topic.partitions[index]!
      if (leaderId !== -1) byLeader.getOrInsertComputed(leaderId, () => []).push(index)
    }
    const shared = { topicId: topic.topicId, partitionCount: topic.partitions.length, keys }
    const asked = [...byLeader].map(([id, partitions]) => this.#ask(id, { partitions, ...shared }))
    return (await Promise.all(asked)).flat()
  }

  async #ask(
    leaderId: number,
    request: MisplacedKeysRequest,
  ): Promise<readonly SearchedPartition[]> {
    const { brokerId, peer } = this.#options
    if (leaderId === brokerId) return this.#searchOwn(request)
    try {
      const response = await peer(leaderId).control({ misplacedKeys: request }, ANSWER_MS)
      requireAccepted(response)
      return response.misplacedKeys?.partitions ?? []
    } catch (error) {
      if (error instanceof NetworkError || error instanceof KafkaError) return []
      throw error
    }
  }

  async #searchOwn(request: MisplacedKeysRequest): Promise<SearchedPartition[]> {
    const { topicId, partitionCount, partitions, keys } = request
    const budget = new TimeBudget(this.#options.clock)
    const searched: SearchedPartition[] = []
    for (const index of partitions ?? []) {
      const partition = this.#options.find(topicId ?? '', index)
      const keyIndex = partition?.log.keyIndex
      if (keyIndex === undefined || partition?.refusal(-1) !== ErrorCode.NONE) continue
      if (keyIndex.source.partitionCount() !== partitionCount) continue
      try {
        const hasMisplaced = keyIndex.lookUp((tables) => tables.hasMisplaced)
        // A mirrored partition can always get misplaced keys: it stores whatever its source has.
        const isClean = !hasMisplaced && partition.mirrored?.() === undefined
        const found: number[] = []
        for (const [position, key] of (hasMisplaced && keys ? keys : []).entries()) {
          if (budget.isOver(true)) await budget.pause()
          if (keyIndex.lookUp((tables) => tables.has(Buffer.from(key)))) found.push(position)
        }
        searched.push({ partition: index, isClean, found })
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error
      }
    }
    return searched
  }
}

function nothingKnown({ partitions }: TopicImage): CleanPartitions {
  return { partitionCount: partitions.length, clean: new Set(), wasClean: new Set() }
}

function misplaced({ topic, index }: Partition, partition: number): string {
  return (
    `the key has records in partition ${partition} of ${topic}, but belongs in ${index}: they were ` +
    'placed by another partitioner, or before partitions were added; copy the records to a new ' +
    "topic with Java's default partitioner (librdkafka: partitioner=murmur2_random)"
  )
}
