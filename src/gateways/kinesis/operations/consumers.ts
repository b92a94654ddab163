import { streamFor } from '../access.ts'
import { streamArn } from '../api/arns.ts'
import { inAccount, inUse, invalidArgument, limitExceeded, streamNotFound } from '../api/errors.ts'
import { LIMIT, NAME, NEXT_TOKEN, STREAM_ARN, TAGS } from '../api/members.ts'
import { required, timestamp } from '../api/shapes.ts'
import { readNextToken, writeToken } from '../api/tokens.ts'
import {
  CONSUMER_ARN,
  consumerArn,
  consumerIdOf,
  consumerIn,
  outlastSecondOf,
  secondsOf,
} from '../consumers/consumer.ts'
import { type Call, type Operations, operation } from '../operation.ts'
import type { Consumer } from '../streams/stream.ts'
import { withTags } from './tags.ts'

/** The limits for one stream, as in AWS. */
const MAX_CONSUMERS = 20
const MAX_CONSUMERS_ON_DEMAND = 50
const TOKEN_KIND = 'consumers'

const CONSUMER = { StreamARN: STREAM_ARN, ConsumerName: NAME, ConsumerARN: CONSUMER_ARN }

/** Whoever may read a stream may register and deregister its consumers, as KCL and Flink do. */
export const consumerOperations: Operations = {
  RegisterStreamConsumer: operation(
    { StreamARN: required(STREAM_ARN), ConsumerName: required(NAME), Tags: TAGS },
    async (input, call) => {
      const { streams, context } = call.gateway
      const stream = await streamFor(call, 'READ', input)
      const consumer = {
        name: input.ConsumerName,
        createdMs: context.env.clock.now(),
        tags: withTags([], input.Tags, stream.name),
      }
      const max = stream.mode === 'ON_DEMAND' ? MAX_CONSUMERS_ON_DEMAND : MAX_CONSUMERS
      await streams.update(stream, ({ consumers }) => {
        const where = `stream ${inAccount(stream.name)}`
        if (consumers.some(({ name }) => name === consumer.name)) {
          throw inUse(`Consumer ${consumer.name} of ${where} already exists.`)
        }
        if (consumers.length >= max) {
          throw limitExceeded(`The limit of ${max} consumers is reached for ${where}.`)
        }
        return { consumers: [...consumers, consumer] }
      })
      // AWS answers with CREATING, so we do too, although the consumer is active already.
      return { Consumer: { ...summary(call, stream.name, consumer), ConsumerStatus: 'CREATING' } }
    },
  ),

  DeregisterStreamConsumer: operation(CONSUMER, async (input, call) => {
    const id = consumerIdOf(input)
    const stream = await streamFor(call, 'READ', { StreamName: id.stream })
    const seen = consumerIn(stream, id)
    await outlastSecondOf(call.gateway, [seen])
    await call.gateway.streams.update(stream, (stored) => {
      const leaving = consumerIn(stored, { ...id, createdSeconds: secondsOf(seen) })
      return { consumers: stored.consumers.filter((each) => each !== leaving) }
    })
    return {}
  }),

  DescribeStreamConsumer: operation(CONSUMER, async (input, call) => {
    const id = consumerIdOf(input)
    const stream = await streamFor(call, 'DESCRIBE', { StreamName: id.stream })
    const consumer = summary(call, stream.name, consumerIn(stream, id))
    return { ConsumerDescription: { StreamARN: streamArn(call.region, stream.name), ...consumer } }
  }),

  ListStreamConsumers: operation(
    {
      StreamARN: required(STREAM_ARN),
      NextToken: NEXT_TOKEN,
      MaxResults: LIMIT,
      StreamCreationTimestamp: timestamp,
    },
    async (input, call) => {
      const { NextToken, MaxResults, StreamCreationTimestamp: createdMs } = input
      if (NextToken !== undefined && createdMs !== undefined) {
        throw invalidArgument('NextToken and StreamCreationTimestamp cannot be provided together.')
      }
      const stream = await streamFor(call, 'DESCRIBE', input)
      if (createdMs !== undefined && Math.abs(createdMs - stream.createdMs) >= 1_000) {
        throw streamNotFound(stream.name)
      }
      const nowMs = call.gateway.context.env.clock.now()
      const [topicId, after = ''] =
        NextToken === undefined ? [stream.topicId] : readNextToken(TOKEN_KIND, NextToken, nowMs)
      if (topicId !== stream.topicId) throw invalidArgument('NextToken is that of another stream.')
      const rest = stream.consumers
        .filter(({ name }) => name > after)
        .sort((a, b) => (a.name < b.name ? -1 : 1))
      const page = rest.slice(0, MaxResults)
      const fields = [topicId, page.at(-1)?.name ?? '']
      const hasMore = page.length < rest.length
      return {
        Consumers: page.map((consumer) => summary(call, stream.name, consumer)),
        NextToken: hasMore ? writeToken(TOKEN_KIND, { issuedMs: nowMs, fields }) : undefined,
      }
    },
  ),
}

function summary({ region, encoding }: Call, stream: string, consumer: Consumer) {
  return {
    ConsumerName: consumer.name,
    ConsumerARN: consumerArn(region, stream, consumer),
    ConsumerStatus: 'ACTIVE',
    ConsumerCreationTimestamp: encoding.time(consumer.createdMs),
  }
}
