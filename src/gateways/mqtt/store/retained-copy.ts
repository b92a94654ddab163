import { ownBytes } from '../../../base/own-bytes.ts'
import type { RecordToPublish } from '../../../client/publisher.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import type { Position } from '../../../client/topic-partition.ts'
import { expectedOffsetHeader } from '../../../records/expected-offset.ts'
import { type MessageRecord, RecordMessage } from '../routing/records.ts'
import { pathBytes } from '../routing/topic-tree.ts'
import { decode, encode } from './topic.ts'

/** The first header of a retained message in the state topic names the record that it copies. */
const SOURCE_HEADER = 'mqtt.source'
const MESSAGE_BYTES = 600
const HEADER_BYTES = 150

interface Author {
  /** The gateway that has made the copy. Formats before 8 lack it. */
  readonly run?: string | undefined
  /** In a conditional write, the offset of the last retained message that the gateway had read. */
  readonly after?: number | undefined
}

interface Source extends Position, Author {
  readonly key: string | null
}

/** A retained message in the state topic. One without a payload is a tombstone. */
export interface Copy extends Author {
  readonly message: RecordMessage
  readonly offset: number
  readonly sizeBytes: number
}

export function recordOfCopy(
  { record, payload }: RecordMessage,
  author: Author,
  expectedOffset?: number,
): Omit<RecordToPublish, 'key'> {
  const { kafkaTopic: topic, partition, offset, timestampMs, key, headers } = record
  const source: Source = {
    topic,
    partition,
    offset,
    key: key?.toString('base64') ?? null,
    ...author,
  }
  return {
    value: payload.length === 0 ? null : payload,
    timestampMs,
    headers: [
      { key: SOURCE_HEADER, value: Buffer.from(encode(source)) },
      // The names get a prefix, so that the broker takes no header for a condition.
      ...headers.map(({ key: name, value }) => ({ key: `:${name}`, value })),
      ...(expectedOffset === undefined ? [] : [expectedOffsetHeader(expectedOffset)]),
    ],
  }
}

/** Parses a stored retained message. Its bytes are copied, so that they do not pin the fetch. */
export function copyIn({ offset, value, headers, timestampMs }: ReceivedRecord): Copy | undefined {
  const [first] = headers
  const source = first?.key === SOURCE_HEADER ? decode<Source>(first.value?.toString()) : undefined
  if (source === undefined) return undefined
  const own = (bytes: Buffer | null) => bytes && ownBytes(bytes)
  const record = {
    topic: source.topic,
    partition: source.partition,
    offset: source.offset,
    timestampMs,
    key: source.key === null ? null : ownBytes(Buffer.from(source.key, 'base64')),
    value: own(value),
    headers: headers
      .filter(({ key }) => key.startsWith(':'))
      .map((each) => ({ key: each.key.slice(1), value: own(each.value) })),
  }
  const message = new RecordMessage(record)
  const { run, after } = source
  return { message, offset, sizeBytes: bytesOf(message.topic, record), run, after }
}

export function bytesOf(topic: string, { value, headers }: MessageRecord): number {
  let sizeBytes = MESSAGE_BYTES + pathBytes(topic) + (value?.length ?? 0)
  for (const each of headers)
    sizeBytes += HEADER_BYTES + each.key.length + (each.value?.length ?? 0)
  return sizeBytes
}

export function isSamePartition({ record }: RecordMessage, other: RecordMessage): boolean {
  return (
    record.kafkaTopic === other.record.kafkaTopic && record.partition === other.record.partition
  )
}

/** True if `message` is later in the same partition, also by time, as offsets can restart. */
export function isAfter(message: RecordMessage, other: RecordMessage): boolean {
  const [one, two] = [message.record, other.record]
  return (
    isSamePartition(message, other) && one.offset > two.offset && one.timestampMs >= two.timestampMs
  )
}

export function isSame(message: RecordMessage, other: RecordMessage): boolean {
  const [one, two] = [message.record, other.record]
  return (
    isSamePartition(message, other) &&
    one.offset === two.offset &&
    one.timestampMs === two.timestampMs
  )
}

/** True if `copy` is older than `before` though stored after it, and must be ignored. */
export function isOvertaken(copy: Copy, before: Copy): boolean {
  if (copy.after === undefined) {
    return !before.message.isLateWill && isAfter(before.message, copy.message)
  }
  // An expected offset cannot tell one tombstone from another.
  return copy.message.payload.length > 0 && before.offset > copy.after
}
