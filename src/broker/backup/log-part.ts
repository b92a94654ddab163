import { ErrorCode, KafkaError } from '#protocol'
import type { SerialQueue } from '../../base/serial-queue.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC } from '../../config/internal-topics.ts'
import { KIB } from '../../config/keys/row.ts'
import { ownTopic, QUERY_STATE_PREFIX } from '../../config/own-topics.ts'
import type { Clock } from '../../env/env.ts'
import type { TimeBudget } from '../../env/time-budget.ts'
import { AbortedRanges } from '../../records/aborted-ranges.ts'
import { sizeOf } from '../../records/batch.ts'
import type { MetadataView, TopicImage } from '../metadata/image.ts'
import type { Partition } from '../replica/partition.ts'
import { packBatches } from './batches.ts'
import type { Content } from './format.ts'
import { LatestRecords } from './latest-records.ts'
import type { Part } from './part.ts'

const READ_BYTES = 256 * KIB

/** Reports whether the backup has the latest record of each key of this topic. */
export function isInBackup(
  { name, configs }: Pick<TopicImage, 'name' | 'configs'>,
  config: BrokerConfig,
): boolean {
  if (name === OFFSETS_TOPIC || name === SHARE_STATE_TOPIC) return true
  if (ownTopic(name, config.get('ottla.schema.registry.topic')) === undefined) return false
  return config.topicConfig(configs)['cleanup.policy'].includes('compact')
}

export interface LogPartOptions {
  readonly metadata: MetadataView
  readonly clock: Clock
  /** A queue that all logs share, so that only one partition's records are unpacked at a time. */
  readonly turns: SerialQueue
  /** Reports whether the broker is stopping: it takes no records, and may no longer lead. */
  readonly isStopping: () => boolean
}

/** The latest record of each key, from the last time that a log was read. */
interface Reading {
  readonly batches: readonly Buffer[]
  readonly sizeBytes: number
  readonly startOffset: number
  readonly endOffset: number
  readonly atMs: number
}

/**
 * The latest committed record of each key of a partition, for as long as this broker leads it in
 * one epoch. It keeps them in memory, so that each record of the log is read once.
 */
export class LogPart implements Part {
  readonly key: string
  readonly isUrgent: boolean
  readonly partition: Partition
  readonly #leaderEpoch: number
  readonly #options: LogPartOptions
  #reading: Reading | undefined
  #held: { readonly offset: number; readonly sinceMs: number } | undefined

  constructor(key: string, partition: Partition, leaderEpoch: number, options: LogPartOptions) {
    this.key = key
    // Internal topics and query state are not urgent, since they change all the time.
    this.isUrgent = !partition.internal && !partition.topic.startsWith(QUERY_STATE_PREFIX)
    this.partition = partition
    this.#leaderEpoch = leaderEpoch
    this.#options = options
  }

  isOf(partition: Partition, leaderEpoch: number): boolean {
    return partition === this.partition && leaderEpoch === this.#leaderEpoch
  }

