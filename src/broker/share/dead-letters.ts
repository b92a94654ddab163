import { ErrorCode, isRetriable, KafkaError } from '#protocol'
import { Backoff } from '../../base/backoff.ts'
import { bigBuffers } from '../../base/big-buffers.ts'
import { errorText } from '../../base/error-text.ts'
import { pushAll } from '../../base/push-all.ts'
import type { BrokerConfig } from '../../config/broker-config.ts'
import type { GroupConfig } from '../../config/group-config.ts'
import { type Clock, NetworkError } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import { baseOffsetOf, isControl, lastOffsetOf, sizeOf } from '../../records/batch.ts'
import { buildBatch, type RecordToBuild } from '../../records/build.ts'
import { CodecError, DEFAULT_DECOMPRESSION_LIMITS } from '../../records/codecs/codec.ts'
import { recordsOf } from '../../records/decompress.ts'
import type { RecordCursor } from '../../records/record-cursor.ts'
import type { CreateOwnTopics } from '../coordinator/internal-topics.ts'
import type { MetadataView } from '../metadata/image.ts'
import { readWhole } from '../tiered/reading/whole-log.ts'
import type { DeadRange } from './in-flight.ts'
import type { SharedLog } from './shared-log.ts'

/** Writes dead letters to a partition, on whichever broker leads it. */
export interface RecordSink {
  /**
   * Resolves when the batch is committed. Rejects with `KafkaError`, or with `NetworkError` if the
   * outcome is unknown.
   */
  append(topic: string, partition: number, batch: Buffer): Promise<void>
}

export interface DeadLettersOptions {
  readonly clock: Clock
  readonly config: BrokerConfig
  readonly topics: { readonly createOwnTopics: CreateOwnTopics }
  readonly metadata: MetadataView
  readonly sink: RecordSink
}

export interface DeadRecords {
  readonly groupId: string
  readonly source: SharedLog
  /** The offset ranges of the records, in ascending order. */
  readonly ranges: readonly DeadRange[]
  /** Called after each attempt: with the reason if it has failed, and else with undefined. */
  readonly onAttempt: (failure: DeadLetterFailure | undefined) => void
}

/** Why dead letters cannot be written at the moment. */
export interface DeadLetterFailure {
  /** The dead-letter topic. */
  readonly topic: string
  readonly code: ErrorCode
  readonly message: string
  /** False if somebody has to change a setting. */
  readonly isRetriable: boolean
}

/** Whether a dead letter has the key, value and headers of its record, or else why not. */
type Copying = 'copied' | 'unwanted' | 'too large'

/** Maximum number of records per write, and of bytes read from the log for it. */
const RECORDS_PER_BATCH = 100
const READ_BYTES = 1024 * 1024

/** Prefix of the headers, as in Kafka 4.4 (KIP-1191). */
const HEADER = '__dlq.errors.'
/** The config that allows a topic to receive dead letters. */
const ENABLE = 'errors.deadletterqueue.group.enable'

/**
 * Writes the records that a share group has given up to its dead letter topic. The topic must allow
 * this (`errors.deadletterqueue.group.enable`): the right to configure a group must not imply the
 * right to write to any topic.
 */
export class DeadLetters {
  readonly #options: DeadLettersOptions

  constructor(options: DeadLettersOptions) {
    this.#options = options
  }

  isWanted(config: GroupConfig): boolean {
    return config['errors.deadletterqueue.topic.name'] !== ''
  }

  /**
   * Resolves when all dead letters are written, or when the group names no topic for them any more.
   * Every error is retried, while the records stay in flight. Kafka drops the records instead.
   * `isAbandoned` returns true when another leader has taken over.
   */
  async write(
    dead: DeadRecords,
    config: () => GroupConfig,
    isAbandoned: () => boolean,
  ): Promise<void> {
    for (let { ranges } = dead; ranges.length > 0 && !isAbandoned();) {
      const [some, others] = split(ranges, RECORDS_PER_BATCH)
      const left = await this.#writeSome({ ...dead, ranges: some }, config, isAbandoned)
      ranges = [...left, ...others]
    }
  }

