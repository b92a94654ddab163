import {
  type ConsumerProtocolAssignment,
  type ConsumerProtocolAssignmentDraft,
  type ConsumerProtocolSubscription,
  ProtocolError,
  readConsumerProtocolAssignment,
  readConsumerProtocolSubscription,
  Writer,
  writeConsumerProtocolAssignment,
} from '#protocol'
import type { TopicImage } from '../../metadata/image.ts'
import { type Assignment, assignmentOf } from '../assignment.ts'

const NEWEST_VERSION = 3

/**
 * Parses the subscriptions and assignments that classic consumers exchange with their group leader.
 * The broker treats them as opaque bytes, unless it needs the topics, or assigns partitions itself
 * because the group has members of both protocols. Returns undefined if the data is malformed.
 */
export function readSubscription(metadata: Buffer): ConsumerProtocolSubscription | undefined {
  return read(readConsumerProtocolSubscription, metadata)
}

/**
 * Reads only the fields of version 0, as Kafka does when it needs no more than the topics.
 * @platformatic/kafka and kafkajs before 2.2.2 announce version 1 but write no other fields.
 */
export function readSubscribedTopics(metadata: Buffer): readonly string[] | undefined {
  return read(readConsumerProtocolSubscription, metadata, 0)?.topics
}

export function readAssignment(assignment: Buffer): ConsumerProtocolAssignment | undefined {
  return read(readConsumerProtocolAssignment, assignment)
}

/** Converts topic names to ids. Deleted topics are omitted. */
export function withTopicIds(
  named: ConsumerProtocolAssignment['assignedPartitions'],
  topicsByName: ReadonlyMap<string, TopicImage>,
): Assignment {
  return assignmentOf(
    named.flatMap(({ topic, partitions }) => {
      const topicId = topicsByName.get(topic)?.topicId
      return topicId === undefined ? [] : [{ topicId, partitions }]
    }),
  )
}

/** Serializes an assignment in the version of the member's subscription. */
export function writeAssignment(
  assigned: Assignment,
  subscription: Buffer,
  topicsById: ReadonlyMap<string, TopicImage>,
): Buffer {
  const assignedPartitions = [...assigned].flatMap(([topicId, partitions]) => {
    const topic = topicsById.get(topicId)?.name
    return topic === undefined ? [] : [{ topic, partitions }]
  })
  return written({ assignedPartitions, userData: null }, versionOf(subscription))
}

/** Returns a serialized assignment with only some of its partitions. */
export function withPartitions(
  assignment: Buffer,
  isKept: (topic: string, partition: number) => boolean,
): Buffer {
  const whole = readAssignment(assignment)
  if (whole === undefined) return assignment
  const assignedPartitions = whole.assignedPartitions
    .map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.filter((it) => isKept(topic, it)),
    }))
    .filter(({ partitions }) => partitions.length > 0)
  return written({ ...whole, assignedPartitions }, versionOf(assignment))
}

function written(assignment: ConsumerProtocolAssignmentDraft, version: number): Buffer {
  const writer = new Writer()
  writer.int16(version)
  writeConsumerProtocolAssignment(writer, assignment, version)
  return Buffer.concat(writer.finish())
}

/** Returns the version to use. A newer one only appends fields, and is read as the newest known. */
function versionOf(bytes: Buffer): number {
  return Math.min(bytes.readInt16BE(0), NEWEST_VERSION)
}

function read<Message>(
  reader: (bytes: Buffer, start: number, end: number, version: number) => Message,
  bytes: Buffer,
  version?: number,
): Message | undefined {
  if (bytes.length < 2) return undefined
  try {
    return reader(bytes, 2, bytes.length, version ?? versionOf(bytes))
  } catch (error) {
    if (error instanceof ProtocolError) return undefined
    throw error
  }
}