  version(): number | undefined {
    const partition = this.partition
    const { lastStableOffset, log } = partition
    if (!this.#options.isStopping()) {
      if (partition.refusal(this.#leaderEpoch) !== ErrorCode.NONE) return undefined
      if (this.#isNewLeader) return undefined
    }
    return lastStableOffset === 0 ? undefined : lastStableOffset + log.logStartOffset
  }

  /** A new leader does not know yet how much the last one has committed and uploaded. */
  get #isNewLeader(): boolean {
    const { highWatermark, log } = this.partition
    return highWatermark < log.endOffsetForEpoch(this.#leaderEpoch - 1).endOffset
  }

  /**
   * Returns the time of the first call since which the last stable offset has stood still below
   * records that may be committed, or undefined if the copy can have them all.
   */
  heldSinceMs(nowMs: number): number | undefined {
    const { lastStableOffset: offset, highWatermark } = this.partition
    if (offset >= highWatermark && !this.#isNewLeader) this.#held = undefined
    else if (this.#held?.offset !== offset) this.#held = { offset, sinceMs: nowMs }
    return this.#held?.sinceMs
  }

  get keptBytes(): number {
    return this.#reading?.sizeBytes ?? 0
  }

  /** Drops the cached records to free memory. The next upload reads the whole log again. */
  forget(): void {
    this.#reading = undefined
  }

  content(budget: TimeBudget): Promise<Content> {
    return new Promise((resolve, reject) => {
      void this.#options.turns.run(() => this.#content(budget).then(resolve, reject))
    })
  }

  async #content(budget: TimeBudget): Promise<Content> {
    const { topic: name, index, topicId, log } = this.partition
    const { logStartOffset: startOffset } = log
    const atMs = this.#options.clock.now()
    const latest = new LatestRecords(`${name}-${index}`)
    const earlier = this.#usableReading(atMs)
    for (const batch of earlier?.batches ?? []) {
      latest.add(batch, 0)
      if (budget.isOver(true)) await budget.pause()
    }
    const isNewLeader = this.#isNewLeader
    const endOffset = await this.#readToEnd(earlier?.endOffset ?? startOffset, latest, budget)
    // The epoch of a new leader that stops would keep out the last one, which may know more.
    const epoch = isNewLeader ? Math.max(0, log.epochAt(endOffset - 1)) : this.#leaderEpoch
    const batches = await packBatches(latest.what, latest.records(), budget)
    this.#reading = { batches, sizeBytes: latest.sizeBytes, startOffset, endOffset, atMs }
    const { offset: metadataOffset, topicsById } = this.#options.metadata.current
    const image = topicsById.get(topicId)
    if (image === undefined) throw new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    const topic = {
      name,
      partitionCount: image.partitions.length,
      replicationFactor: image.partitions[index]?.replicas.length ?? 1,
      configs: [...image.configs],
      metadataOffset,
    }
    return { epoch, offset: endOffset, topic, batches }
  }

  /** Returns the cached records, unless the log start has moved or tombstones may have expired. */
  #usableReading(nowMs: number): Reading | undefined {
    const { log, config } = this.partition
    const reading = this.#reading
    if (reading?.startOffset !== log.logStartOffset) return undefined
    return nowMs - reading.atMs < config['delete.retention.ms'] ? reading : undefined
  }

  /**
   * Reads to the last stable offset, and returns it. Reads on if later records are in a sealed
   * segment by then, since compaction may have removed those that they replace.
   */
  async #readToEnd(from: number, latest: LatestRecords, budget: TimeBudget): Promise<number> {
    const to = this.partition.lastStableOffset
    await this.#read(from, to, latest, budget)
    const { log, lastStableOffset } = this.partition
    const isWhole = lastStableOffset <= to || log.tiering.segmentsFrom(to).length <= 1
    return isWhole ? to : this.#readToEnd(to, latest, budget)
  }

  async #read(from: number, to: number, latest: LatestRecords, budget: TimeBudget): Promise<void> {
    for (let offset = from; offset < to;) {
      this.#requireLeader()
      const { log } = this.partition
      const { chunks, nextOffset } = await log.read(offset, READ_BYTES, to, true)
      // Compaction has removed the rest.
      if (nextOffset <= offset) break
      const bytes = Buffer.concat(chunks)
      const aborted = new AbortedRanges(await log.abortedTransactions(offset, nextOffset))
      for (let at = 0; at < bytes.length; at += sizeOf(bytes, at)) {
        if (!aborted.leavesOut(bytes, at)) latest.add(bytes, at)
        if (budget.isOver(true)) await budget.pause()
      }
      offset = nextOffset
    }
    this.#requireLeader()
  }

  #requireLeader(): void {
    if (!this.#options.isStopping()) this.partition.requireLeader(this.#leaderEpoch)
  }
}
