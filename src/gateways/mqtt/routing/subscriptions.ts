import type { ReceivedRecord } from '../../../client/received-records.ts'
import type { Partition } from './partitions.ts'
import type { LogPosition } from './positions.ts'
import { RecordMessage } from './records.ts'
import { TopicTree } from './topic-tree.ts'

/** All subscribers of one filter. */
export interface Subscribers<Reader> {
  /** The version of the tree that added the filter. */
  readonly version: number
  readonly readers: Set<Reader>
}

/** A message of a routed topic. */
export class LogMessage<Reader = unknown> extends RecordMessage {
  readonly source: Partition
  /** The filters that matched when the tree of filters had the version `matchedAt`. */
  matches: readonly Subscribers<Reader>[] = NONE
  matchedAt = -1

  constructor(record: ReceivedRecord, source: Partition) {
    super(record)
    this.source = source
  }

  get place(): LogPosition {
    return [this.source.topicId, this.source.partition, this.record.offset]
  }
}

const NONE: readonly never[] = []

/** The filters of a node's clients. */
export class Subscriptions<Reader> {
  /** The version of the tree of filters, which grows with each new filter. */
  version = 0
  readonly #tree = new TopicTree<Subscribers<Reader>>()

  add(filter: string, reader: Reader): Subscribers<Reader> {
    let subscribers = this.#tree.get(filter)
    if (subscribers === undefined) {
      subscribers = { version: ++this.version, readers: new Set() }
      this.#tree.set(filter, subscribers)
    }
    subscribers.readers.add(reader)
    return subscribers
  }

  delete(filter: string, reader: Reader): Subscribers<Reader> | undefined {
    const subscribers = this.#tree.get(filter)
    subscribers?.readers.delete(reader)
    if (subscribers?.readers.size === 0) this.#tree.delete(filter)
    return subscribers
  }

  /** Returns the filters that match. An earlier result is reused unless it predates `version`. */
  match(message: LogMessage<Reader>, version: number): readonly Subscribers<Reader>[] {
    if (message.matchedAt < version) {
      message.matches = this.#tree.matching(message.topic)
      message.matchedAt = this.version
    }
    return message.matches
  }
}
