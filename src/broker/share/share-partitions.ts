import { ErrorCode, KafkaError } from '#protocol'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Clock, Logger } from '../../env/env.ts'
import type { MetadataView } from '../metadata/image.ts'
import type { DeadLetters } from './dead-letters.ts'
import { keyText } from './share-coordinator-shard.ts'
import { SharePartition, type WaitingDeadLetters } from './share-partition.ts'
import type { SharedLog, SharedLogs } from './shared-log.ts'
import type { ShareKey } from './state-records.ts'
import type { StateStore } from './state-writer.ts'
import type { WaitingRecords } from './window.ts'

export interface SharePartitionsOptions {
  readonly clock: Clock
  readonly connectionClock: Clock
  readonly logger: Logger
  readonly config: BrokerConfig
  readonly metadata: MetadataView
  readonly logs: SharedLogs
  readonly states: StateStore
  readonly deadLetters: DeadLetters
}

interface Entry {
  /** Number of sessions that contain the partition. */
  holders: number
  partition: SharePartition | undefined
}

/**
 * Maximum number of partitions in all sessions, existing or not. Consumers' fetch sessions have the
 * same limit.
 */
const MAX_PARTITIONS = 200_000

/**
 * The partitions that share groups read from this broker. Each one exists while a session contains
 * it, or it has leases.
 */
export class SharePartitions {
  readonly #options: SharePartitionsOptions
  readonly #entries = new Map<string, Entry>()
  readonly #waitingRecords: WaitingRecords = { count: 0 }
  /** Records that were removed before their delivery, as found by this broker since its start. */
  lostCount = 0

  constructor(options: SharePartitionsOptions) {
    this.#options = options
  }

  get waitingDeadLetters(): WaitingDeadLetters[] {
    return [...this.#entries.values()].flatMap(
      ({ partition }) => partition?.waitingDeadLetters ?? [],
    )
  }

  /** Adds a partition to a session. Throws `KafkaError` if there are too many. */
  hold(key: ShareKey): void {
    const text = keyText(key)
    const entry = this.#entries.get(text)
    if (entry !== undefined) {
      entry.holders++
      return
    }
    if (this.#entries.size >= MAX_PARTITIONS) {
      throw new KafkaError(ErrorCode.SHARE_SESSION_LIMIT_REACHED)
    }
    this.#entries.set(text, { holders: 1, partition: undefined })
  }

  drop(key: ShareKey): void {
    const text = keyText(key)
    const entry = this.#entries.get(text)
    if (entry === undefined) return
    entry.holders--
    if (entry.holders > 0) return
    // Two writers at a time would not know of each other, so a session that starts meanwhile uses
    // the same object.
    void Promise.resolve(entry.partition?.whenIdle()).then(() => {
      if (entry.holders > 0 || this.#entries.get(text) !== entry) return
      this.#entries.delete(text)
      entry.partition?.close(new KafkaError(ErrorCode.SHARE_SESSION_NOT_FOUND))
    })
  }

  /** Returns undefined if the partition has not been read since it was added. */
  known(key: ShareKey): SharePartition | undefined {
    return this.#entries.get(keyText(key))?.partition
  }

  /**
   * Returns a partition that the caller's session contains. Throws `KafkaError` if this broker is
   * not its leader.
   */
  get(key: ShareKey): SharePartition {
    const entry = this.#entries.get(keyText(key))
    if (entry === undefined) throw new KafkaError(ErrorCode.SHARE_SESSION_NOT_FOUND)
    if (entry.partition === undefined || entry.partition.isClosed) {
      entry.partition?.close(new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER))
      entry.partition = this.#open(key)
    }
    return entry.partition
  }

  /** Returns the log. Throws `KafkaError` if this broker is not its leader. */
  requireLeader({ topicId, partition }: ShareKey): SharedLog {
    const { logs } = this.#options
    const source = logs.find(topicId, true, partition)
    const refusal = source?.refusal(-1) ?? logs.absence(topicId, true, partition)
    if (source === undefined || refusal !== ErrorCode.NONE) throw new KafkaError(refusal)
    return source
  }

  #open(key: ShareKey): SharePartition {
    const { states, deadLetters, clock, connectionClock, logger, config, metadata } = this.#options
    const { groupId } = key
    const source = this.requireLeader(key)
    return new SharePartition({
      key,
      source,
      onLost: (lostRecords) => {
        this.lostCount += lostRecords
        const fields = { groupId, topic: source.topic, partition: key.partition, lostRecords }
        logger.warn(fields, 'records were removed before their delivery')
      },
      waitingRecords: this.#waitingRecords,
      connectionClock,
      states,
      deadLetters,
      config: () => config.groupConfig(metadata.current.groupConfigs.get(groupId)),
      clock,
      logger,
    })
  }
}
