import { ErrorCode } from '#protocol'
import { BrokerError } from '../../client/broker-error.ts'
import type { KafkaClient } from '../../client/kafka-client.ts'
import type { IsolationLevel } from '../../client/offsets.ts'
import { bordersOf } from '../../client/partition-sizes.ts'
import { partitionKey, type TopicPartition } from '../../client/topic-partition.ts'
import { OWN_TOPICS } from '../../config/own-topics.ts'
import { findTopic } from '../state/topics.ts'
import { scan } from './record-scan.ts'

/** A topic with dead letters. The id tells it from earlier topics of its name. */
export interface LetterTopic {
  readonly name: string
  readonly topicId: string
}

interface Place {
  readonly partition: number
  readonly offset: number
}

export const MARKS_TOPIC = OWN_TOPICS.redrives.name

/** A record has one bit for each of so many offsets. */
const BLOCK_OFFSETS = 8_192
export const MARKS_PARTITION = { topic: MARKS_TOPIC, partition: 0 }

/**
 * Which dead letters of a topic have been sent back: see docs/formats/redrive-format.md. The offsets
 * of a group would not do, since they expire, and since a redrive may choose single letters.
 */
export class RedriveMarks {
  readonly #prefix: string
  readonly #blocks = new Map<string, Buffer>()
  /** The keys of earlier topics of this name. */
  readonly #outdated = new Set<string>()

  /**
   * Reads the marks. With `isExact`, it waits for the end of all transactions that have written
   * some, since a committed one is not visible behind an open one.
   */
  static async read(client: KafkaClient, topic: LetterTopic, isExact: boolean) {
    const marks = new RedriveMarks(topic)
    const found = await client.withRetries(() => findTopic(client, MARKS_TOPIC))
    if (found === undefined && !isExact) return marks
    // A copy of the topic may have spread its keys. Partition 0 has the later values, so it is last.
    const places = (found?.leaders ?? [0])
      .map((_, partition) => ({ topic: MARKS_TOPIC, partition }))
      .reverse()
    const written = isExact ? await rangesOf(client, places, 'read_uncommitted') : []
    const ranges = await client.withRetries(async () => {
      const stable = await rangesOf(client, places, 'read_committed')
      if (stable.every(({ end }, at) => end >= (written[at]?.end ?? 0))) return stable
      const reason = `a transaction in ${MARKS_TOPIC} is still open; try again in a minute`
      throw new BrokerError(ErrorCode.UNSTABLE_OFFSET_COMMIT, reason)
    })
    for await (const { records } of scan(client, MARKS_TOPIC, ranges)) {
      for (const { key, value } of records) {
        const text = key?.toString() ?? ''
        if (text.startsWith(`${topic.name}/`)) marks.#take(text, value)
      }
    }
    return marks
  }

  private constructor({ name, topicId }: LetterTopic) {
    this.#prefix = `${name}/${topicId}/`
  }

  has({ partition, offset }: Place): boolean {
    const bit = offset % BLOCK_OFFSETS
    const byte = this.#blocks.get(this.#keyOf({ partition, offset }))?.[bit >> 3] ?? 0
    return (byte & (1 << (bit & 7))) !== 0
  }

  /**
   * Returns the records that mark these letters too. They also delete the marks of letters that are
   * gone: those of an earlier topic, and those before `startOf` their partition.
   */
  recordsFor(sent: readonly Place[], startOf: (partition: number) => number) {
    const changed = new Map<string, Buffer | null>()
    for (const key of this.#outdated) changed.set(key, null)
    for (const key of this.#blocks.keys()) {
      const [partition = 0, first = 0] = key.slice(this.#prefix.length).split('/').map(Number)
      if (first + BLOCK_OFFSETS <= startOf(partition)) changed.set(key, null)
    }
    for (const place of sent) {
      const key = this.#keyOf(place)
      const bits = changed.get(key) ?? this.#copyOf(key)
      const bit = place.offset % BLOCK_OFFSETS
      bits.writeUInt8(bits.readUInt8(bit >> 3) | (1 << (bit & 7)), bit >> 3)
      changed.set(key, bits)
    }
    return [...changed].map(([key, value]) => ({
      ...MARKS_PARTITION,
      key: Buffer.from(key),
      value,
    }))
  }

  #take(key: string, value: Buffer | null): void {
    if (value === null) {
      this.#blocks.delete(key)
      this.#outdated.delete(key)
    } else if (key.startsWith(this.#prefix)) this.#blocks.set(key, Buffer.from(value))
    else this.#outdated.add(key)
  }

  #copyOf(key: string): Buffer {
    const bits = Buffer.alloc(BLOCK_OFFSETS / 8)
    this.#blocks.get(key)?.copy(bits)
    return bits
  }

  #keyOf({ partition, offset }: Place): string {
    return `${this.#prefix}${partition}/${offset - (offset % BLOCK_OFFSETS)}`
  }
}

async function rangesOf(
  client: KafkaClient,
  places: readonly TopicPartition[],
  isolation: IsolationLevel,
) {
  const all = await bordersOf(client, places, isolation)
  return places.map((place) => {
    const borders = all.get(partitionKey(place))
    if (borders === undefined) {
      throw new BrokerError(ErrorCode.LEADER_NOT_AVAILABLE, `${MARKS_TOPIC} has no leader`)
    }
    return { partition: place.partition, start: borders.startOffset, end: borders.endOffset }
  })
}
