import { streamFor } from '../access.ts'
import { invalidArgument, streamNotFound } from '../api/errors.ts'
import { LIMIT, NAME, NEXT_TOKEN, STREAM, streamNameOf } from '../api/members.ts'
import { type Input, oneOf, required, structure, timestamp } from '../api/shapes.ts'
import { readNextToken, writeToken } from '../api/tokens.ts'
import { type Call, type Operations, operation } from '../operation.ts'
import { SequenceNumbers } from '../records/sequence-numbers.ts'
import { hashKeyRange } from '../streams/hash-keys.ts'
import { type Shard, type Stream, shardIdOf, trimHorizonMs } from '../streams/stream.ts'

const MAX_PAGE = 1_000

const FILTER = {
  Type: required(
    oneOf(
      'AFTER_SHARD_ID',
      'AT_TRIM_HORIZON',
      'FROM_TRIM_HORIZON',
      'AT_LATEST',
      'AT_TIMESTAMP',
      'FROM_TIMESTAMP',
    ),
  ),
  ShardId: NAME,
  Timestamp: timestamp,
}
const MEMBERS = {
  NextToken: NEXT_TOKEN,
  ExclusiveStartShardId: NAME,
  MaxResults: LIMIT,
  StreamCreationTimestamp: timestamp,
  ShardFilter: structure(FILTER),
  ...STREAM,
}

/** Describes the shards that a paged listing has yet to return. */
interface Listing {
  readonly stream: Stream
  readonly after: string | undefined
  /** Shards are listed if they were open at some time between `fromMs` and `untilMs`. */
  readonly fromMs: number
  readonly untilMs: number
}

export const listShardsOperations: Operations = {
  ListShards: operation(MEMBERS, async (input, call) => {
    const { NextToken, MaxResults = MAX_PAGE } = input
    const nowMs = call.gateway.context.env.clock.now()
    const { stream, after, fromMs, untilMs } = await (NextToken === undefined
      ? begin(call, input, nowMs)
      : resume(call, input, NextToken, nowMs))
    const rest = shardsAfter(stream.shards, after).filter(
      ({ openedMs = -Infinity, closedMs = Infinity }) => closedMs >= fromMs && openedMs <= untilMs,
    )
    const page = rest.slice(0, Math.min(MaxResults, MAX_PAGE))
    const Shards = page.map((shard) => describedShard(stream, shard))
    if (rest.length === page.length) return { Shards }
    const fields = [stream.name, stream.topicId, Shards.at(-1)?.ShardId, fromMs, untilMs].map(
      String,
    )
    return { Shards, NextToken: writeToken('ListShards', { issuedMs: nowMs, fields }) }
  }),
}

async function begin(call: Call, input: Input<typeof MEMBERS>, nowMs: number): Promise<Listing> {
  const { StreamName, StreamARN, ShardFilter, StreamCreationTimestamp: createdMs } = input
  if (StreamName === undefined && StreamARN === undefined) {
    throw invalidArgument('Either NextToken or StreamName should be provided.')
  }
  const stream = await streamFor(call, 'DESCRIBE', input)
  const seconds = (ms: number) => Math.floor(ms / 1_000)
  if (createdMs !== undefined && seconds(createdMs) !== seconds(stream.createdMs)) {
    throw streamNotFound(stream.name)
  }
  const [fromMs, untilMs] = timesOf(ShardFilter, trimHorizonMs(stream.topic, nowMs))
  return { stream, after: ShardFilter?.ShardId ?? input.ExclusiveStartShardId, fromMs, untilMs }
}

async function resume(
  call: Call,
  input: Input<typeof MEMBERS>,
  token: string,
  nowMs: number,
): Promise<Listing> {
  for (const member of [
    'StreamName',
    'ExclusiveStartShardId',
    'StreamCreationTimestamp',
  ] as const) {
    if (input[member] === undefined) continue
    throw invalidArgument(`NextToken and ${member} cannot be provided together.`)
  }
  const [name = '', topicId, after, from, until] = readNextToken('ListShards', token, nowMs)
  if (input.StreamARN !== undefined && streamNameOf(input) !== name) {
    throw invalidArgument('Invalid NextToken.')
  }
  const stream = await streamFor(call, 'DESCRIBE', { StreamName: name })
  if (stream.topicId !== topicId) throw streamNotFound(name)
  return { stream, after, fromMs: Number(from), untilMs: Number(until) }
}

function timesOf(
  filter: Input<typeof FILTER> | undefined,
  horizonMs: number,
): [fromMs: number, untilMs: number] {
  const { Type = 'FROM_TRIM_HORIZON', ShardId, Timestamp } = filter ?? {}
  const check = (member: string, isGiven: boolean, isNeeded: boolean) => {
    if (isGiven === isNeeded) return
    const rule = isNeeded ? 'must be specified' : 'cannot be specified'
    throw invalidArgument(`${member} ${rule} for a ShardFilter of the type ${Type}.`)
  }
  check('ShardId', ShardId !== undefined, Type === 'AFTER_SHARD_ID')
  check('Timestamp', Timestamp !== undefined, Type.endsWith('_TIMESTAMP'))
  if (Type === 'AT_LATEST') return [Infinity, Infinity]
  const timeMs = Math.max(horizonMs, Timestamp ?? -Infinity)
  return [timeMs, Type.startsWith('AT_') ? timeMs : Infinity]
}

export function unexpiredShards({ gateway }: Call, { shards, topic }: Stream): readonly Shard[] {
  const horizonMs = trimHorizonMs(topic, gateway.context.env.clock.now())
  return shards.filter(({ closedMs = Infinity }) => closedMs >= horizonMs)
}

export function shardsAfter(shards: readonly Shard[], shardId = ''): readonly Shard[] {
  return shards.filter(({ id }) => shardIdOf(id) > shardId)
}

export function describedShard(stream: Stream, shard: Shard) {
  const { id, parents, startOffset, endOffset } = shard
  const [ParentShardId, AdjacentParentShardId] = parents.map(shardIdOf)
  const numbers = new SequenceNumbers(stream, id)
  return {
    ShardId: shardIdOf(id),
    ParentShardId,
    AdjacentParentShardId,
    HashKeyRange: hashKeyRange(shard),
    SequenceNumberRange: {
      StartingSequenceNumber: numbers.before(startOffset),
      EndingSequenceNumber: endOffset === undefined ? undefined : numbers.before(endOffset),
    },
  }
}
