import { hash } from 'node:crypto'
import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../client/broker-error.ts'
import type { Published, RecordToPublish } from '../../../client/publisher.ts'
import { isUnknownTopic } from '../../../client/publishing/topic-lookup.ts'
import { isBacklogFull } from '../../../client/refused-records.ts'
import { authorize } from '../access.ts'
import {
  asKinesisError,
  endDryRun,
  invalidArgument,
  KinesisError,
  streamNotFound,
} from '../api/errors.ts'
import { Violations } from '../api/violations.ts'
import type { Call } from '../operation.ts'
import { HASH_KEYS, hashOf, rangeWith } from '../streams/hash-keys.ts'
import type { Shard, Stream } from '../streams/stream.ts'
import { LEASE_MS } from '../streams/writers.ts'
import { SequenceNumbers } from './sequence-numbers.ts'
import { rateExceeded } from './shard-reader.ts'

export interface RecordToPut {
  readonly Data: Buffer
  readonly PartitionKey: string | undefined
  readonly ExplicitHashKey: string | undefined
}

export interface PutRequest {
  readonly streamName: string
  readonly records: readonly RecordToPut[]
  readonly DryRun: boolean | undefined
  /** Returns the path of a record in the request, for messages. */
  pathOf(index: number): readonly (string | number)[]
}

export type PutResult = { readonly ShardId: string; readonly SequenceNumber: string } | KinesisError

const HASH_KEY_HEADER = 'kinesis.explicit-hash-key'

interface Sent {
  readonly stream: Stream
  readonly shards: readonly Shard[]
  readonly outcomes: readonly Published[]
}

/** Resolves to a result for each record. Rejects with `KinesisError` if the request is refused. */
export async function put(call: Call, request: PutRequest): Promise<readonly PutResult[]> {
  const { streams, client, counts } = call.gateway
  const { clock } = client.world
  const { streamName } = request
  authorize(call, 'WRITE', streamName)
  const startMs = clock.monotonicMs()
  const sent = await streams.whileOpen(streamName, (stream) => send(call, stream, request))
  const { stream, shards, outcomes } = sent
  const isLate = clock.monotonicMs() - startMs > LEASE_MS
  const later = isLate ? await afterLatePut(call, stream) : undefined
  let errors: Map<Error, KinesisError> | undefined
  return outcomes.map((outcome, index) => {
    let shard = shards[index]!
    if (outcome instanceof Error) {
      errors ??= new Map()
      return errors.getOrInsertComputed(outcome, () => refusalOf(outcome, stream, shard))
    }
    if (later?.topicId === stream.topicId) shard = shardWith(later, outcome) ?? shard
    const numbers = SequenceNumbers.of(stream, shard.id)
    counts.put++
    return { SequenceNumber: numbers.ofRecord(outcome.offset), ShardId: numbers.shardId }
  })
}

async function send({ gateway, user }: Call, stream: Stream, request: PutRequest): Promise<Sent> {
  const { publisher, client, context } = gateway
  const bytes = check(stream, request)
  endDryRun(request)
  const { openShards } = stream
  const first = stream.distribution === 'AUTO' ? context.env.random.below(openShards.length) : -1
  const shards = request.records.map((record, index) =>
    first < 0 ? shardFor(stream, record) : openShards[(first + index) % openShards.length]!,
  )
  // As with Kafka clients, the request that exceeds the quota passes, and later ones do not.
  const quota = user.quota(client.settings.clientId)
  quota?.produced(0)
  if (quota !== undefined && quota.throttleMs > 0) {
    const errors = new Map(
      [...new Set(shards)].map((each) => [each, rateExceeded(stream, each.id)]),
    )
    return { stream, shards, outcomes: shards.map((shard) => errors.get(shard)!) }
  }
  quota?.produced(bytes)
  const records = request.records.map((record, index) => kafkaRecord(record, shards[index]!))
  try {
    const options = { mayCreate: () => false, timestampMs: context.env.clock.now() }
    return { stream, shards, outcomes: await publisher.publish(stream.name, records, options) }
  } catch (error) {
    throw isUnknownTopic(error) ? streamNotFound(stream.name) : error
  }
}

/** Returns a record's size as all limits count it: its data and its partition key. */
export function sizeOf({ Data, PartitionKey = '' }: RecordToPut): number {
  return Data.length + Buffer.byteLength(PartitionKey)
}

/** Checks the records against the stream's settings, and returns their total size. */
function check({ topic, distribution }: Stream, { records, pathOf }: PutRequest): number {
  const max = topic.maxRecordKiB * 1_024
  const violations = new Violations()
  let bytes = 0
  for (let index = 0; index < records.length; index++) {
    const { Data, PartitionKey } = records[index]!
    const size = sizeOf(records[index]!)
    bytes += size
    if (PartitionKey === undefined && distribution !== 'AUTO') {
      violations.at(...pathOf(index), 'PartitionKey').add(null, 'Member must not be null')
    }
    if (size > max) violations.at(...pathOf(index), 'Data').checkLength(Data, size, { max })
  }
  violations.throwIfAny()
  return bytes
}

function shardFor(
  { openShards }: Stream,
  { PartitionKey = '', ExplicitHashKey }: RecordToPut,
): Shard {
  if (ExplicitHashKey === undefined) {
    return openShards.length === 1
      ? openShards[0]!
      : rangeWith(openShards, hash('md5', PartitionKey))
  }
  const number = BigInt(ExplicitHashKey)
  if (number < HASH_KEYS) return rangeWith(openShards, hashOf(number))
  throw invalidArgument(
    `Invalid ExplicitHashKey. ExplicitHashKey must be in the range: [0, 2^128-1]. Specified value was ${ExplicitHashKey}`,
  )
}

function kafkaRecord(
  { Data: value, PartitionKey, ExplicitHashKey }: RecordToPut,
  { partition }: Shard,
): RecordToPublish {
  const key = PartitionKey === undefined ? null : Buffer.from(PartitionKey)
  if (ExplicitHashKey === undefined) return { key, value, partition }
  const headers = [{ key: HASH_KEY_HEADER, value: Buffer.from(ExplicitHashKey) }]
  return { key, value, partition, headers }
}

/** Reloads the stream after a slow put, as a resharding may have stopped waiting for it. */
async function afterLatePut({ gateway }: Call, stream: Stream): Promise<Stream> {
  try {
    return await gateway.streams.confirmed(stream.name)
  } catch (err) {
    // The records are stored, so the caller must not send them again.
    gateway.context.env.logger.debug({ err }, 'the shards of a late put cannot be confirmed')
    return stream
  }
}

function shardWith({ shards }: Stream, stored: { partition: number; offset: number }) {
  return shards.find(
    ({ partition, startOffset, endOffset = Infinity }) =>
      partition === stored.partition && startOffset <= stored.offset && stored.offset < endOffset,
  )
}

function refusalOf(error: Error, stream: Stream, shard: Shard): KinesisError {
  if (error instanceof BrokerError) {
    if (error.code === ErrorCode.THROTTLING_QUOTA_EXCEEDED || isBacklogFull(error)) {
      return rateExceeded(stream, shard.id)
    }
    if (error.code === ErrorCode.MESSAGE_TOO_LARGE) {
      return invalidArgument(
        `The record is larger than max.message.bytes of the Kafka topic ${stream.name}. UpdateMaxRecordSize raises that.`,
      )
    }
  }
  const refusal = asKinesisError(error)
  if (refusal !== undefined && refusal.status < 500) return refusal
  return new KinesisError('InternalFailure', error.message, 500)
}
