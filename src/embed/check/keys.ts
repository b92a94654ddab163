import { decompressionLimits } from '../../broker/api/decompression-limits.ts'
import type { RequestContext } from '../../broker/api/request-context.ts'
import { crc32c } from '../../records/crc32c.ts'
import { recordsOrDefect } from '../../records/decompress.ts'
import { murmur2 } from '../../records/key-partition.ts'
import type { RecordCursor } from '../../records/record-cursor.ts'
import { type ProducedBatch, producedBatches } from './batches.ts'
import type { Library } from './remedies.ts'
import { LimitedMap, type Rule, type RuleHost, shown, topicOf, type Watches } from './rule.ts'

const MAX_KEYS = 100_000
/** Records are decompressed and hashed on the event loop, so a load test must not pay for all. */
const MAX_BYTES = 256 * 1024 * 1024
const SHOWN_KEY_BYTES = 60

interface FirstRecord {
  readonly partition: number
  readonly clientId: string | null
  readonly library: Library | undefined
  readonly valueHash: number
  /** The numbers of its request and of its test. */
  readonly request: number
  readonly test: number
  /** True once the key has been in another partition. */
  isJudged: boolean
}

interface TopicKeys {
  /** The number of partitions, or 0 once it has changed. */
  partitionCount: number
  readonly byHash: Map<number, FirstRecord>
}

/** Finds keys that go to several partitions of a topic. */
export class KeyRule implements Rule {
  readonly #host: RuleHost
  /** The keys by topic id, since a topic that is created again starts afresh. */
  readonly #topics: LimitedMap<TopicKeys>
  readonly #testNumber: () => number
  #requestCount = 0
  #keyCount = 0
  #bytes = 0

  constructor(host: RuleHost, testNumber: () => number) {
    this.#testNumber = testNumber
    this.#host = host
    this.#topics = new LimitedMap(host, 'topics with keys')
  }

  readonly outside: Watches = {
    Produce: (context, request) => {
      this.#requestCount++
      for (const produced of producedBatches(context, request)) this.#examine(context, produced)
    },
    // Producers learn of new partitions at different times, even before their first record.
    CreatePartitions: ({ broker }, { topics, validateOnly }) => {
      for (const { name } of validateOnly ? [] : topics) {
        const topicId = topicOf(broker, name)?.topicId
        if (topicId !== undefined) this.#keysOf(topicId, 0)
      }
    },
  }

  /** Returns the keys of a topic, unless its number of partitions has ever changed. */
  #keysOf(topicId: string, partitionCount: number): TopicKeys['byHash'] | undefined {
    const keys = this.#topics.obtain(topicId, () => ({ partitionCount, byHash: new Map() }))
    if (keys !== undefined && keys.partitionCount !== partitionCount) keys.partitionCount = 0
    return keys?.partitionCount === 0 ? undefined : keys?.byHash
  }

  #examine({ broker, clientId }: RequestContext, { topic, partition, batch }: ProducedBatch): void {
    // Each task of Kafka Streams writes the keys of its store to its own partition.
    if (topic.partitions.length === 1 || topic.name.endsWith('-changelog')) return
    const keys = this.#keysOf(topic.topicId, topic.partitions.length)
    if (keys === undefined) return
    if (this.#bytes > MAX_BYTES) {
      this.#host.reachedLimit('bytes that are searched for keys', MAX_BYTES)
      return
    }
    const cursor = recordsOrDefect(batch, 0, decompressionLimits(broker.config))
    this.#bytes += cursor.bytes.length
    const [library, request] = [this.#host.libraryOf(clientId), this.#requestCount]
    const test = this.#testNumber()
    const remembered = (): FirstRecord => {
      const value = valueHash(cursor)
      return { partition, clientId, library, valueHash: value, request, test, isJudged: false }
    }
    while (cursor.next()) {
      if (!hasKey(cursor)) continue
      const hash = hashOf(cursor.bytes, cursor.keyStart, cursor.keyEnd)
      const first = keys.get(hash)
      if (first === undefined) {
        if (this.#keyCount++ >= MAX_KEYS) this.#host.reachedLimit('keys', MAX_KEYS)
        else keys.set(hash, remembered())
      } else if (first.partition !== partition && !first.isJudged) {
        // Two tests may each choose a partition for a key. The later one may still split it itself.
        const isOfOtherTest = first.test !== test && first.library === library
        if (isOfOtherTest) keys.set(hash, remembered())
        else first.isJudged = true
        // A client that sends the same record to several partitions broadcasts it on purpose.
        const isBroadcast = first.clientId === clientId && first.valueHash === valueHash(cursor)
        // A test that fills each partition names them all in one request.
        const isAdvice = isOfOtherTest || isBroadcast || first.request === request
        const key = shown(cursor.key()!.toString('utf8', 0, SHOWN_KEY_BYTES))
        const who =
          first.clientId === clientId ? 'a client with the same id' : shown(first.clientId)
        const what = `It sent the key ${key} to partition ${partition}, which ${who} had sent to partition ${first.partition}.`
        this.#host.found({ kind: 'split-key', clientId, topic: topic.name, what, isAdvice })
      }
    }
  }
}

/** Reports whether a record has a key. librdkafka treats an empty key like none. */
export function hasKey({ keyStart, keyEnd }: RecordCursor): boolean {
  return keyStart >= 0 && keyEnd > keyStart
}

/** Returns a hash of 53 bits. Among `MAX_KEYS` keys, two collide in one run of two million. */
export function hashOf(bytes: Buffer, start: number, end: number): number {
  return (murmur2(bytes, start, end) >>> 11) * 2 ** 32 + crc32c(bytes, start, end)
}

function valueHash({ bytes, valueStart, valueEnd }: RecordCursor): number {
  return valueStart < 0 ? 0 : crc32c(bytes, valueStart, valueEnd)
}
