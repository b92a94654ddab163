import { TopicWatch } from '../../../client/topic-watch.ts'
import { clientName, whenLoginEnds } from '../../../http/listener-security.ts'
import { Slots } from '../../../http/slots.ts'
import type { Metric } from '../../../services/service.ts'
import { authorize } from '../access.ts'
import { accessDenied, endDryRun, inUse, KinesisError, limitExceeded } from '../api/errors.ts'
import { NAME, POSITION_TYPE, SEQUENCE_NUMBER } from '../api/members.ts'
import { flag, required, structure, timestamp } from '../api/shapes.ts'
import type { Gateway } from '../gateway.ts'
import { type Operation, operation, RawOutput } from '../operation.ts'
import { positionOf } from '../records/positions.ts'
import { Claims, EXCLUSIVE_MS } from './claims.ts'
import { CONSUMER_ARN, consumerIdOf, consumerIn } from './consumer.ts'
import { EVENT_STREAM } from './event-stream.ts'
import { Subscription, type SubscriptionContext } from './subscription.ts'

export const MAX_SUBSCRIPTIONS = 3_000
const MAX_SUBSCRIPTIONS_OF_ONE = 2_000

const SUBSCRIBE_INPUT = {
  ConsumerARN: required(CONSUMER_ARN),
  ShardId: required(NAME),
  StartingPosition: required(
    structure({
      Type: required(POSITION_TYPE),
      SequenceNumber: SEQUENCE_NUMBER,
      Timestamp: timestamp,
    }),
  ),
  DryRun: flag,
}

export interface FanOut {
  readonly SubscribeToShard: Operation
  restored(): void
  metrics(): readonly Metric[]
  /** Ends all subscriptions. Call it before the port closes. */
  close(): void
}

/** Enhanced fan-out: the subscriptions of registered consumers on this node. */
export function startFanOut(gateway: Gateway): FanOut {
  const claims = new Claims(gateway.context.env, gateway.client)
  const slots = new Slots('subscriptions', MAX_SUBSCRIPTIONS, MAX_SUBSCRIPTIONS_OF_ONE)
  const subscriptions = new Set<Subscription>()
  /** The key is the topic id. */
  const watches = new Map<string, TopicWatch>()
  const context: SubscriptionContext = {
    unsentBytes: 0,
    watchOf({ topicId, streamName }) {
      for (const [id, watch] of watches) if (watch.isIdle) watches.delete(id)
      const version = () => gateway.streams.recent(streamName)
      const made = () =>
        new TopicWatch(gateway.client, gateway.context.env.logger, streamName, version)
      return watches.getOrInsertComputed(topicId, made)
    },
  }
  const endAll = (error?: KinesisError) => {
    for (const subscription of subscriptions) subscription.end(error)
  }

  const SubscribeToShard = operation(SUBSCRIBE_INPUT, async (input, call) => {
    const { ShardId, StartingPosition: start } = input
    const consumer = consumerIdOf(input)
    authorize(call, 'READ', consumer.stream)
    // Another node may have registered or deregistered the consumer a moment ago.
    consumerIn(await gateway.streams.caughtUp(consumer.stream), consumer)
    const position = await positionOf(gateway, consumer.stream, ShardId, {
      type: start.Type,
      sequenceNumber: start.SequenceNumber,
      timestampMs: start.Timestamp,
    })
    endDryRun(input)
    const client = clientName(call.user, call.request)
    if (!slots.hasRoom(client)) {
      throw limitExceeded(
        `A node serves ${MAX_SUBSCRIPTIONS} subscriptions, and ${MAX_SUBSCRIPTIONS_OF_ONE} of one client.`,
      )
    }
    const freeSlot = slots.take(client)
    const subscription = new Subscription(call, consumer, position, context)
    subscriptions.add(subscription)
    whenLoginEnds(call.user, call.request, (_, why) =>
      subscription.end(accessDenied(`The subscription has ended, since ${why}.`)),
    )
    const isClaimed = await claims.claim(subscription).finally(() =>
      call.request.onClose(() => {
        freeSlot()
        subscriptions.delete(subscription)
        claims.release(subscription)
        subscription.end()
      }),
    )
    if (!isClaimed) {
      throw inUse(
        `Another subscription of the consumer ${consumer.name} to ${ShardId} began less than ${EXCLUSIVE_MS / 1_000} seconds ago.`,
      )
    }
    const headers = { 'content-type': EVENT_STREAM }
    return new RawOutput({ status: 200, headers, body: subscription.messages() })
  })

  return {
    SubscribeToShard,
    restored() {
      claims.forget()
      watches.clear()
      endAll(new KinesisError('InternalFailure', 'The data of the broker was replaced.', 500))
    },
    metrics: () => [
      {
        name: 'ottla_kinesis_subscriptions',
        type: 'gauge',
        help: 'Calls of SubscribeToShard in progress.',
        samples: [{ value: subscriptions.size, labels: {} }],
      },
    ],
    close: () => endAll(),
  }
}
