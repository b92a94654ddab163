import type { Env } from '../../../env/env.ts'
import { dateAt } from '../../../env/node/date-at.ts'
import { response } from '../../../http/responses.ts'
import { authorize } from '../access.ts'
import { endDryRun, invalidArgument, KinesisError } from '../api/errors.ts'
import {
  LIMIT,
  NAME,
  POSITION_TYPE,
  SEQUENCE_NUMBER,
  STREAM,
  STREAM_ARN,
  streamNameOf,
} from '../api/members.ts'
import { flag, required, text, timestamp } from '../api/shapes.ts'
import { readToken, TOKEN_LIFE_MS, writeToken } from '../api/tokens.ts'
import { type Operations, operation, RawOutput } from '../operation.ts'
import { pageBody } from '../records/page-body.ts'
import { positionOf, type ShardPosition, shardOf } from '../records/positions.ts'
import { readShard } from '../records/shard-reader.ts'

const ITERATOR = 'ShardIterator'
const MAX_RECORDS = 10_000

export const getOperations: Operations = {
  GetShardIterator: operation(
    {
      ShardId: required(NAME),
      ShardIteratorType: required(POSITION_TYPE),
      StartingSequenceNumber: SEQUENCE_NUMBER,
      Timestamp: timestamp,
      DryRun: flag,
      ...STREAM,
    },
    async (input, call) => {
      const name = streamNameOf(input)
      authorize(call, 'READ', name)
      const position = await positionOf(call.gateway, name, input.ShardId, {
        type: input.ShardIteratorType,
        sequenceNumber: input.StartingSequenceNumber,
        timestampMs: input.Timestamp,
      })
      endDryRun(input)
      return { ShardIterator: iteratorAt(position, call.gateway.context.env) }
    },
  ),

  GetRecords: operation(
    {
      Limit: LIMIT,
      ShardIterator: required(text({ min: 1, max: 512 })),
      StreamARN: STREAM_ARN,
      DryRun: flag,
    },
    async (input, call) => {
      const { gateway, encoding } = call
      const { env } = gateway.context
      const position = positionIn(input.ShardIterator, env.clock.now())
      const { streamName } = position
      if (input.StreamARN !== undefined && streamNameOf(input) !== streamName) {
        throw invalidArgument(`The ShardIterator is not one of the stream ${input.StreamARN}.`)
      }
      if (input.DryRun === true) {
        authorize(call, 'READ', streamName)
        await shardOf(gateway, position, gateway.streams.recent(streamName))
        endDryRun(input)
      }
      const mayGrow = gateway.pages.add(call.request)
      const page = await readShard(call, position, { limit: input.Limit ?? MAX_RECORDS, mayGrow })
      const next = page.children === undefined ? iteratorAt(page.next, env) : undefined
      const body = pageBody(encoding, page, { NextShardIterator: next })
      return new RawOutput(response(200, encoding.contentType, body))
    },
  ),
}

/** Returns a shard iterator. It has a random part, because in AWS no two are the same. */
function iteratorAt(
  { streamName, topicId, shard, offset }: ShardPosition,
  { clock, random }: Pick<Env, 'clock' | 'random'>,
): string {
  const fields = [streamName, topicId, shard, offset, random.below(2 ** 30)].map(String)
  return writeToken(ITERATOR, { issuedMs: clock.now(), fields })
}

function positionIn(iterator: string, nowMs: number): ShardPosition {
  // AWS also accepts an iterator with the quotes that its CLI prints.
  const token = readToken(ITERATOR, iterator.replace(/^"|"$/g, ''))
  const [streamName = '', topicId = '', ...numbers] = token?.fields ?? []
  const [shard = -1, offset = -1] = numbers.map(Number)
  const isValid = [shard, offset].every((each) => Number.isSafeInteger(each) && each >= 0)
  if (token === undefined || !isValid) throw invalidArgument('Invalid ShardIterator.')
  if (nowMs - token.issuedMs > TOKEN_LIFE_MS) {
    throw new KinesisError(
      'ExpiredIteratorException',
      `Iterator expired. The iterator was created at time ${javaDate(token.issuedMs)} while right now it is ${javaDate(nowMs)} which is further in the future than the tolerated delay of ${TOKEN_LIFE_MS} milliseconds.`,
    )
  }
  return { streamName, topicId, shard, offset }
}

/** Formats a time as Java does, such as `Thu Jan 22 01:22:02 UTC 2015`. */
function javaDate(ms: number): string {
  const [weekday, day, month, year, time] = dateAt(ms).toUTCString().split(/,? /)
  return `${weekday} ${month} ${day} ${time} UTC ${year}`
}