  /** Writes some of the dead letters, in one batch. Returns the records that are left. */
  async #writeSome(
    dead: DeadRecords,
    config: () => GroupConfig,
    isAbandoned: () => boolean,
  ): Promise<readonly DeadRange[]> {
    const { clock, sink } = this.#options
    const { source, ranges, onAttempt } = dead
    let isTooLargeToCopy = false
    const backoff = new Backoff({ firstMs: 50, longestMs: 5_000 })
    while (!isAbandoned() && this.isWanted(config())) {
      const topic = config()['errors.deadletterqueue.topic.name']
      const wanted = config()['errors.deadletterqueue.copy.record.enable'] ? 'copied' : 'unwanted'
      const copying: Copying = isTooLargeToCopy ? 'too large' : wanted
      try {
        const partitionCount = await this.#partitionCountOf(topic)
        const { letters, left } = await lettersOf(dead, copying)
        if (letters.length > 0) {
          const batch = buildBatch({ records: letters, timestampMs: clock.now() })
          await sink.append(topic, source.index % partitionCount, batch)
        }
        onAttempt(undefined)
        return left
      } catch (error) {
        const code = error instanceof KafkaError ? error.code : undefined
        // These errors mean that the batch exceeds max.message.bytes or segment.bytes.
        const isTooLarge =
          code === ErrorCode.MESSAGE_TOO_LARGE || code === ErrorCode.RECORD_LIST_TOO_LARGE
        const count = countOf(ranges)
        // A compacted topic refuses a whole batch for one record without a key.
        if (count > 1 && (isTooLarge || code === ErrorCode.INVALID_RECORD)) {
          const [half, others] = split(ranges, Math.ceil(count / 2))
          await this.write({ ...dead, ranges: half }, config, isAbandoned)
          return others
        }
        if (isTooLarge && copying === 'copied') {
          // A dead letter without the record is better than none, and says where the record is.
          isTooLargeToCopy = true
          continue
        }
        isTooLargeToCopy &&= isTransient(error)
        const cause =
          code ??
          (error instanceof NetworkError
            ? ErrorCode.NETWORK_EXCEPTION
            : ErrorCode.UNKNOWN_SERVER_ERROR)
        onAttempt({
          topic,
          code: cause,
          message: errorText(error),
          isRetriable: isTransient(error),
        })
      }
      await pause(clock, backoff.next())
    }
    onAttempt(undefined)
    return []
  }

  async #partitionCountOf(name: string): Promise<number> {
    const { config, metadata } = this.#options
    const prefix = config.get('errors.deadletterqueue.topic.name.prefix')
    if (!name.startsWith(prefix)) {
      throw new KafkaError(ErrorCode.POLICY_VIOLATION, `${name} does not begin with ${prefix}`)
    }
    if (
      config.get('errors.deadletterqueue.auto.create.topics.enable') &&
      !metadata.current.topicsByName.has(name)
    ) {
      await this.#create(name)
    }
    const topic = metadata.current.topicsByName.get(name)
    if (topic?.configs.get(ENABLE)?.toLowerCase() !== 'true') {
      const lack = topic === undefined ? 'does not exist, and needs' : 'lacks the setting'
      throw new KafkaError(ErrorCode.POLICY_VIOLATION, `the topic ${lack} ${ENABLE}=true`)
    }
    return topic.partitions.length
  }

  async #create(name: string): Promise<void> {
    const configs = [
      { name: ENABLE, value: 'true' },
      { name: 'message.timestamp.type', value: 'CreateTime' },
    ]
    const wanted = { name, partitionCount: -1, replicationFactor: -1, configs }
    const reason = (await this.#options.topics.createOwnTopics([wanted])).get(name)
    // A topic whose partitions do not open in time is reported as failed, too.
    if (this.#options.metadata.current.topicsByName.has(name)) return
    if (reason !== undefined) {
      throw new KafkaError(ErrorCode.POLICY_VIOLATION, `${name} cannot be created: ${reason}`)
    }
    throw new KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `${name} is not known here yet`)
  }
}

function isTransient(error: unknown): boolean {
  if (error instanceof NetworkError) return true
  return error instanceof KafkaError && isRetriable(error.code)
}

export function countOf(ranges: readonly DeadRange[]): number {
  return ranges.reduce((sum, { firstOffset, lastOffset }) => sum + lastOffset - firstOffset + 1, 0)
}

/** Returns the first `count` records, and the others. */
function split(
  ranges: readonly DeadRange[],
  count: number,
): [readonly DeadRange[], readonly DeadRange[]] {
  let room = count
  for (const [index, range] of ranges.entries()) {
    const size = countOf([range])
    if (size > room) {
      const middle = range.firstOffset + room
      const start = room > 0 ? [{ ...range, lastOffset: middle - 1 }] : []
      const rest = { ...range, firstOffset: middle }
      return [
        [...ranges.slice(0, index), ...start],
        [rest, ...ranges.slice(index + 1)],
      ]
    }
    room -= size
  }
  return [ranges, []]
}

