import { BrokerError } from '../../../client/broker-error.ts'
import { listOffsets, OffsetTime, offsetsOfLeader } from '../../../client/offsets.ts'
import { NetworkError } from '../../../env/env.ts'
import { inAccount, invalidArgument, KinesisError, notFound } from '../api/errors.ts'
import type { Gateway } from '../gateway.ts'
import {
  parseShardId,
  type Shard,
  type Stream,
  shardIdOf,
  trimHorizonMs,
} from '../streams/stream.ts'
import { SequenceNumbers, shardIn } from './sequence-numbers.ts'

/** The position of a reader in a shard. It is valid on every node. */
export interface ShardPosition {
  readonly streamName: string
  readonly topicId: string
  readonly shard: number
  /** The offset of the next record to read. */
  readonly offset: number
}

export interface StartingPosition {
  readonly type:
    | 'AT_SEQUENCE_NUMBER'
    | 'AFTER_SEQUENCE_NUMBER'
    | 'TRIM_HORIZON'
    | 'LATEST'
    | 'AT_TIMESTAMP'
  readonly sequenceNumber?: string | undefined
  readonly timestampMs?: number | undefined
}

export interface ShardOfStream {
  readonly stream: Stream
  readonly shard: Shard
}

/** Resolves a starting position. Rejects with `KinesisError`. The caller must check the ACLs. */
export async function positionOf(
  gateway: Gateway,
  streamName: string,
  shardId: string,
  start: StartingPosition,
): Promise<ShardPosition> {
  const id = parseShardId(shardId)
  if (id === undefined) throw couldNotFind(shardId, streamName)
  const found = await shardOf(
    gateway,
    { streamName, shard: id },
    gateway.streams.forOneShard(streamName),
  )
  const offset = Math.max(found.shard.startOffset, await offsetOf(gateway, found, start))
  return { streamName, topicId: found.stream.topicId, shard: id, offset }
}

export function couldNotFind(shardId: string, streamName: string): KinesisError {
  return notFound(`Could not find shard ${shardId} in stream ${inAccount(streamName)}.`)
}

/** Finds a shard. Rejects if its stream was deleted or replaced, or the shard has expired. */
export async function shardOf(
  { streams, context }: Gateway,
  {
    streamName,
    topicId,
    shard: id,
  }: Omit<ShardPosition, 'offset' | 'topicId'> & { readonly topicId?: string },
  loading: Promise<Stream>,
): Promise<ShardOfStream> {
  const shardInStream = (stream: Stream) =>
    stream.topicId === (topicId ?? stream.topicId) ? stream.shardsById.get(id) : undefined
  try {
    let stream = await loading
    // Another node may have created the shard a moment ago.
    if (shardInStream(stream) === undefined) stream = await streams.current(streamName)
    const shard = shardInStream(stream)
    const horizonMs = trimHorizonMs(stream.topic, context.env.clock.now())
    if (shard !== undefined && (shard.closedMs ?? Infinity) >= horizonMs) return { stream, shard }
  } catch (error) {
    if (!(error instanceof KinesisError && error.type === 'ResourceNotFoundException')) throw error
  }
  throw notFound(`Shard ${shardIdOf(id)} in stream ${inAccount(streamName)} does not exist`)
}

async function offsetOf(
  gateway: Gateway,
  found: ShardOfStream,
  { type, sequenceNumber, timestampMs }: StartingPosition,
): Promise<number> {
  if (type === 'AT_SEQUENCE_NUMBER' || type === 'AFTER_SEQUENCE_NUMBER') {
    if (sequenceNumber === undefined) throw wrongCombination(type, 'no')
    const { at, after } = offsetsOf(found, sequenceNumber)
    return type === 'AT_SEQUENCE_NUMBER' ? at : after
  }
  if (sequenceNumber !== undefined) throw wrongCombination(type, 'also a')
  if (type === 'TRIM_HORIZON') return 0
  if (type === 'LATEST') return found.shard.endOffset ?? offsetAt(gateway, found, OffsetTime.latest)
  if (timestampMs === undefined) {
    throw invalidArgument(
      'Must specify timestampInMillis parameter for iterator of type AT_TIMESTAMP. Current request has no timestamp parameter.',
    )
  }
  const nowMs = gateway.context.env.clock.now()
  if (timestampMs > nowMs) {
    throw invalidArgument(
      `The timestampInMillis parameter cannot be greater than the currentTimestampInMillis. timestampInMillis: ${timestampMs}, currentTimestampInMillis: ${nowMs}`,
    )
  }
  return timestampMs <= 0 ? 0 : firstOffsetFrom(gateway, found, timestampMs)
}

/** Resolves to the first offset of the partition with this time or a later one, else to its end. */
export async function firstOffsetFrom(
  gateway: Gateway,
  found: ShardOfStream,
  timeMs: number,
): Promise<number> {
  // The end is looked up first, so that a record that arrives meanwhile is not skipped.
  const end = await offsetAt(gateway, found, OffsetTime.latest)
  const offset = await offsetAt(gateway, found, timeMs)
  return offset < 0 ? end : offset
}

/** Looks up the offset for a timestamp, or for one of `OffsetTime`. */
async function offsetAt(
  { client }: Gateway,
  { stream, shard }: ShardOfStream,
  time: number,
): Promise<number> {
  const question = { topic: stream.name, partition: shard.partition, time }
  try {
    // The known leader is asked first, since `listOffsets` describes all partitions of the topic.
    const leader = await client.broker(stream.topic.leaders[shard.partition] ?? -1)
    const [answer] = (await offsetsOfLeader(leader, [question], 'read_committed')).values()
    if (answer !== undefined) return answer.offset
  } catch (error) {
    if (!(error instanceof BrokerError || error instanceof NetworkError)) throw error
  }
  const [answer] = await listOffsets(client, [question], 'read_committed')
  return answer?.offset ?? -1
}

function offsetsOf({ stream, shard }: ShardOfStream, number: string) {
  const shardId = shardIdOf(shard.id)
  const invalid = `StartingSequenceNumber ${number} used in GetShardIterator on shard ${shardId} in stream ${inAccount(stream.name)} is invalid`
  const encoded = shardIn(number)
  if (encoded === undefined) throw invalidArgument(`${invalid}.`)
  if (encoded !== shard.id) {
    throw invalidArgument(
      `Invalid StartingSequenceNumber. It encodes ${shardIdOf(encoded)}, while it was used in a call to a shard with ${shardId}`,
    )
  }
  const offsets = new SequenceNumbers(stream, shard.id).offsetsOf(number)
  if (offsets !== undefined) return offsets
  throw invalidArgument(`${invalid} because it did not come from this stream.`)
}

function wrongCombination(type: string, has: 'no' | 'also a'): KinesisError {
  return invalidArgument(
    `Must either specify (1) AT_SEQUENCE_NUMBER or AFTER_SEQUENCE_NUMBER and StartingSequenceNumber or (2) TRIM_HORIZON or LATEST and no StartingSequenceNumber. Request specified ${type} and ${has} StartingSequenceNumber.`,
  )
}
