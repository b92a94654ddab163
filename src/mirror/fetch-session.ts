import { ErrorCode, type FetchRequestDraft, type FetchResponse } from '#protocol'
import { keyOfPartition } from '../base/partition-key.ts'
import { throwIfError } from '../client/broker-error.ts'
import type { TrackedCopy } from './tracked-copy.ts'

/** A partition as the source's session has it. */
export interface SessionPartition {
  readonly tracked: TrackedCopy
  readonly fetchOffset: number
  readonly sourceEpoch: number
  /** The number of the last fetch request that still wanted this partition. */
  wantedIn: number
  /** True if the partition's last data was unusable. Only a new session entry gets it again. */
  needsReset: boolean
}

export const FIRST_VERSION_WITH_EPOCHS = 12
export const FIRST_VERSION_WITH_IDS = 13
const MAX_PARTITION_BYTES = 2 * 1024 * 1024
const NO_SESSION = 0
const INITIAL_EPOCH = 0
const MAX_EPOCH = 2_147_483_647

const SESSION_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.FETCH_SESSION_ID_NOT_FOUND,
  ErrorCode.INVALID_FETCH_SESSION_EPOCH,
  ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR,
])

/**
 * An incremental fetch session (KIP-227): requests and responses name only the partitions that
 * have changed, so that thousands of quiet ones cost little beside a busy one.
 */
export class FetchSession {
  readonly version: number
  /** True if the next request drops a partition from the session, so that it can be added again. */
  hasResets = false
  readonly #byCopy = new Map<TrackedCopy, SessionPartition>()
  readonly #byKey = new Map<string, SessionPartition>()
  #id = NO_SESSION
  #epoch = INITIAL_EPOCH
  #requestCount = 0

  constructor(version: number) {
    this.version = version
  }

  get all(): Iterable<SessionPartition> {
    return this.#byCopy.values()
  }

  find(topic: string, topicId: string, partition: number): SessionPartition | undefined {
    return this.#byKey.get(this.#keyOf({ topic, sourceTopicId: topicId, partition }))
  }

  reset(entry: SessionPartition): void {
    entry.needsReset = true
    this.hasResets = true
  }

  #keyOf(one: Pick<TrackedCopy, 'topic' | 'sourceTopicId' | 'partition'>): string {
    const topic = this.version >= FIRST_VERSION_WITH_IDS ? one.sourceTopicId : one.topic
    return keyOfPartition(topic, one.partition)
  }

  /**
   * Returns the session fields of a fetch request that makes the session hold just these copies.
   */
  request(
    wanted: readonly TrackedCopy[],
  ): Pick<FetchRequestDraft, 'sessionId' | 'sessionEpoch' | 'topics' | 'forgottenTopicsData'> {
    if (this.#epoch === INITIAL_EPOCH) {
      this.#byCopy.clear()
      this.#byKey.clear()
    }
    this.hasResets = false
    const count = ++this.#requestCount
    const news: TrackedCopy[] = []
    for (const tracked of wanted) {
      const entry = this.#byCopy.get(tracked)
      if (entry?.needsReset) continue
      const isSame =
        entry?.fetchOffset === tracked.copy.fetchOffset && entry.sourceEpoch === tracked.sourceEpoch
      if (entry !== undefined) entry.wantedIn = count
      if (!isSame) news.push(tracked)
    }
    const forgotten = this.#forgetUnwanted()
    // A partition that this request removes from the session is added again only by the next one.
    const gone = new Set(forgotten.map((tracked) => this.#keyOf(tracked)))
    const added = news.filter((tracked) => !gone.has(this.#keyOf(tracked)))
    return {
      sessionId: this.#id,
      sessionEpoch: this.#epoch,
      topics: byTopic(added, (tracked) => this.#add(tracked)),
      forgottenTopicsData: byTopic(forgotten, ({ partition }) => partition),
    }
  }

  #forgetUnwanted(): TrackedCopy[] {
    const forgotten: TrackedCopy[] = []
    for (const { tracked, wantedIn } of this.#byCopy.values()) {
      if (wantedIn === this.#requestCount) continue
      this.#byCopy.delete(tracked)
      this.#byKey.delete(this.#keyOf(tracked))
      forgotten.push(tracked)
    }
    return forgotten
  }

  #add(tracked: TrackedCopy) {
    const { partition, sourceEpoch, copy } = tracked
    const { fetchOffset } = copy
    const entry = {
      tracked,
      fetchOffset,
      sourceEpoch,
      wantedIn: this.#requestCount,
      needsReset: false,
    }
    this.#byCopy.set(tracked, entry)
    this.#byKey.set(this.#keyOf(tracked), entry)
    return {
      partition,
      currentLeaderEpoch: sourceEpoch,
      fetchOffset,
      lastFetchedEpoch: this.version >= FIRST_VERSION_WITH_EPOCHS ? copy.lastEpoch : -1,
      partitionMaxBytes: MAX_PARTITION_BYTES,
    }
  }

  /** Returns false if the source has lost the session. Throws for any other error. */
  continueWith(response: FetchResponse): boolean {
    if (SESSION_ERRORS.has(response.errorCode)) {
      this.#id = NO_SESSION
      this.#epoch = INITIAL_EPOCH
      return false
    }
    throwIfError(response)
    this.#id = response.sessionId
    if (this.#id === NO_SESSION) this.#epoch = INITIAL_EPOCH
    else this.#epoch = this.#epoch === MAX_EPOCH ? 1 : this.#epoch + 1
    return true
  }
}

function byTopic<Partition>(
  copies: readonly TrackedCopy[],
  partitionOf: (tracked: TrackedCopy) => Partition,
) {
  return [...Map.groupBy(copies, ({ topic }) => topic)].map(([topic, own]) => ({
    topic,
    topicId: own[0]!.sourceTopicId,
    partitions: own.map(partitionOf),
  }))
}