/** Returns the records from an offset on. */
function from(ranges: readonly DeadRange[], offset: number): readonly DeadRange[] {
  return ranges
    .filter(({ lastOffset }) => lastOffset >= offset)
    .map((range) => (range.firstOffset >= offset ? range : { ...range, firstOffset: offset }))
}

/**
 * Returns dead letters for the first records, as far as one read contains them, and
 * the records that are left. Records that compaction or retention has removed get none.
 */
async function lettersOf(
  dead: DeadRecords,
  copying: Copying,
): Promise<{ letters: RecordToBuild[]; left: readonly DeadRange[] }> {
  const { source } = dead
  const letters: RecordToBuild[] = []
  let left = from(dead.ranges, source.log.logStartOffset)
  while (left[0] !== undefined && letters.length === 0) {
    const { firstOffset } = left[0]
    const upTo = source.readableUpTo(false)
    // A new leader learns from the followers which records are committed.
    if (firstOffset >= upTo) throw new KafkaError(ErrorCode.OFFSET_NOT_AVAILABLE)
    const wanted = { offset: firstOffset, maxBytes: READ_BYTES, upperOffset: upTo }
    const slice = await readWhole(source, wanted, false)
    for (const chunk of slice.chunks) {
      const ranges = from(left, baseOffsetOf(chunk, 0))
      pushAll(letters, lettersIn(chunk, { ...dead, ranges }, copying))
    }
    bigBuffers.releaseAll(slice.chunks)
    left = from(left, slice.sizeBytes === 0 ? upTo : slice.nextOffset)
  }
  return { letters, left }
}

function lettersIn(chunk: Buffer, dead: DeadRecords, copying: Copying): RecordToBuild[] {
  const letters: RecordToBuild[] = []
  const ranges = [...dead.ranges]
  for (let at = 0; at < chunk.length && ranges[0] !== undefined; at += sizeOf(chunk, at)) {
    const lastOffset = lastOffsetOf(chunk, at)
    if (lastOffset < ranges[0].firstOffset || isControl(chunk, at)) continue
    const cursor = decompressed(chunk, at)
    let nextOffset = baseOffsetOf(chunk, at)
    while (cursor?.next()) {
      const offset = baseOffsetOf(chunk, at) + cursor.offsetDelta
      nextOffset = offset + 1
      while (ranges[0] !== undefined && ranges[0].lastOffset < offset) ranges.shift()
      const range = ranges[0]
      if (range === undefined) break
      if (offset < range.firstOffset) continue
      const headers = headersOf(dead, range, offset, copying)
      letters.push(letterFor(headers, copying === 'copied' ? cursor : undefined))
    }
    if (cursor !== undefined && cursor.defect === undefined) continue
    // The rest of the batch is unreadable, which may be why members rejected it. Its dead letters
    // get only the error headers.
    for (const range of from(ranges, nextOffset)) {
      const end = Math.min(range.lastOffset, lastOffset)
      for (let offset = range.firstOffset; offset <= end; offset++) {
        letters.push(letterFor(headersOf(dead, range, offset, copying), undefined))
      }
    }
  }
  return letters
}

/** Returns undefined if the batch cannot be decompressed. */
function decompressed(chunk: Buffer, at: number): RecordCursor | undefined {
  try {
    return recordsOf(chunk, at, DEFAULT_DECOMPRESSION_LIMITS)
  } catch (error) {
    if (error instanceof CodecError) return undefined
    throw error
  }
}

function letterFor(
  headers: ReturnType<typeof headersOf>,
  record: RecordCursor | undefined,
): RecordToBuild {
  if (record === undefined) return { key: null, value: null, headers }
  const own = new Set(headers.map(({ key }) => key))
  const others = record.headers().filter(({ key }) => !own.has(key))
  return {
    key: copyOf(record.key()),
    value: copyOf(record.value()),
    headers: [...others.map(({ key, value }) => ({ key, value: copyOf(value) })), ...headers],
  }
}

function headersOf(
  { groupId, source }: DeadRecords,
  { deliveryCount, isRejected }: DeadRange,
  offset: number,
  copying: Copying,
) {
  const reason = isRejected
    ? 'The record was rejected by a member of the share group.'
    : 'The record was delivered too often without being acknowledged.'
  return Object.entries({
    topic: source.topic,
    partition: source.index,
    offset,
    group: groupId,
    'delivery.count': deliveryCount,
    message: copying === 'too large' ? `${reason} It is too large to be copied here.` : reason,
  }).map(([name, value]) => ({ key: HEADER + name, value: Buffer.from(String(value)) }))
}

/** Copies bytes of a read buffer, which is reused. */
function copyOf(bytes: Buffer | null): Buffer | null {
  return bytes === null ? null : Buffer.from(bytes)
}
