import { pause } from '../../../env/pause.ts'
import { ACCOUNT, parseArn, streamArn } from '../api/arns.ts'
import { invalidArgument, notFound } from '../api/errors.ts'
import { streamNameOf } from '../api/members.ts'
import { text } from '../api/shapes.ts'
import type { Gateway } from '../gateway.ts'
import type { Consumer, Stream } from '../streams/stream.ts'

export const CONSUMER_ARN = text({
  // The pattern in AWS's model takes very long to refuse a text.
  pattern: /^arn:aws[^:]*:kinesis:[^:]*:\d{12}:stream\/[\w.-]+\/consumer\/[\w.-]+:\d+$/,
  shownPattern:
    '^(arn):aws.*:kinesis:.*:\\d{12}:.*stream\\/[a-zA-Z0-9_.-]+\\/consumer\\/[a-zA-Z0-9_.-]+:[0-9]+',
  min: 1,
  max: 2_048,
})

export interface ConsumerId {
  readonly stream: string
  readonly name: string
  /** The creation time from a given ARN. It keeps the ARN from matching a later namesake. */
  readonly createdSeconds?: number
}

/** Throws `KinesisError`. */
export function consumerIdOf(input: {
  readonly ConsumerARN?: string | undefined
  readonly StreamARN?: string | undefined
  readonly ConsumerName?: string | undefined
}): ConsumerId {
  const { ConsumerARN, StreamARN, ConsumerName } = input
  const named = StreamARN === undefined ? undefined : streamNameOf({ StreamARN })
  if (ConsumerARN === undefined) {
    if (named !== undefined && ConsumerName !== undefined) {
      return { stream: named, name: ConsumerName }
    }
    throw invalidArgument('Either ConsumerARN, or StreamARN and ConsumerName must be provided.')
  }
  const { stream, consumer } = parseArn(ConsumerARN) ?? {}
  if (stream === undefined || consumer === undefined) {
    throw invalidArgument(`ConsumerARN ${ConsumerARN} is not the ARN of a consumer.`)
  }
  if ((named ?? stream) !== stream || (ConsumerName ?? consumer.name) !== consumer.name) {
    throw invalidArgument(`StreamARN and ConsumerName do not match ConsumerARN ${ConsumerARN}.`)
  }
  return { stream, ...consumer }
}

/** Throws `KinesisError`. */
export function consumerIn({ consumers }: Pick<Stream, 'consumers'>, id: ConsumerId): Consumer {
  const found = consumers.find(({ name }) => name === id.name)
  if (found && (id.createdSeconds ?? secondsOf(found)) === secondsOf(found)) return found
  throw notFound(`Consumer ${id.name} under stream: ${id.stream}, account ${ACCOUNT} not found.`)
}

export function consumerArn(region: string, stream: string, consumer: Consumer): string {
  return `${streamArn(region, stream)}/consumer/${consumer.name}:${secondsOf(consumer)}`
}

/**
 * Waits until the second has ended in which the consumers were registered. An ARN has that second,
 * so a consumer that is registered under the same name after their deletion gets another ARN.
 */
export async function outlastSecondOf(
  { context, client }: Gateway,
  consumers: readonly Consumer[],
): Promise<void> {
  const endMs = (Math.max(0, ...consumers.map(secondsOf)) + 1) * 1_000
  // The extra millisecond allows for a timer that fires early.
  const leftMs = endMs - context.env.clock.now() + 1
  if (leftMs > 1) await pause(client.world.clock, Math.min(leftMs, 1_001))
}

export function secondsOf({ createdMs }: Consumer): number {
  return Math.floor(createdMs / 1_000)
}
